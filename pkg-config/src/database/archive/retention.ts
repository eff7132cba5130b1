// Deletes what no restore within the window, and no backup, needs. It may run beside uploads, and resumes after an interruption.

import { ignoreFull } from '../../base/storage-error.js';
import { Archive } from './archive.js';
import { type ArchiveBucket, mapConcurrently } from './bucket.js';
import { listArchives } from './discovery.js';
import { ignoreDamage } from './errors.js';
import { timeAt } from './headers.js';
import {
  archivePrefix,
  type BaseName,
  backupKey,
  baseKey,
  databaseKey,
  destroyedKey,
  indexKey,
  logKey,
  segmentKey,
  shardPrefix,
} from './layout.js';
import { pageOf, type Timeline } from './timeline.js';
import { type Position, ROOT_SHARD } from './types.js';

const DAY_MS = 86_400_000;
/** The time of destruction of an archive that is being erased. */
const ERASING = 0;

export interface PruneOptions {
  readonly now: number;
  /** By default, the period of the last upload. */
  readonly days?: number | undefined;
  /** It stops after about so many deletions. */
  readonly deletesMax?: number | undefined;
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
    for (const id of await listArchives(bucket, source)) {
      try {
        yield* expired(new Archive(bucket, id), options);
      } catch (error) {
        ignoreDamage(error);
        damage ??= error;
      }
    }
    if (damage !== undefined) throw damage;
  }
  return collect(bucket, garbage(), options.deletesMax);
}

/** Deletes an incarnation with its backups. If it is interrupted, {@link prune} completes it. */
export async function erase(archive: Archive, deletesMax?: number): Promise<Pruned> {
  return collect(archive.bucket, everything(archive), deletesMax);
}

/** For the child of an abandoned split. */
export const eraseShard = (archive: Archive, shard: number): Promise<Pruned> =>
  collect(archive.bucket, valuesOfShard(archive, shard));

async function* everything(archive: Archive): Garbage {
  const { bucket, id } = archive;
  // A full bucket must still be erasable.
  if ((await archive.destroyedAt().catch(ignoreDamage)) !== ERASING) await archive.markDestroyed(ERASING).catch(ignoreFull);
  for (const shard of await archive.shards()) yield* valuesOfShard(archive, shard);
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

async function* expired(archive: Archive, { now, days }: PruneOptions): Garbage {
  const root = archive.timeline(ROOT_SHARD);
  const destroyedAt = await archive.destroyedAt();
  if (destroyedAt === ERASING) return yield* everything(archive);
  const period = days ?? (await root.lastReadable(0, await root.lastLog()))?.header.days;
  if (period === undefined) return;
  const start = now - period * DAY_MS;
  if (destroyedAt !== undefined && destroyedAt < start && !(await hasCommitBetween(root, start, now)))
    return yield* everything(archive);
  const cut = (await archive.choose(start, { retainsUntil: now }))?.cut;
  if (cut === undefined) return;
  // Until then, an earlier base may be the only way to the latest state.
  await archive.check(cut);
  await archive.startWindow(cut);
  const names = await archive.backupNames();
  const backups = await mapConcurrently(names, (name) => archive.backupCut(name));
  const hasExpired = backups.map((backup) => (backup?.expiresAt ?? now) < now);
  yield names.filter((_, at) => hasExpired[at]).map((name) => backupKey(archive.id, name));
  const pinned = backups.flatMap((backup, at) => (hasExpired[at] ? [] : (backup?.positions ?? [])));
  for (const position of cut.positions) {
    const own = pinned.filter(({ shard }) => shard === position.shard);
    yield* expiredInShard(archive.timeline(position.shard), position, own);
  }
}

/** A database may have been destroyed while its clock was behind. */
async function hasCommitBetween(timeline: Timeline, from: number, to: number): Promise<boolean> {
  const header = (await timeline.lastReadable(0, await timeline.lastLog()))?.header;
  const ends = header === undefined ? [] : [timeAt(header), ...(header.steps ?? []).map((step) => step.from)];
  return ends.some((time) => from <= time && time <= to);
}

/** Bases go last, because the next run finds the rest by them. */
async function* expiredInShard(timeline: Timeline, start: Position, backups: readonly Position[]): Garbage {
  const { bucket, id } = timeline;
  const first = await timeline.baseOf(start);
  const bases = await timeline.bases();
  if (bases[0]?.name === first.name) return;
  const pins = await mapConcurrently(backups, async (backup) => ({ base: await timeline.baseOf(backup), last: backup.log }));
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
