// Chooses the source, the incarnation and the cut that a restore reads.

import type { TimeOptions } from '../../base/restore-point.js';
import type { MasterKey } from '../storage/encryption/wrapped-key.js';
import { type Archive, LATEST } from './archive.js';
import { type ArchiveBucket, mapConcurrently } from './bucket.js';
import { contendersAt, hasData, isRedundant, severalHistories, wasReplaced } from './contenders.js';
import type { Choice } from './cut.js';
import { ambiguousSource, archiveTaken, ignoreDamage, isoTime, leftoverNotice, noArchive } from './errors.js';
import { asPredecessor, type History, historiesOf, isLegacyAncestor, listArchives, SHARDS_MAX } from './histories.js';
import { createdAt, logKey } from './layout.js';
import type { Extent, Lineage, Predecessor } from './lineage.js';
import { findNamed } from './names.js';
import { historiesForStart } from './recent-histories.js';
import { contains, isBehind, liveBeside, withoutSuperseded } from './rivals.js';
import type { Cut } from './types.js';
import { ArchiveValue } from './value.js';

export interface RestorePoint {
  readonly archive: Archive;
  readonly cut: Cut;
  /** That of a database that is restored from it. */
  readonly lineage: Lineage;
}

export interface RestoreQuery extends TimeOptions {
  /** In epoch milliseconds; by default the latest. */
  readonly at?: number | undefined;
  readonly keys?: readonly MasterKey[] | undefined;
  readonly incarnation?: string | undefined;
  /** A tenant's name or a listed ID, for the case that the source has no items. By default, the source. */
  readonly from?: string | undefined;
  /** The incarnation of the target. It is chosen only if it has had items. */
  readonly except?: string | undefined;
}

interface Candidate {
  readonly history: History;
  readonly choice: Choice | undefined;
}

/** Chooses the newest incarnation that had data at the time. After a loss, an object's first request creates an empty one, which must not hide it. */
async function choosePoint(histories: readonly History[], query: RestoreQuery): Promise<[History, Cut] | undefined> {
  const { at = LATEST, except } = query;
  const isPast = (history: History): boolean => wasReplaced(history, histories, at);
  // Replaced ones are tried last.
  const left = [...histories.filter(isPast), ...histories.filter((history) => !isPast(history))];
  let best: Candidate | undefined;
  let archive!: Archive;
  try {
    for (let history = left.pop(); history !== undefined; history = left.pop()) {
      const { incarnation } = history;
      archive = history.archive;
      const existed = createdAt(incarnation) <= at;
      // The damage of a later incarnation must not matter.
      const choice = await archive.choose(at, query).catch((error) => (existed ? Promise.reject(error) : ignoreDamage(error)));
      // Without a cut, the time has left its window. An earlier incarnation would be the wrong data.
      const decides = choice === undefined ? existed && incarnation !== except : hasData(choice);
      if (decides || (best?.choice === undefined && incarnation !== except)) best = { history, choice };
      if (decides) break;
    }
    if (best === undefined) return undefined;
    archive = best.history.archive;
    const cut = await archive.accept(best.choice, at);
    await archive.check(cut);
    await checkKeys(archive, cut);
    return [best.history, cut];
  } catch (error) {
    throw (await archive?.explain(error)) ?? error;
  }
}

const describe = ({ incarnation, uploadedAt }: History): string =>
  `${incarnation} (last upload ${uploadedAt ? isoTime(uploadedAt) : 'unknown'})`;

/** The histories of the source, or else of the only one that `from` names. Also returns the other sources of that name. */
async function findSource(bucket: ArchiveBucket, source: string, { from = source, incarnation, keys }: RestoreQuery) {
  const read = (id: string) => historiesOf(bucket, id, { keys, shardsMax: SHARDS_MAX });
  const fits = (history: History): boolean => (incarnation ? history.incarnation === incarnation : history.hasItems);
  const own = await read(source);
  const { sources, mayNeedKey } = await findNamed(bucket, from, keys);
  const ids = [...new Set([from, ...sources])].filter((id) => id !== source);
  const named = (await mapConcurrently(ids, read)).filter((histories) => histories.length > 0);
  const fitting = named.filter((histories) => histories.some(fits));
  if (own.some(fits)) return { histories: own, namesakes: fitting.flat(), mayNeedKey };
  const matches = fitting.length > 0 || incarnation !== undefined ? fitting : named;
  if (matches.length <= 1) return { histories: matches[0] ?? own, namesakes: [], mayNeedKey };
  const list = matches.map((histories) => `${histories[0]!.archive.id.source}, incarnation ${describe(histories.at(-1)!)}`);
  throw ambiguousSource(
    `The archive has several databases named "${from}": ${list.join('; ')}. Pass an ID as from, or an incarnation`,
  );
}

/**
 * @throws ResourceNotFoundException; ValidationException for an ambiguous name or history; InvalidRestoreTimeException; ArchiveDamage with the latest
 * restorable time; StorageError `key`
 */
export async function findRestorePoint(bucket: ArchiveBucket, source: string, query: RestoreQuery = {}): Promise<RestorePoint> {
  const { from = source, at = LATEST, incarnation } = query;
  const { histories, namesakes, mayNeedKey } = await findSource(bucket, source, query);
  const eligible = (incarnation === undefined ? await withoutSuperseded(histories) : histories).filter(
    (history) => history.incarnation === (incarnation ?? history.incarnation) && !history.isErasing,
  );
  const { contenders, redundant } = await contendersAt(incarnation === undefined ? eligible : [], at, query);
  if (contenders.length > 1) throw severalHistories(from, contenders);
  const distinct = eligible.filter((history) => !redundant.includes(history));
  const [chosen, cut] = (await choosePoint(distinct, query)) ?? [];
  if (chosen === undefined || cut === undefined) {
    const advice = mayNeedKey ? '. If it is encrypted, pass its key' : '';
    throw noArchive(incarnation === undefined ? from : `${from}/${incarnation}`, advice);
  }
  if (incarnation === undefined)
    await warnOfOthers(
      from,
      chosen,
      [...eligible, ...namesakes].filter((other) => createdAt(other.incarnation) <= at),
    );
  if (at === LATEST && cut.positions.length > 1 && chosen.notes.lastNumber('diverged') >= 0)
    console.warn(`snowglobe: "${from}" was rolled back, and the archive lacks its writes since then`);
  // A default restore must not silence the alarm about a lost history.
  const isRejected = (other: History): boolean => incarnation !== undefined || createdAt(other.incarnation) > at;
  // The cut-over may follow much later. Whatever has uploaded by then stays live.
  const predecessors = await mapConcurrently(
    [asPredecessor(chosen, true), ...endedWith(chosen, histories, isRejected)],
    async (predecessor): Promise<Predecessor> => {
      const history = histories.find(({ incarnation }) => incarnation === predecessor.incarnation)!;
      return { ...predecessor, extent: await extentWith(history, history === chosen ? cut : undefined) };
    },
  );
  return pointOf('restored', chosen, cut, predecessors, {
    // Any other restore is an operator's choice, which later writes to its source must not override.
    ...(at === LATEST && incarnation === undefined && startOf(chosen, cut)),
    ...coveredBy(chosen, histories, histories),
  });
}

/** A cut is read after its history, so it may have later logs. */
async function extentWith(history: History, cut: Cut | undefined): Promise<Extent> {
  const extent = await history.extent();
  const later = cut?.positions.filter(({ shard, log }) => log > (extent[shard] ?? -1)) ?? [];
  return { ...extent, ...Object.fromEntries(later.map(({ shard, log }) => [shard, log])) };
}

/** Names the histories that have ended without being its ancestors, and those of other databases with its name. */
async function warnOfOthers(from: string, chosen: History, all: readonly History[]): Promise<void> {
  const heirs = chosen.descendants;
  const isRelated = (other: History): boolean =>
    (other.ending !== undefined && other.descendants.has(chosen)) || (chosen.ending !== undefined && heirs.has(other));
  const unrelated = all.filter((other) => other !== chosen && other.hasItems && !isRelated(other));
  const isCovered = await mapConcurrently(unrelated, (other) => isRedundant(other, chosen, all));
  const others = unrelated.filter((_, at) => !isCovered[at]);
  if (others.length === 0) return;
  console.warn(
    `snowglobe: the archive of "${from}" has unrelated incarnations. Restoring ${chosen.incarnation}, and not ` +
      `${others.map(describe).join(', ')}. To restore another, pass it as incarnation`,
  );
}

/** The other live incarnations that a restore from one replaces. */
function endedWith(chosen: History, all: readonly History[], isRejected: (other: History) => boolean): Predecessor[] {
  const live = all.filter((other) => other !== chosen && other.ending === undefined);
  const ended = live.filter((other) => isRejected(other) || (chosen.isLegacy && other.isLegacy));
  return ended.map((other) => asPredecessor(other, chosen.isLegacy && isLegacyAncestor(other, chosen.incarnation)));
}

const pointOf = (
  kind: Lineage['kind'],
  { archive }: History,
  cut: Cut,
  predecessors: readonly Predecessor[],
  rest: Pick<Lineage, 'start' | 'covers'>,
): RestorePoint => ({
  archive,
  cut,
  lineage: { kind, parent: { ...archive.id, time: cut.time }, predecessors, ...rest },
});

function startOf({ incarnation, isUnchanged, last, origin }: History, { positions }: Cut): Pick<Lineage, 'start'> {
  if (positions.length > 1) return {};
  const { log } = positions[0]!;
  return { start: isUnchanged && log === last!.log ? origin!.start! : { incarnation, log } };
}

/** `read` may be only the recent ones of `listed`. */
function coveredBy(
  chosen: History,
  read: readonly History[],
  listed: readonly { incarnation: string }[],
): Pick<Lineage, 'covers'> {
  const found = liveBeside(chosen, read).filter((other) => contains(chosen, other, read));
  const known = new Set([...(chosen.origin?.covers ?? []), ...found.map(({ incarnation }) => incarnation)]);
  const covers = listed.map(({ incarnation }) => incarnation).filter((incarnation) => known.has(incarnation));
  return covers.length > 0 ? { covers } : {};
}

/** Whether an incarnation without items may be an accidental empty start. One that was chosen, or continues a later one, is not. */
function mayHide({ incarnation, origin, notes }: History, leftovers: readonly History[]): boolean {
  if (notes.lastNumber('live') >= 0) return false;
  return leftovers.some((leftover) => origin?.kind === 'new' || leftover.incarnation > incarnation);
}

/** Those without origins count as one, unless their uploads have overlapped. */
const isAmbiguous = async (heads: readonly History[]): Promise<boolean> =>
  liveBeside(heads[0]!, heads).length > 0 || (await contendersAt(heads, LATEST, {})).contenders.length > 1;

/**
 * The latest state of the only live history. Undefined if the archive is empty or destroyed.
 *
 * @throws StorageError `taken` if the history is ambiguous; the errors of {@link findRestorePoint}
 */
export async function findContinuation(
  bucket: ArchiveBucket,
  source: string,
  keys: readonly MasterKey[],
): Promise<RestorePoint | undefined> {
  const ids = await listArchives(bucket, source);
  const all = await historiesForStart(bucket, ids, keys);
  const live = all.filter(({ ending }) => ending === undefined);
  const candidates = (await withoutSuperseded(all)).filter(({ ending }) => ending === undefined);
  const filled = candidates.filter(({ hasItems }) => hasItems);
  const leftovers = all.filter(({ hasItems, isLeftover }) => hasItems && isLeftover);
  const heads = filled.length > 0 ? filled : candidates.filter((history) => history.isComplete && !mayHide(history, leftovers));
  const kept = all.filter(({ hasItems, ending }) => hasItems && ending?.kind !== 'destroyed');
  const isDestroyed = all.some(({ ending }) => ending?.kind === 'destroyed') && kept.length === 0;
  // A cancelled rollout must not take the place of a database that has ended since.
  const lacksHead = heads.length === 0 || (filled.length === 1 && all.some((other) => isBehind(filled[0]!, other)));
  if (lacksHead ? kept.length > 0 : await isAmbiguous(heads)) {
    const list = (lacksHead ? kept : heads).map(describe).join(', ');
    const advice = "Select one with 'snowglobe archive choose', or erase one with 'snowglobe archive remove'";
    const cause = heads.length === 0 && leftovers.length > 0 ? 'it or a copy of it was deleted, and ' : '';
    throw archiveTaken(`the history of the database "${source}" is ambiguous: ${cause}the archive has ${list}. ${advice}`);
  }
  if (leftovers.length > 0) console.warn(`snowglobe: ${leftoverNotice(source, leftovers)}`);
  // An empty incarnation may have been abandoned before the database was destroyed.
  const last = all.findLast(({ ending }) => ending?.kind === 'destroyed')?.incarnation ?? '';
  const [chosen, cut] = (await choosePoint(isDestroyed ? heads.filter((head) => head.incarnation > last) : heads, {})) ?? [];
  if (chosen === undefined || cut === undefined) return undefined;
  // Interrupted restores expire with it. Any upload from now on is missing in the successor, so the extents are fixed here.
  const expiring = live.filter((other) => other === chosen || !other.hasItems);
  const continued = await mapConcurrently(expiring, async (history): Promise<Predecessor> => {
    const extent = await extentWith(history, history === chosen ? cut : undefined);
    return { ...asPredecessor(history, true), kind: 'continued', extent };
  });
  return pointOf('continued', chosen, cut, [...continued, ...endedWith(chosen, filled, () => false)], {
    ...startOf(chosen, cut),
    ...coveredBy(chosen, all, ids),
  });
}

async function checkKeys(archive: Archive, { positions }: Cut): Promise<void> {
  await mapConcurrently(positions, async ({ shard, log }) => {
    const { isEncrypted } = await ArchiveValue.open(archive.bucket, logKey({ ...archive.id, shard }, log));
    if (isEncrypted) await archive.dataKey(shard)();
  });
}
