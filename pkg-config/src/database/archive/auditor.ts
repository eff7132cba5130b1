// Compares one shard with the bucket, and stores the verdict that `status()` reports. See "The check" in docs/internals/archive.md.

import { StorageError } from '../../base/storage-error.js';
import { Archive } from './archive.js';
import type { Backlog } from './backlog.js';
import { mapConcurrently } from './bucket.js';
import { floorOf } from './cut.js';
import { archiveConflict, ignoreDamage } from './errors.js';
import { ERASING, type History, historiesOf, listArchives, preserve, readHistories, revive, SHARDS_MAX } from './histories.js';
import { logKey, lostKey, markerKeys, PAGE_LOGS } from './layout.js';
import { hasGrown } from './lineage.js';
import type { OriginWriter } from './origin-writer.js';
import type { Primary } from './primary.js';
import { RECENT_MAX, recordOverlap } from './recent-histories.js';
import { isBehind, liveBeside, rivalsOf } from './rivals.js';
import { hasKey } from './shard-writer.js';
import { DAY_MS, inheritPeriod, isForeign, type ShippingState, type Verdict } from './shipping-state.js';
import { latestTime, lostBackups, OPEN, succeeds, surveyLog } from './survey.js';
import type { Timeline } from './timeline.js';
import { type Cut, type Gap, isAtOrBefore, type Position, type Progress, ROOT_SHARD } from './types.js';
import { encodeValue } from './value.js';

/** A check between the daily ones reads at most so many bases, backups and incarnations, and a page of the log. */
const QUICK_MAX = 16;
/** Each flush adds one, and retention may be a day away. */
const HEADS_MAX = 64;

/** A server that still runs this long after another has continued from it is not about to stop. */
const HANDOVER_MS = 600_000;

/** `recent` is a quick check that reads no more incarnations than the start of a disposable server. */
export type CheckScope = 'thorough' | 'quick' | 'recent';

/** One check. It runs beside uploads, and judges what was uploaded before it began. */
export class Auditor {
  readonly #state: ShippingState;
  readonly #previous: Verdict | undefined;
  readonly #progress: Progress | undefined;
  /** Set unless a new chain is pending. */
  readonly #base: ShippingState['base'];
  #isComplete = true;

  constructor(
    private readonly primary: Primary,
    private readonly backlog: Backlog,
    private readonly origin: OriginWriter,
    private readonly archive: Archive,
    private readonly scope: CheckScope,
  ) {
    const { state, shipped } = backlog;
    this.#state = state;
    this.#previous = state.verdict;
    this.#progress = state.progress;
    this.#base = shipped < 0 ? undefined : state.base;
  }

  /** It marks in the state what the uploader has to repair. @throws a conflict if the log has another database's commits */
  async run(shard: number): Promise<Verdict> {
    const [{ archive }, previous, time] = [this, this.#previous, Date.now()];
    const { keyTag } = this.primary;
    const start = await archive.windowStart();
    const [own, ...others] = shard === ROOT_SHARD ? await this.#histories() : [];
    const timeline = own?.timeline(shard) ?? archive.timeline(shard);
    const log = this.#progress && (await this.#checkLog(timeline, start, this.#progress));
    const rivals = own === undefined ? [] : await this.#checkHistory(own, others);
    const isOwn = (position: Position): boolean =>
      position.shard === shard && isAtOrBefore(position, this.#progress ?? position);
    let lost = await this.#checkBackups(archive, await archive.backupNames(), (at) => (isOwn(at) ? timeline : undefined));
    let needsPreviousKey = false;
    const withBackups = async (other: History) => [other, await other.archive.backupNames()] as const;
    const earlier = others.filter(({ isErasing }) => !isErasing);
    for (const [other, names] of await mapConcurrently(earlier, withBackups, archive.bucket.concurrentReads)) {
      lost += await this.#checkBackups(other.archive, names, (position) => other.timeline(position.shard));
      needsPreviousKey ||= await this.#needsPreviousKey(other, names.length > 0);
    }
    const losses = log?.losses ?? [];
    const isKnown = (gap: Gap) => previous?.losses.some(({ from, to }) => from <= gap.from && gap.to <= to);
    const isWorse = !losses.every(isKnown) || lost > (previous?.lostBackups ?? 0);
    if (isWorse) console.error(`snowglobe: the bucket has lost archived values of the database "${archive.id.source}"`);
    const kept = this.#isComplete ? undefined : previous;
    return {
      ...{ from: log?.from, losses, rivals, keyTag },
      time: kept?.time ?? time,
      lostBackups: Math.max(lost, kept?.lostBackups ?? 0),
      needsPreviousKey: needsPreviousKey || kept?.needsPreviousKey === true,
      reportedAt: isWorse ? undefined : previous?.reportedAt,
    };
  }

  /** Whether to leave a large part to the daily check. */
  #skips(isLarge: boolean): boolean {
    const skips = isLarge && this.scope !== 'thorough';
    if (skips) this.#isComplete = false;
    return skips;
  }

  /** Its own comes first. */
  async #histories(): Promise<History[]> {
    const { bucket, id, keys } = this.archive;
    const others = (await listArchives(bucket, id.source)).filter(({ incarnation }) => incarnation !== id.incarnation);
    const read = async (ids: typeof others): Promise<History[]> => {
      const all = await readHistories(bucket, [...ids, id], { keys, shardsMax: SHARDS_MAX });
      return [all.pop()!, ...all];
    };
    const count = this.scope === 'recent' ? RECENT_MAX : QUICK_MAX;
    if (!this.#skips(others.length > count && !this.#previous?.rivals.length)) return read(others);
    const recent = await read(others.slice(-count));
    const own = recent[0]!;
    return own.ending === undefined && (await rivalsOf(own, recent)).length === 0 ? recent : read(others);
  }

  async #checkHistory(own: History, others: readonly History[]): Promise<string[]> {
    const { origin, isNew } = this.#state;
    if (this.#progress !== undefined) await this.origin.record(this.archive, own.notes);
    // Its own origin counts even before the bucket has the commits, or if the bucket has lost it.
    const isLegacy = origin === undefined ? !isNew : origin.kind === 'legacy';
    const isEnded = async (other: History): Promise<boolean> => {
      if (origin === undefined || (own.isComplete && own.origin !== undefined)) return false;
      if (other.isUnchanged && origin.covers?.includes(other.incarnation)) return true;
      const named = origin.predecessors.findLast(({ incarnation }) => incarnation === other.incarnation);
      return named !== undefined && !hasGrown(await other.extent(SHARDS_MAX), named.extent);
    };
    const candidates = liveBeside({ isLegacy }, others);
    const hasEnded = await mapConcurrently(candidates, isEnded);
    const live = candidates.filter((_, at) => !hasEnded[at]);
    const all = [own, ...others];
    const rivals = await rivalsOf(own, all, live);
    await recordOverlap([own, ...rivals], all);
    const isAlone = live.every((other) => !rivals.includes(other) && isBehind(other, own));
    // This database exists, so only a copy was destroyed. But it must not undo the choice of another history.
    if (own.ending?.kind === 'destroyed' || (isAlone && (own.ending !== undefined || isHidden(own, others)))) await revive(own);
    else if (own.ending?.kind === 'continued' && this.primary.date > own.ending.time + HANDOVER_MS)
      await preserve(own, own.ending.time);
    const names = rivals.slice(-QUICK_MAX).map(({ incarnation }) => incarnation);
    if (names.some((name) => !this.#previous?.rivals.includes(name)) && !this.primary.isRestoring) {
      const subject = `the archive of "${own.archive.id.source}" has another history with items (${names.join(', ')})`;
      console.error(
        `snowglobe: ${subject}, so the database was lost or runs twice. See docs/reference/archive.md#two-histories`,
      );
    }
    return names;
  }

  async #checkLog(timeline: Timeline, start: Cut | undefined, progress: Progress) {
    const [{ bucket, id }, state] = [timeline, this.#state];
    const floor = floorOf(start, id.shard);
    const last = await timeline.lastReadable(progress.log, await timeline.lastLog());
    // An upload compares any other later commits with the journal.
    if (floor > state.progress!.log || (last !== undefined && last.group > this.backlog.stored))
      throw archiveConflict(logKey(id, last?.log ?? floor));
    const header = (await timeline.end(progress.log).catch(ignoreDamage))?.header;
    if (isForeign(state, progress.log, header)) throw archiveConflict(logKey(id, progress.log));
    if (header !== undefined) {
      state.window ??= { to: latestTime(header), gaps: header.gaps };
      if (progress === state.progress) inheritPeriod(state, header.days);
      for (const key of markerKeys(id)) if (!(await bucket.get(key))) await bucket.create(key, await encodeValue(key, {}));
    }
    const wrapped = this.primary.database.encryption?.wrappedKey;
    if (wrapped !== undefined && !(await hasKey(bucket, id, wrapped))) state.key = undefined;
    const heads = await timeline.staleHeads();
    if (heads.length >= HEADS_MAX) await bucket.remove(heads).catch(() => {});
    const isLarge = progress.log - floor > PAGE_LOGS || (await timeline.bases()).length > QUICK_MAX;
    if (this.#skips(isLarge) && (await succeeds(timeline.check(progress)))) return this.#previous;
    const { from, losses } = await surveyLog(timeline, start, progress, this.#previous?.from);
    if (losses.some(({ to }) => to === OPEN) && this.#base !== undefined && this.#base === state.base) state.isLost = true;
    return { from: Math.max(from, start === undefined ? await this.#foundedAt(timeline) : 0), losses };
  }

  /** A database that had split before its first upload is restorable only from that of its last shard. */
  async #foundedAt(timeline: Timeline): Promise<number> {
    const first = timeline.id.shard === ROOT_SHARD ? await timeline.end(0).catch(ignoreDamage) : undefined;
    if (!first?.header.needs.length) return 0;
    return (await this.archive.window().catch(ignoreDamage))?.earliest ?? this.primary.date;
  }

  async #checkBackups(
    archive: Archive,
    names: readonly string[],
    timelineOf: Parameters<typeof lostBackups>[2],
  ): Promise<number> {
    const lost = this.#skips(names.length > QUICK_MAX)
      ? []
      : await lostBackups(archive, names, timelineOf, archive !== this.archive);
    if (lost.length === 0) return 0;
    for (const name of lost) await archive.markLost(name, this.primary.date);
    // Retention may have deleted them meanwhile, which is no loss.
    const isErasing = (await archive.destruction().catch(ignoreDamage))?.time === ERASING;
    const left = isErasing ? [] : await archive.backupNames();
    const deleted = lost.filter((name) => !left.includes(name));
    await archive.bucket.remove(deleted.map((name) => lostKey(archive.id, name))).catch(() => {});
    return lost.length - deleted.length;
  }

  /** Only the current incarnation follows a rotation. Without backups, a key that was dropped counts as given up. */
  async #needsPreviousKey({ archive, ending }: History, hasBackups: boolean): Promise<boolean> {
    const { bucket, id, keys } = archive;
    const isLocked = (tried: typeof keys): Promise<boolean> =>
      new Archive(bucket, id, tried)
        .dataKey(ROOT_SHARD)()
        .then(
          () => false,
          (error) => (error instanceof StorageError && error.reason === 'key') || Boolean(ignoreDamage(error)),
        );
    const isNeeded = hasBackups && ending?.kind !== 'destroyed';
    return (isNeeded || keys.length > 1) && (await isLocked(keys.slice(0, 1))) && (isNeeded || !(await isLocked(keys)));
  }
}

/** Whether a default restore would prefer a later incarnation that was destroyed, because nothing shows that this one has outlived it. */
const isHidden = ({ incarnation, notes }: History, others: readonly History[]): boolean =>
  notes.lastNumber('live') < 0 &&
  others.some((other) => other.incarnation > incarnation && other.hasItems && other.ending?.kind === 'destroyed');

/** Shows a conflict to `snowglobe archive list`, and keeps the other writer from shortening or expiring the history that both share. */
export async function recordDivergence({ bucket, id }: Archive, days: number, now: number): Promise<void> {
  const all = await historiesOf(bucket, id.source, { shardsMax: SHARDS_MAX });
  const history = all.find(({ incarnation }) => incarnation === id.incarnation);
  if (history === undefined) return;
  if (history.ending?.kind === 'destroyed' && !history.isErasing) await revive(history);
  const { days: known = 0, copies = 0 } = (await history.notes.read('diverged'))?.header ?? {};
  await history.notes.add('diverged', {
    extent: await history.extent(SHARDS_MAX),
    days: Math.max(days, known),
    copies: copies + 1,
  });
  if ((history.last?.header.days ?? days) < days) await history.archive.reopenWindow(now - days * DAY_MS);
}
