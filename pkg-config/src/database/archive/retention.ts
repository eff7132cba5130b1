// Deletes what no restore within the window, and no backup, needs. It may run beside uploads, and resumes after an interruption.

import { ignoreFull } from '../../base/storage-error.js';
import type { Archive } from './archive.js';
import { type ArchiveBucket, mapConcurrently } from './bucket.js';
import { ignoreDamage } from './errors.js';
import { timeAt } from './headers.js';
import { ERASING, type History, hasLatestState, historiesOf, recordEnding } from './histories.js';
import {
  archivePrefix,
  type BaseName,
  backupKey,
  baseKey,
  databaseKey,
  destroyedKey,
  indexKey,
  logKey,
  lostKey,
  segmentKey,
  shardPrefix,
  slotKey,
} from './layout.js';
import { Notes } from './notes.js';
import { isBehind } from './rivals.js';
import { succeeds } from './survey.js';
import { pageOf, type Timeline } from './timeline.js';
import { type Cut, isAtOrBefore, type Position } from './types.js';

const DAY_MS = 86_400_000;
/** Values are deleted this long after they have left the window, so that a running restore can finish. */
const GRACE_MS = DAY_MS / 2;

export interface PruneOptions {
  readonly now: number;
  /** An operator's period for all incarnations. By default, each has that of its last upload. */
  readonly days?: number | undefined;
  /** Set if a database prunes. It leaves other live incarnations alone, and never erases its own. */
  readonly own?: { readonly incarnation: string; readonly days: number };
  /** It stops after about so many deletions. */
  readonly deletesMax?: number | undefined;
  /** Receives the remaining ancestors of deleted databases. */
  readonly onLeftovers?: (leftovers: readonly History[]) => void;
}

export interface Pruned {
  readonly deleted: number;
  /** False if `deletesMax` has stopped it. */
  readonly isDone: boolean;
}

/** Lists of keys, each to be deleted before the next is computed. */
type Garbage = AsyncGenerator<string[]>;

async function collect(bucket: ArchiveBucket, garbage: Garbage, deletesMax = Number.POSITIVE_INFINITY): Promise<Pruned> {
  let deleted = 0;
  for await (const keys of garbage) {
    const allowed = keys.slice(0, deletesMax - deleted);
    await bucket.remove(allowed);
    deleted += allowed.length;
    if (allowed.length < keys.length) return { deleted, isDone: false };
  }
  return { deleted, isDone: true };
}

/** Applies retention to all incarnations of a database. Damage in one stops only its own, and is thrown at the end. */
export function prune(bucket: ArchiveBucket, source: string, options: PruneOptions): Promise<Pruned> {
  async function* garbage(): Garbage {
    let damage: unknown;
    const all = new Set(await historiesOf(bucket, source));
    for (const history of all) {
      try {
        yield* expired(history, all, options);
      } catch (error) {
        ignoreDamage(error);
        damage ??= error;
      }
    }
    options.onLeftovers?.([...all].filter(({ isLeftover }) => isLeftover));
    if (damage !== undefined) throw damage;
  }
  return collect(bucket, garbage(), options.deletesMax);
}

/** Deletes an incarnation with its backups. If it is interrupted, {@link prune} completes it. */
export async function erase(archive: Archive, deletesMax?: number): Promise<Pruned> {
  return collect(archive.bucket, everything(archive), deletesMax);
}

/** The same on an operator's command. If the incarnation was live, those that it has replaced become live again. */
export async function removeHistory(history: History, all: readonly History[]): Promise<Pruned> {
  if (history.ending !== undefined) await handDown(history, new Set(all));
  return erase(history.archive);
}

/** Before an incarnation is erased, copies what its origin says to those that stay. */
async function handDown(erased: History, all: Set<History>): Promise<void> {
  all.delete(erased);
  for (const other of all) {
    const isAncestor = other.heirs.delete(erased);
    // An inherited heir has no extent for this ancestor, so its deletion would expire it after all.
    const isSpared = erased.ending?.withAncestors && other.outlivedHeirs.has(erased);
    if (isAncestor && !isSpared) for (const heir of erased.heirs) other.heirs.add(heir);
    other.hadDeletedHeir ||= isAncestor && (erased.isDestroyed || erased.hadDeletedHeir);
    const isNamed = erased.origin?.predecessors.some(({ incarnation }) => incarnation === other.incarnation);
    if (other.ending !== undefined && !other.isErasing && (isAncestor || isNamed))
      await recordEnding(other, other.ending, other.heirs);
  }
}

/** For the child of an abandoned split. */
export const eraseShard = (archive: Archive, shard: number): Promise<Pruned> =>
  collect(archive.bucket, valuesOfShard(archive, shard));

async function* everything(archive: Archive): Garbage {
  const { bucket, id } = archive;
  // A full bucket must still be erasable.
  if ((await archive.destruction().catch(ignoreDamage))?.time !== ERASING)
    await archive.markDestroyed(ERASING).catch(ignoreFull);
  for (const shard of await archive.shards()) yield* valuesOfShard(archive, shard);
  const name = await (await Notes.list(bucket, id)).read('name');
  if (name !== undefined) yield [slotKey(name.header.slot, id)];
  yield (await bucket.list(archivePrefix(id))).filter((key) => key !== destroyedKey(id));
  await bucket.remove([destroyedKey(id), databaseKey(id)]);
}

async function* valuesOfShard(archive: Archive, shard: number): Garbage {
  const timeline = archive.timeline(shard);
  const { bucket, id } = timeline;
  // One listing of a long log would not fit in a Durable Object.
  yield* logsBefore(timeline, Number.POSITIVE_INFINITY, () => false);
  yield await bucket.list(shardPrefix(id));
  await bucket.remove([indexKey(id)]);
}

async function* expired(history: History, all: Set<History>, { now, days, own }: PruneOptions): Garbage {
  const { archive, notes, ending, last } = history;
  const isOwn = history.incarnation === own?.incarnation;
  if (own !== undefined && !isOwn && ending === undefined) return;
  if (history.isErasing && !isOwn) return yield* everything(archive);
  if (last === undefined && days === undefined) return;
  // A copy of the database may have another period.
  const period = days ?? Math.max(last!.header.days, isOwn ? own.days : 0, (await notes.read('diverged'))?.header.days ?? 0);
  const start = now - period * DAY_MS;
  const hasEnded = !isOwn && ending !== undefined && ending.time < start && !hasCommitBetween(history, start, now);
  const isDestroyed = hasEnded && ending.kind === 'destroyed';
  const backups = isDestroyed ? [] : yield* expiredBackups(archive, start, now);
  if (isDestroyed || (hasEnded && ending.kind === 'continued' && backups.length === 0 && (await hasIntactHeir(history)))) {
    await handDown(history, all);
    return yield* everything(archive);
  }
  yield notes.keysOf('name').slice(0, -1);
  const settled = await archive.settledWindow(now, GRACE_MS);
  // Otherwise an earlier base may be the only way to the latest state.
  if (settled !== undefined && (await succeeds(archive.check(settled.cut)))) {
    for (const position of settled.cut.positions) {
      const pinned = backups.flatMap(({ positions }) => positions.filter(({ shard }) => shard === position.shard));
      yield* expiredInShard(archive.timeline(position.shard), position, pinned);
    }
    yield settled.obsolete;
  }
  const cut = (await archive.choose(start, { retainsUntil: now }))?.cut;
  if (cut === undefined) return;
  await archive.check(cut);
  await archive.startWindow(cut, now);
}

/** Returns the cuts of the others. A backup that lacks a value is not listed, so it expires once it has done so since `start`. */
async function* expiredBackups(archive: Archive, start: number, now: number): AsyncGenerator<string[], Cut[]> {
  const [names, suspects] = [await archive.backupNames(), await archive.lostNames()];
  const lost = new Set<string>();
  const kept = await mapConcurrently(names, async (name) => {
    const isOverdue = suspects.includes(name) && ((await archive.lostAt(name)) ?? now) < start;
    // Until then, a damaged record stops retention, because the values that it pins are unknown.
    const cut = await archive.backupCut(name).catch(isOverdue ? ignoreDamage : undefined);
    if (cut === undefined || (cut.expiresAt ?? now) < now) return undefined;
    if (!suspects.includes(name) || (await succeeds(archive.checkWithKeys(cut)))) return cut;
    if (isOverdue) return undefined;
    lost.add(name);
    return cut;
  });
  yield names.filter((_, at) => kept[at] === undefined).map((name) => backupKey(archive.id, name));
  yield suspects.filter((name) => !lost.has(name)).map((name) => lostKey(archive.id, name));
  return kept.filter((cut) => cut !== undefined);
}

/** If all that followed it was deleted, or lost by the bucket, it is the latest copy. */
async function hasIntactHeir(history: History): Promise<boolean> {
  for (const heir of [...history.descendants].slice(1).reverse()) {
    if (!heir.isDestroyed && !isBehind(heir, history) && (await hasLatestState(heir.archive))) return true;
  }
  return false;
}

/** A database may have been destroyed while its clock was behind. */
function hasCommitBetween({ last }: History, from: number, to: number): boolean {
  const header = last?.header;
  const ends = header === undefined ? [] : [timeAt(header), ...(header.steps ?? []).map((step) => step.from)];
  return ends.some((time) => from <= time && time <= to);
}

/** Bases go last, because the next run finds the rest by them. */
async function* expiredInShard(timeline: Timeline, start: Position, backups: readonly Position[]): Garbage {
  const { bucket, id } = timeline;
  yield await timeline.staleHeads();
  const first = await timeline.baseOf(start);
  const bases = await timeline.bases();
  if (bases[0]?.name === first.name) return;
  // A backup that lacks a value keeps the others, and must not stop retention.
  const nearestBase = (backup: Position): BaseName => bases.findLast((base) => isAtOrBefore(base, backup)) ?? first;
  const pins = await mapConcurrently(backups, async (backup) => ({
    base: (await timeline.baseOf(backup).catch(ignoreDamage)) ?? nearestBase(backup),
    last: backup.log,
  }));
  yield* logsBefore(timeline, first.log, (log) => pins.some(({ base, last }) => base.log <= log && log <= last));
  const isKept = ({ name }: BaseName): boolean => name === first.name || pins.some(({ base }) => base.name === name);
  const obsolete = bases.filter((base) => base.name < first.name && !isKept(base));
  if (obsolete.length === 0) return;
  const used = await segmentsOf(timeline, bases.filter(isKept));
  // A segment that one checkpoint has dropped never returns. Others may belong to an upload in progress.
  const dropped = await segmentsOf(timeline, obsolete, ignoreDamage);
  const newest = (await timeline.segmentsOf(first)).reduce((last, name) => Math.max(last, checkpointOf(name)), 0);
  const unused = (await bucket.names(segmentKey(id, ''))).filter((name) => !used.has(name));
  const orphans = unused.filter((name) => !dropped.has(name) && checkpointOf(name) < newest);
  const later = await segmentsOf(timeline, orphans.length === 0 ? [] : bases.filter(({ name }) => name > first.name));
  const garbage = [...unused.filter((name) => dropped.has(name)), ...orphans.filter((name) => !later.has(name))];
  yield garbage.map((name) => segmentKey(id, name));
  yield obsolete.map(({ name }) => baseKey(id, name));
}

const checkpointOf = (segment: string): number => Number.parseInt(segment, 16);

async function segmentsOf(timeline: Timeline, bases: readonly BaseName[], onError?: (error: unknown) => undefined) {
  const names = new Set<string>();
  await mapConcurrently(bases, async (base) => {
    for (const name of (await timeline.segmentsOf(base).catch(onError)) ?? []) names.add(name);
  });
  return names;
}

/** The log after each base is deleted from its end, so a search for the rest can stop at the first empty page. */
async function* logsBefore(timeline: Timeline, end: number, isKept: (log: number) => boolean): Garbage {
  const pages = new Set<number>();
  for (const { log } of await timeline.bases()) {
    for (let page = pageOf(log); page <= pageOf(end - 1) && (await timeline.page(page)).length > 0; page += 1) pages.add(page);
  }
  for (const page of [...pages].reverse()) {
    yield (await timeline.page(page)).filter((log) => log < end && !isKept(log)).map((log) => logKey(timeline.id, log));
  }
}
