// The incarnations under one ID, and which of them are live. Checks, restores and retention all decide by this.

import type { MasterKey } from '../storage/encryption/wrapped-key.js';
import { Archive } from './archive.js';
import { type ArchiveBucket, mapConcurrently } from './bucket.js';
import { ignoreDamage } from './errors.js';
import { isRestoringAt } from './headers.js';
import { createdAt, DATABASES, databasesPrefix, indexPrefix, isIncarnation, unescaped } from './layout.js';
import { type Ending, type Extent, hasGrown, type Origin, type Predecessor } from './lineage.js';
import { Notes } from './notes.js';
import { succeeds } from './survey.js';
import type { Point, Timeline } from './timeline.js';
import { type ArchiveId, ROOT_SHARD } from './types.js';

/** The time of destruction of an incarnation that is being erased. */
export const ERASING = 0;
/** A sample that bounds the calls for a spread database. */
export const SHARDS_MAX = 8;
const PRECEDENCE: readonly Ending['kind'][] = ['replaced', 'continued', 'destroyed'];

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

/** One incarnation, as it was read. */
export class History {
  /** Undefined if it is live. */
  ending: Ending | undefined;
  /** The incarnations that directly descend from it. */
  readonly heirs = new Set<History>();
  /** The heirs after whose start it has uploaded or was chosen. Their deletion does not expire it. */
  readonly outlivedHeirs = new Set<History>();
  /** Whether a descendant was destroyed, and has been erased since. */
  hadDeletedHeir = false;
  readonly #timelines = new Map<number, Timeline>();
  #shards: number[] | undefined;
  #isIntact: Promise<boolean> | undefined;

  private constructor(
    readonly archive: Archive,
    readonly notes: Notes,
    readonly origin: Origin | undefined,
    root: Timeline,
    /** The end of the root's readable log. */
    readonly last: Point | undefined,
    /** It exceeds that of `last` if the end of the log is lost. */
    private readonly lastLog: number,
  ) {
    this.#timelines.set(ROOT_SHARD, root);
  }

  static async read(archive: Archive): Promise<History> {
    const root = archive.timeline(ROOT_SHARD);
    // An origin is uploaded before the commits that it describes, so it is read after them.
    const lastLog = await root.lastLog();
    const last = await root.lastReadable(0, lastLog);
    const notes = await Notes.list(archive.bucket, archive.id);
    return new History(archive, notes, (await notes.read('origin'))?.header, root, last, lastLog);
  }

  get incarnation(): string {
    return this.archive.id.incarnation;
  }

  get isLegacy(): boolean {
    return (this.origin?.kind ?? 'legacy') === 'legacy';
  }

  get isDestroyed(): boolean {
    return this.ending?.kind === 'destroyed';
  }

  get isErasing(): boolean {
    return this.isDestroyed && this.ending!.time === ERASING;
  }

  /** Whether it is an ancestor of a deleted database and of no live one. Only an operator knows whether it is still needed. */
  get isLeftover(): boolean {
    const line = [...this.descendants];
    const hasDeletion = line.some(({ isDestroyed, hadDeletedHeir }) => isDestroyed || hadDeletedHeir);
    return !this.isDestroyed && hasDeletion && line.every(({ ending }) => ending !== undefined);
  }

  get uploadedAt(): number {
    return this.last?.header.uploadedAt ?? 0;
  }

  /** Whether it has ever had items, outside an unfinished restore. One that is unreadable, or has lost the end of its log, may have. */
  get hasItems(): boolean {
    const { last } = this;
    if (last === undefined || last.log < this.lastLog) return true;
    return !this.#isRestoring && (last.header.rowsFrom !== undefined || last.header.needs.length > 0);
  }

  /** Whether the bucket has the state with which it took the place of its predecessors. */
  get isComplete(): boolean {
    return this.hasItems || (!this.#isRestoring && this.last!.group >= (this.origin?.group ?? 0));
  }

  get #isRestoring(): boolean {
    return this.last !== undefined && isRestoringAt(this.last.header, this.last.group);
  }

  /** Whether it has only the items and the schema that it was restored with. One that was chosen or has diverged does not count. */
  get isUnchanged(): boolean {
    const { last, notes, origin } = this;
    if (origin?.start === undefined || last?.log !== this.lastLog || !this.isComplete) return false;
    return last.header.isUnchanged === true && notes.lastNumber('live') < 0 && notes.lastNumber('diverged') < 0;
  }

  covers({ incarnation }: History): boolean {
    return this.origin?.covers?.includes(incarnation) === true;
  }

  /** Whether the bucket had all values of its latest state at the first call. */
  isIntact(): Promise<boolean> {
    this.#isIntact ??= hasLatestState(this.archive);
    return this.#isIntact;
  }

  /** It includes itself. */
  get descendants(): Set<History> {
    const all = new Set<History>([this]);
    for (const { heirs } of all) for (const heir of heirs) all.add(heir);
    return all;
  }

  timeline(shard: number): Timeline {
    if (!this.#timelines.has(shard)) this.#timelines.set(shard, this.archive.timeline(shard));
    return this.#timelines.get(shard)!;
  }

  async shards(): Promise<number[]> {
    this.#shards ??= await this.archive.shards();
    return this.#shards;
  }

  async extent(shardsMax?: number): Promise<Extent> {
    const shards = (await this.shards()).slice(0, shardsMax);
    const ends = await mapConcurrently(shards, async (shard) => [shard, await this.timeline(shard).lastLog()] as const);
    return { ...Object.fromEntries(ends), live: this.notes.lastNumber('live') };
  }
}

export async function hasLatestState(archive: Archive): Promise<boolean> {
  const cut = (await archive.choose().catch(ignoreDamage))?.cut;
  return cut !== undefined && succeeds(archive.checkWithKeys(cut));
}

interface ReadOptions {
  readonly keys?: readonly MasterKey[] | undefined;
  /** Looks for later uploads in only so many shards. That suffices for an alarm, but not for a deletion. */
  readonly shardsMax?: number;
}

export const historiesOf = async (bucket: ArchiveBucket, source: string, options?: ReadOptions): Promise<History[]> =>
  readHistories(bucket, await listArchives(bucket, source), options);

/** Reads incarnations of one source, and determines their endings. */
export async function readHistories(
  bucket: ArchiveBucket,
  ids: readonly ArchiveId[],
  { keys, shardsMax }: ReadOptions = {},
): Promise<History[]> {
  const all = await mapConcurrently(ids, (id) => History.read(new Archive(bucket, id, keys)), bucket.concurrentReads);
  const claims = new Map(all.map((history) => [history.incarnation, { history, endings: [] as Ending[] }]));
  for (const successor of all.filter(({ isComplete }) => isComplete)) {
    for (const { incarnation, kind, extent, isAncestor } of successor.origin?.predecessors ?? []) {
      claims.get(incarnation)?.endings.push({ kind, extent, time: successor.origin!.time });
      if (isAncestor) claims.get(incarnation)?.history.heirs.add(successor);
    }
  }
  const decide = async ({ history, endings }: { history: History; endings: Ending[] }): Promise<void> => {
    const noted = (await history.notes.read('end'))?.header;
    for (const heir of noted?.heirs ?? []) if (claims.has(heir)) history.heirs.add(claims.get(heir)!.history);
    // A noted destruction was inherited, so the heirs that it has now decide again. Release 0.3.0 also noted that of a directory.
    const isVoid = noted?.kind === 'destroyed' && (history.heirs.size > 0 || !noted.withAncestors);
    const own: Ending | undefined = isVoid ? { kind: 'replaced', time: noted.time, extent: noted.extent } : noted;
    const claimed = [...endings, own, await destructionOf(history, shardsMax)].filter((ending) => ending !== undefined);
    const extent = claimed.length === 0 ? {} : await history.extent(shardsMax);
    const valid = claimed.filter((ending) => !hasGrown(extent, ending.extent));
    for (const heir of history.heirs) {
      const named = heir.origin?.predecessors.filter(({ incarnation }) => incarnation === history.incarnation) ?? [];
      if (named.length > 0 && named.every((one) => hasGrown(extent, one.extent))) history.outlivedHeirs.add(heir);
    }
    history.ending = valid.sort((a, b) => PRECEDENCE.indexOf(b.kind) - PRECEDENCE.indexOf(a.kind) || a.time - b.time)[0];
    history.hadDeletedHeir = own !== undefined && valid.includes(own) && (isVoid || noted?.hadDeletedHeir === true);
  };
  await mapConcurrently([...claims.values()], decide, bucket.concurrentReads);
  for (const history of all.toReversed()) history.ending = endingByHeirs(history);
  return all;
}

/** The effect of an ending, given the state of its descendants. It is derived, so a descendant that resumes cancels it too. */
function endingByHeirs(history: History): Ending | undefined {
  const { ending, incarnation } = history;
  if (ending === undefined || history.isDestroyed) return ending;
  const heirs = [...history.heirs];
  // A deleted directory may have been a rehearsal beside an idle or stopped database, so only an object takes its ancestors along.
  const expiresIt = (heir: History): boolean => heir.ending?.withAncestors === true && !history.outlivedHeirs.has(heir);
  if (heirs.some(expiresIt) && heirs.every((heir) => heir.isDestroyed && !heir.isErasing)) {
    const time = Math.max(ending.time, ...heirs.map((heir) => heir.ending!.time));
    return { kind: 'destroyed', time, extent: ending.extent, withAncestors: true };
  }
  if (ending.kind !== 'continued') return ending;
  // An explicit restore may have gone back in time, so it does not stand in for a deleted continuation.
  const remaining = heirs.filter((heir) => !heir.isDestroyed || [...heir.descendants].some(({ isDestroyed }) => !isDestroyed));
  const replaces = ({ origin }: History): boolean =>
    origin?.predecessors.some((other) => other.incarnation === incarnation && other.kind === 'replaced') === true;
  return remaining.length > 0 && remaining.every(replaces) ? { ...ending, kind: 'replaced' } : ending;
}

async function destructionOf(history: History, shardsMax: number | undefined): Promise<Ending | undefined> {
  const { time, extent, withAncestors } = (await history.archive.destruction().catch(ignoreDamage)) ?? {};
  if (time === undefined) return undefined;
  if (extent !== undefined) {
    // A fork is the same database, so only a copy was deleted.
    if ([...history.heirs].some(({ origin }) => origin?.kind === 'forked')) return { kind: 'replaced', time, extent };
    // The marker of release 0.3.0 does not tell an object from a directory, but only an object has a name or several shards.
    const isObject = withAncestors || history.notes.lastNumber('name') >= 0 || (await history.shards()).length > 1;
    return { kind: 'destroyed', time, extent, ...(isObject && { withAncestors: true }) };
  }
  // The marker of an earlier release has only its time.
  if (time !== ERASING && (history.uploadedAt > time || history.notes.lastNumber('live') >= 0)) return undefined;
  return { kind: 'destroyed', time, extent: await history.extent(shardsMax) };
}

/** Without origins, an incarnation counts as an ancestor if its uploads had ended before the other began. */
export const isLegacyAncestor = (history: History, heir: string): boolean =>
  history.isLegacy && history.uploadedAt <= createdAt(heir);

export const asPredecessor = ({ incarnation }: History, isAncestor: boolean): Predecessor => ({
  incarnation,
  kind: 'replaced',
  isAncestor,
});

/** Cancels the endings of an incarnation. */
export async function revive({ archive, notes, ending, isErasing }: History): Promise<void> {
  await notes.add('live', {});
  // Earlier releases know only the marker. A protected bucket keeps it, which matters only for an erasure.
  if (ending?.kind === 'destroyed') await archive.unmarkDestroyed().catch((error) => isErasing && Promise.reject(error));
}

/** Cancels only its expiry. It stays ended, so its successor gets no alarm. */
export async function preserve(history: History, time: number): Promise<void> {
  const extent = { ...(await history.extent()), live: history.notes.lastNumber('live') + 1 };
  await recordEnding(history, { kind: 'replaced', time, extent }, history.heirs);
  await revive(history);
}

/** Stores an ending in the incarnation itself. */
export const recordEnding = ({ notes, hadDeletedHeir }: History, ending: Ending, heirs: Iterable<History>): Promise<void> =>
  notes.add('end', {
    ...ending,
    heirs: [...heirs].map(({ incarnation }) => incarnation),
    ...(hadDeletedHeir && { hadDeletedHeir }),
  });

/** Makes one history the only live one, and returns those that it replaces. Nothing is deleted. */
export async function chooseHistory(chosen: History, all: readonly History[], time: number): Promise<History[]> {
  const others = all.filter((other) => other !== chosen && other.ending === undefined);
  await revive(chosen);
  for (const other of others) await recordEnding(other, { kind: 'replaced', time, extent: await other.extent() }, other.heirs);
  return others;
}
