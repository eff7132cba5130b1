// Lets retention expire the incarnation of a deleted database. Its ancestors stay.

import { deadlineTimer } from '../../base/host-timers.js';
import { StorageError } from '../../base/storage-error.js';
import type { Settings } from '../options/options.js';
import { messageOf } from '../owner/driver.js';
import type { StorageAdapter } from '../storage/adapter.js';
import { Archive } from './archive.js';
import type { BucketOpener } from './bucket.js';
import { leftoverNotice } from './errors.js';
import { History, historiesOf } from './histories.js';
import { homeOf, readState } from './shipping-state.js';
import { ROOT_SHARD } from './types.js';

const TIMEOUT_MS = 5_000;

/** `remove` deletes the database. A failing bucket does not prevent that. */
export async function deleteArchived(
  { name, archive }: Settings,
  storage: StorageAdapter,
  openBucket: BucketOpener,
  remove: () => Promise<void>,
): Promise<void> {
  const state = await readState(storage, name);
  const isCopy = state?.home !== undefined && state.home !== (await homeOf(storage));
  await remove();
  if (state?.progress === undefined) return;
  const bucket = openBucket(archive!.storage);
  const cancel = deadlineTimer(() => bucket.close(new StorageError('failed', 'the archive did not respond')), TIMEOUT_MS);
  try {
    const history = await History.read(new Archive(bucket, { source: name, incarnation: state.incarnation }));
    const diverged = (await history.notes.read('diverged'))?.header;
    // After a conflict, the incarnation may belong to a database that is still in use.
    if (state.conflict !== undefined) {
      if (diverged?.copies) await history.notes.add('diverged', { ...diverged, copies: diverged.copies - 1 });
      return;
    }
    if (isCopy)
      throw new Error(
        "this directory was copied or moved. If the original is gone too, run 'snowglobe archive remove --force'",
      );
    const extent = await history.extent();
    if (extent[ROOT_SHARD]! > state.progress.log) throw new Error('it has later uploads, so a copy may be in use');
    if (diverged?.copies) {
      const heirs = (await history.notes.read('end'))?.header.heirs ?? [];
      await history.notes.add('end', { kind: 'replaced', time: Date.now(), extent, heirs });
      throw new Error("a copy that has diverged from it may be in use. If none is, run 'snowglobe archive remove'");
    }
    await history.archive.markDestroyed(Date.now(), extent);
    const leftovers = await leftoversOf(history);
    if (leftovers.length > 0) console.warn(`snowglobe: ${leftoverNotice(name, leftovers)}`);
  } catch (error) {
    console.warn(`snowglobe: the archive of the deleted database "${name}" will not expire: ${messageOf(error)}`);
  } finally {
    cancel();
  }
}

/** The ancestors that stay. If the bucket fails or is too slow, these are only the direct ones. */
async function leftoversOf({ archive: { bucket, id }, origin }: History): Promise<readonly { incarnation: string }[]> {
  const parents = origin?.predecessors.filter(({ isAncestor }) => isAncestor) ?? [];
  if (origin !== undefined && parents.length === 0) return [];
  try {
    const all = await historiesOf(bucket, id.source);
    const deleted = all.find(({ incarnation }) => incarnation === id.incarnation)!;
    return all.filter((history) => history.isLeftover && history.descendants.has(deleted));
  } catch {
    return parents;
  }
}
