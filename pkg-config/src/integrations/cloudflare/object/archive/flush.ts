// Makes all shards upload, and finds a cut that has all writes acknowledged before.

import { deferred } from '../../../../base/deferred.js';
import { StorageError } from '../../../../base/storage-error.js';
import type { Archive } from '../../../../database/archive/archive.js';
import type { Choice } from '../../../../database/archive/cut.js';
import type { Position } from '../../../../database/archive/types.js';
import type { ServiceHost } from '../service.js';
import { within } from '../spread/peers.js';
import { poll } from './calls.js';

/** The second round uploads all that the positions of the first depend on. Only a gap needs more. */
const ROUNDS_MAX = 5;
/** Each call may load a shard into the same isolate. */
const CONCURRENT_CALLS = 16;
/** How long a round that has failed waits for its last calls. On a bucket that hangs, each takes minutes. */
const AFTER_FAILURE_MS = 20_000;

/** A shard that fails does not keep the others from uploading. One that is in an earlier incarnation than `target` joins that. */
export async function uploadAll(host: ServiceHost, shards: readonly number[], target?: Archive) {
  const [left, positions, errors] = [[...shards], [] as Position[], [] as unknown[]];
  const failed = deferred();
  const uploadNext = async (): Promise<void> => {
    for (let shard = left.shift(); shard !== undefined; shard = left.shift()) {
      await target?.bucket.pace?.();
      await poll<Position>(host, shard, 'archiveUpload', target?.id.incarnation).then(
        (position) => positions.push(position),
        (error) => errors.push(error),
      );
    }
    if (target !== undefined && errors.length > 0) failed.resolve();
  };
  const all = Promise.all(shards.slice(0, CONCURRENT_CALLS).map(uploadNext));
  await Promise.race([all, failed.promise.then(() => within(AFTER_FAILURE_MS, all, () => []))]);
  return { positions, errors };
}

export async function uploadRound(
  host: ServiceHost,
  target: Archive,
  isIncluded = (_shard: number) => true,
): Promise<Position[]> {
  if (host.isEmpty()) throw new Error('the database was deleted');
  const { positions, errors } = await uploadAll(host, (await host.shardNumbers()).filter(isIncluded), target);
  if (errors.length > 0) throw errors[0];
  return positions;
}

export async function flushAll(host: ServiceHost, archive: Archive): Promise<Choice> {
  const required = await uploadRound(host, archive);
  for (let [round, ends] = [1, required]; ; round += 1) {
    const choice = await archive.chooseWithin(ends);
    const behind = required.find(({ shard, group }) => (choice?.points.get(shard)?.group ?? -1) < group);
    if (behind === undefined) return choice!;
    if (round === ROUNDS_MAX) {
      const advice = 'All shards must use the same bucket';
      throw new StorageError('failed', `the archive lacks commits that the shard ${behind.shard} has or depends on. ${advice}`);
    }
    ends = await uploadRound(host, archive);
  }
}
