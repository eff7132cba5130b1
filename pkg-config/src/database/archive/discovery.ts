// Finds the archives in a bucket, and the one that a restore reads.

import type { TimeOptions } from '../../base/restore-point.js';
import type { MasterKey } from '../storage/encryption/wrapped-key.js';
import { Archive, isDuringRestore, LATEST } from './archive.js';
import { type ArchiveBucket, mapConcurrently } from './bucket.js';
import type { Choice } from './cut.js';
import { ignoreDamage, noArchive } from './errors.js';
import { timeAt } from './headers.js';
import { DATABASES, databasesPrefix, indexPrefix, isIncarnation, logKey, unescaped } from './layout.js';
import { type ArchiveId, type Cut, ROOT_SHARD } from './types.js';
import { ArchiveValue } from './value.js';

/** How far the clocks of two hosts may differ. */
const SKEW_MS = 60_000;

export interface RestorePoint {
  readonly archive: Archive;
  readonly cut: Cut;
}

export interface RestoreQuery extends TimeOptions {
  /** In epoch milliseconds; by default the latest. */
  readonly at?: number | undefined;
  readonly keys?: readonly MasterKey[] | undefined;
  readonly incarnation?: string | undefined;
  /** The incarnation of the target. It is chosen only if it has had items. */
  readonly except?: string | undefined;
}

/** The incarnations of all databases, or of one, oldest first. */
export async function listArchives(bucket: ArchiveBucket, source?: string): Promise<ArchiveId[]> {
  if (source === undefined) {
    const names = (await bucket.names(DATABASES)).map((name) => name.split('/'));
    return names.flatMap(([name, incarnation]) =>
      isIncarnation(incarnation) ? { source: unescaped(name!), incarnation: incarnation! } : [],
    );
  }
  // Each is recorded twice. Otherwise one lost value would make a restore return an earlier incarnation.
  const names = [...(await bucket.names(databasesPrefix(source))), ...(await bucket.names(indexPrefix(source)))];
  const incarnations = new Set(names.map((name) => name.split('/')[0]!).filter(isIncarnation));
  return [...incarnations].sort().map((incarnation) => ({ source, incarnation }));
}

const hasHadItems = ({ points }: Choice): boolean =>
  [...points.values()].some(({ header, group }) => header.rowsFrom !== undefined && header.rowsFrom <= group);

const hasData = (choice: Choice): boolean => choice.gap !== undefined || (hasHadItems(choice) && !isDuringRestore(choice));

interface Candidate {
  readonly archive: Archive;
  readonly choice: Choice | undefined;
}

/** An earlier incarnation may have outlived the latest, if that was a rehearsal. A wrong choice looks like success, so it is logged. */
async function lastWritten(
  latest: Candidate,
  earlier: readonly ArchiveId[],
  at: number,
  rule: TimeOptions,
): Promise<Candidate> {
  const writtenAt = ({ lastCommit, points }: Choice): number =>
    at === LATEST ? Math.max(...[...points.values()].map(({ header }) => header.uploadedAt ?? 0)) : lastCommit;
  // An upload that is dated in the future has preceded a correction of the clock.
  const isAhead = (time: number): boolean => at === LATEST && time > Date.now() + SKEW_MS;
  const isLater = (time: number, other: number): boolean => time > other && isAhead(time) === isAhead(other);
  const { bucket, id, keys } = latest.archive;
  const names = [id.incarnation];
  let best = latest;
  for (const archive of earlier.map((other) => new Archive(bucket, other, keys))) {
    if ((await archive.destroyedAt().catch(ignoreDamage)) !== undefined) continue;
    const choice = await archive.choose(at, rule).catch(async (error) => {
      const root = archive.timeline(ROOT_SHARD);
      const last = (await root.lastReadable(0, await root.lastLog()))?.header;
      const time = last && (at === LATEST ? last.uploadedAt : Math.min(timeAt(last), at));
      if (isLater(time ?? 0, writtenAt(best.choice!))) throw await archive.explain(error);
      return ignoreDamage(error);
    });
    if (choice !== undefined && !hasData(choice)) continue;
    names.push(archive.id.incarnation);
    if (choice !== undefined && isLater(writtenAt(choice), writtenAt(best.choice!))) best = { archive, choice };
  }
  const [list, chosen] = [names.join(', '), best.archive.id.incarnation];
  if (names.length > 1)
    console.warn(
      `snowglobe: the archive of "${id.source}" has the incarnations ${list}. Restoring ${chosen}, which was written last`,
    );
  return best;
}

/**
 * Chooses the latest incarnation that had data at the time. After a loss, the first request creates an empty one, which must not hide it.
 *
 * @throws ResourceNotFoundException; InvalidRestoreTimeException; ArchiveDamage with the latest restorable time; StorageError `key`
 */
export async function findRestorePoint(bucket: ArchiveBucket, source: string, query: RestoreQuery = {}): Promise<RestorePoint> {
  const { at = LATEST, incarnation, except, keys } = query;
  const ids = (await listArchives(bucket, source)).filter((id) => id.incarnation === (incarnation ?? id.incarnation));
  let best: Candidate | undefined;
  let archive!: Archive;
  try {
    for (let id = ids.pop(); id !== undefined; id = ids.pop()) {
      archive = new Archive(bucket, id, keys);
      const existed = Number.parseInt(id.incarnation, 16) <= at;
      // The damage of a later incarnation must not matter.
      const choice = await archive.choose(at, query).catch((error) => (existed ? Promise.reject(error) : ignoreDamage(error)));
      // Without a cut, the time has left its window. An earlier incarnation would be the wrong data.
      const decides = choice === undefined ? existed && id.incarnation !== except : hasData(choice);
      if (decides || (best?.choice === undefined && id.incarnation !== except)) best = { archive, choice };
      if (decides) break;
    }
    if (best === undefined) throw noArchive(incarnation === undefined ? source : `${source}/${incarnation}`);
    if (best.choice !== undefined) best = await lastWritten(best, ids.reverse(), at, query);
    archive = best.archive;
    const cut = await archive.accept(best.choice, at);
    await archive.check(cut);
    await checkKeys(archive, cut);
    return { archive, cut };
  } catch (error) {
    throw (await archive?.explain(error)) ?? error;
  }
}

async function checkKeys(archive: Archive, { positions }: Cut): Promise<void> {
  await mapConcurrently(positions, async ({ shard, log }) => {
    const { isEncrypted } = await ArchiveValue.open(archive.bucket, logKey({ ...archive.id, shard }, log));
    if (isEncrypted) await archive.dataKey(shard)();
  });
}
