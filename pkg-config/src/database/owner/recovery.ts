// Opens what a storage has of a database: the newest checkpoint that can be read whole, and the journal behind it. Databases that a
// release before the journal has stored are snapshots; they are read here, and stored anew with their first change.

import { joined } from '../../base/bytes.js';
import { StorageError } from '../../base/storage-error.js';
import { requestBreather } from '../engine/breathers.js';
import type { Engine, ReplayJob } from '../engine/engine.js';
import { Loader } from '../engine/loader.js';
import type { StoredFormat } from '../engine/stored-format.js';
import type { Pauses } from '../options/host.js';
import { memoryPause } from '../options/memory-budget.js';
import type { ProgressHandler, Settings } from '../options/options.js';
import type { StorageAdapter } from '../storage/adapter.js';
import { isEncrypted } from '../storage/encryption/header.js';
import {
  type CloseMarker,
  cipherKey,
  closeMarker,
  deletedTerm,
  deletionKey,
  isKeyVersion,
  isTombstone,
  type JournalValue,
  journalPrefix,
  journalValue,
  keyVersionPrefix,
  latestOf,
  manifestKey,
  pageKey,
  partKey,
  rootFence,
  SHARED_FORMAT,
  termOf,
  termOfGeneration,
  termPrefix,
} from '../storage/keys.js';
import { getValue, getWhole, storedKeys } from '../storage/values.js';
import { completeDeletion } from './deletion.js';
import type { JournalTail } from './journal.js';
import { rejectLostRoot } from './lost-root.js';
import { Segments } from './segments.js';
import { type TornTail, tornTailOf } from './torn-tail.js';

const SNAPSHOT_FORMAT = 2;
const JOURNAL_FORMAT = 3;
export const SEGMENT_FORMAT = 10;
/** The offsets of a value's format version, and of the number of a journal value's first batch. */
const VERSION_AT = 8;
const FIRST_BATCH_AT = 16;
/** The journal values that are read concurrently. */
const CONCURRENT_VALUES = 16;
/** How often an opening starts over because another process has deleted values that it was reading. */
const ATTEMPTS_MAX = 5;

/** A checkpoint that is current, or was. */
export interface Checkpoint {
  readonly generation: number;
  /** The last group whose changes are in it. */
  readonly group: number;
  /** The keys of its pages, in formats 3 to 9. */
  readonly pages: ReadonlySet<string>;
  readonly root?: Uint8Array;
}

/** What was found in a storage. */
export interface Found {
  /** Undefined if the storage has no such database. */
  readonly engine: Engine | undefined;
  /** Undefined for a new database, for one without a checkpoint, and for a snapshot of version 2. */
  readonly checkpoint: Checkpoint | undefined;
  /**
   * True if there is a snapshot of version 2: the first change stores everything anew. It may be older than what was found, if the process was
   * killed meanwhile. An earlier release would open it without what was answered since.
   */
  readonly isSnapshot: boolean;
  /** The last group of the journal. */
  readonly group: number;
  /** The length of the journal behind the checkpoint. */
  readonly journalBytes: number;
  /** How many values that is. */
  readonly journalValues: number;
  /** Whether the last of them has a format before 10. */
  readonly hasLegacyJournal?: boolean;
  /** The torn tail that was discarded. */
  readonly tornTail?: TornTail | undefined;
  /** The latest term that was claimed. */
  readonly term: number;
  /** The latest term that has a journal value or a root. */
  readonly writtenTerm: number;
  /** The keys of the claims of later terms than that. */
  readonly pendingClaims: readonly string[];
  /** All keys of roots, of the journal and of tombstones: other ones are somebody else's. */
  readonly keys: ReadonlySet<string>;
  /** Whether a root fence has overridden a newer root. */
  readonly hasFencedRoot?: boolean;
  /** Set if nothing was recovered, because the previous owner's engine continues in its epoch. */
  readonly journalTail?: JournalTail;
  /** Why newer checkpoints cannot be read. */
  readonly refused: readonly StorageError[];
}

interface Reading {
  readonly onProgress: ProgressHandler | undefined;
  /** Whether a resident database opens although a segment is damaged. */
  readonly skipsDamage: boolean;
  readonly pauses: Pauses | undefined;
}

/** What is found where there is no database. */
export const NOTHING_STORED = {
  engine: undefined,
  checkpoint: undefined,
  isSnapshot: false,
  group: 0,
  journalBytes: 0,
  journalValues: 0,
  term: 0,
  writtenTerm: 0,
  pendingClaims: [],
  keys: new Set<string>(),
} as const;

/** The keys that tell what a database's newest state is. */
export async function stateKeys(format: StoredFormat, storage: StorageAdapter, database: string): Promise<string[]> {
  const roots = await storedKeys(storage, database, format.manifestPrefix(database));
  return [...roots, ...(await storedKeys(storage, database, journalPrefix(database)))];
}

/** Like {@link stateKeys}, after an interrupted deletion has been completed. */
async function settledKeys(format: StoredFormat, storage: StorageAdapter, database: string): Promise<string[]> {
  const keys = await stateKeys(format, storage, database);
  if (!keys.includes(deletionKey(database))) return keys;
  await completeDeletion(storage, database);
  return stateKeys(format, storage, database);
}

/** The state keys of a database without those that a deletion has voided, and the starting point of a new database if there are none. */
export async function survey(format: StoredFormat, storage: StorageAdapter, database: string) {
  const keys = await settledKeys(format, storage, database);
  const terms = storage.isExclusive === true ? [] : await storedKeys(storage, database, termPrefix(database));
  const tombstones = terms.filter(isTombstone);
  const deleted = deletedTerm(database, tombstones);
  const termOfKey = (key: string): number =>
    (closeMarker(key) ?? journalValue(database, key.replace(/\.\d+$/, '')))?.term ??
    termOfGeneration(format.generationOf(database, key) ?? 0);
  const liveKeys = keys.filter((key) => termOfKey(key) > deleted);
  return {
    liveKeys,
    terms,
    deletedTerm: deleted,
    sampleKeys: async () => liveKeys,
    empty: { ...NOTHING_STORED, term: Math.max(deleted, 0), keys: new Set([...keys, ...tombstones]) },
  };
}

/**
 * Opens the newest state that checks out, whole.
 *
 * `options` reads the clock, so it is called only after the keys are listed. Otherwise the writes that another process has made in between
 * would be later than that time, and the engine would conclude that the clock was set back.
 *
 * @throws StorageError `damaged` if something is stored and cannot be read: an empty database would hide the loss; `newer` if a later
 * release has written it; what the storage throws
 */
export async function recover(
  format: StoredFormat,
  storage: StorageAdapter,
  database: string,
  options: () => unknown,
  { onProgress, needsAllBlocks, host }: Pick<Settings, 'onProgress' | 'needsAllBlocks'> & Partial<Pick<Settings, 'host'>>,
): Promise<Found> {
  let keys = await settledKeys(format, storage, database);
  const read = (skipsDamage: boolean) =>
    recoverFrom(keys, format, storage, database, options, { onProgress, skipsDamage, pauses: host?.pauses });
  // An older checkpoint and the journal may have the data of a damaged segment. Only if none does is the damage accepted.
  const despite = (error: StorageError) =>
    needsAllBlocks !== true && 'segment' in Object(error.cause) ? read(true) : Promise.reject(error);
  for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt += 1) {
    try {
      return await read(false);
    } catch (error) {
      if (!isDamage(error)) throw error;
      if (storage.isExclusive === true) return despite(error);
      // Without a lock, the owner's checkpoints may have replaced what was listed.
      const listed = keys;
      keys = await settledKeys(format, storage, database);
      const roots = (all: readonly string[]) => all.filter((key) => !key.startsWith(journalPrefix(database))).join();
      if (roots(keys) === roots(listed)) return despite(error);
    }
  }
  throw new StorageError('busy', `another process is writing to the database "${database}" faster than this one can load it`);
}

async function recoverFrom(
  keys: readonly string[],
  format: StoredFormat,
  storage: StorageAdapter,
  database: string,
  options: () => unknown,
  reading: Reading,
): Promise<Found> {
  const terms = storage.isExclusive === true ? [] : await storedKeys(storage, database, termPrefix(database));
  const allRoots = keys.flatMap((key) => {
    const generation = format.generationOf(database, key);
    return generation === undefined ? [] : [{ generation, key, term: termOfGeneration(generation) }];
  });
  const allValues = keys.flatMap((key) => (key.startsWith(journalPrefix(database)) && journalValue(database, key)) || []);
  const [isSkipped, deleted] = [voidTerms(allValues), deletedTerm(database, terms)];
  const isVoid = (term: number): boolean => term <= deleted || isSkipped(term);
  const roots = allRoots.filter(({ term }) => !isVoid(term));
  const values = allValues.filter(({ term }) => !isVoid(term));
  const markers = keys.flatMap((key) => closeMarker(key) ?? []).filter(({ term }) => !isVoid(term));
  const reader = new Reader(format, storage, database, options, values, markers, new Set(keys), reading);
  const refused: StorageError[] = [];
  const writtenTerm = latestOf([...values, ...roots].map(({ term }) => term));
  const [fenceTerm = 0, base = 0] = rootFence(keys.filter(rootFence).sort().at(-1) ?? '') ?? [];
  const term = latestOf([
    writtenTerm,
    fenceTerm,
    ...markers.map(({ term }) => term),
    ...terms.map((key) => termOf(database, key)),
  ]);
  const pendingClaims = terms.filter((key) => !isTombstone(key) && termOf(database, key) > writtenTerm);
  const found = { term, writtenTerm, pendingClaims, keys: new Set([...keys, ...terms.filter(isTombstone)]), refused };
  // A late root may list segments that the owner of the fence has deleted. If the fence itself came late, its base may be gone.
  const readBase = () =>
    (base > 0 ? reader.read(base, manifestKey(format.manifestPrefix(database), base)) : reader.replay(undefined, 0)).then(
      (state) => state && { ...state, hasFencedRoot: true },
      (reason) => (isDamage(reason) ? undefined : Promise.reject(reason)),
    );
  for (const { generation, key, term } of roots.sort((a, b) => b.generation - a.generation)) {
    try {
      const state = (term < fenceTerm && generation > base && (await readBase())) || (await reader.read(generation, key));
      if (state === undefined) continue;
      const others = roots.filter((root) => root.key !== key);
      return { ...found, ...state, isSnapshot: state.isSnapshot || (await reader.hasSnapshot(others)) };
    } catch (reason) {
      // Whatever else has failed, the newest state may be whole, and an older one would hide what is in it.
      if (!isDamage(reason)) throw reason;
      refused.push(reason);
    }
  }
  const rejectUnlessNew = async (): Promise<void> => {
    if (refused.length > 0) throw unreadable(database, refused[0]!);
    // Nothing was written yet, but it is to be encrypted.
    const versions = deleted < 0 ? [] : await storedKeys(storage, database, keyVersionPrefix(database, deleted));
    const dataKey = versions.filter(isKeyVersion).at(-1) ?? cipherKey(database);
    rejectIfEncrypted(database, (await getValue(storage, dataKey)) ?? new Uint8Array(0));
    if (markers.length > 0 && values.length === 0)
      throw unreadable(database, new StorageError('damaged', 'its root or its journal is missing'));
    await rejectLostRoot(storage, database, terms);
  };
  if (roots.length === 0 && values.length === 0) {
    await rejectUnlessNew();
    return { ...NOTHING_STORED, ...found };
  }
  if (values.length === 0) throw unreadable(database, refused[0]!);
  // The journal may reach back to the beginning.
  const state = await reader.replay(undefined, 0).catch((reason) => {
    throw isDamage(reason) ? unreadable(database, refused[0] ?? reason) : reason;
  });
  try {
    // Torn values prove neither that the database is empty nor that it is unencrypted.
    if (state.group === 0) await rejectUnlessNew();
  } catch (error) {
    state.engine!.free();
    throw error;
  }
  return { ...found, ...state };
}

/** Returns whether a later owner has skipped a term: it did not see that term's values, so it has not built on them. */
function voidTerms(values: readonly JournalValue[]): (term: number) => boolean {
  const gaps = new Map<number, number>();
  const isVoid = (term: number): boolean => [...gaps].some(([owner, predecessor]) => predecessor < term && term < owner);
  for (const { term, predecessor } of [...values].reverse()) {
    if (predecessor !== undefined && !gaps.has(term) && !isVoid(term)) gaps.set(term, predecessor);
  }
  return isVoid;
}

/** Whether the owner of a marker has continued without this value. Its first batch says so too, but that one may be the damaged one. */
export const voids = (marker: CloseMarker, { term, first }: JournalValue): boolean =>
  term < marker.term && first >= marker.first;

export const isDamage = (error: unknown): error is StorageError => error instanceof StorageError && error.reason === 'damaged';

function unreadable(database: string, cause: StorageError): StorageError {
  return new StorageError('damaged', `the stored data of the database "${database}" cannot be read: ${cause.message}`, {
    cause,
  });
}

type State = Omit<Found, 'term' | 'writtenTerm' | 'pendingClaims' | 'keys' | 'refused'>;

type ReadValue = Pick<JournalValue, 'key' | 'first'> & { readonly value: Uint8Array };

/** Reads one of the states that a storage has. */
class Reader {
  private readonly breath: (bytes?: number) => Promise<void>;
  private readonly segments: Segments;

  constructor(
    private readonly format: StoredFormat,
    private readonly storage: StorageAdapter,
    private readonly database: string,
    private readonly options: () => unknown,
    private readonly values: readonly JournalValue[],
    private readonly markers: readonly CloseMarker[],
    private readonly keys: ReadonlySet<string>,
    private readonly reading: Reading,
  ) {
    this.breath = requestBreather(reading.pauses);
    this.segments = new Segments(storage, database);
  }

  /** The state of a root; undefined if it is void. @throws StorageError `damaged` if it is not whole, `newer` */
  async read(generation: number, key: string): Promise<State | undefined> {
    const root = await getValue(this.storage, key);
    if (root === undefined) throw new StorageError('damaged', 'the checkpoint root is missing');
    rejectIfEncrypted(this.database, root);
    this.rejectFlippedVersion(key, root, (repaired) => this.isRoot(repaired, generation));
    switch (this.format.formatVersion(root)) {
      case undefined:
        throw new StorageError('damaged', 'the stored data was not written by Snowglobe');
      case SNAPSHOT_FORMAT:
        return this.snapshot(generation, root);
      case JOURNAL_FORMAT:
        return this.replay(root, generation);
      case SEGMENT_FORMAT:
        return this.isVoid(root, generation) ? undefined : this.replay(root, generation);
      case SHARED_FORMAT:
        throw new StorageError(
          'failed',
          `the database "${this.database}" is shared between instances: open it with Snowglobe.open() and an adapter whose create() works`,
        );
      default:
        throw newerRelease(this.database, 'its storage format is unknown');
    }
  }

  /** No checksum covers a header. A version that is one bit from the current one is damage if the value is otherwise valid in that format. */
  private rejectFlippedVersion(key: string, value: Uint8Array, isValid: (repaired: Uint8Array) => boolean): void {
    const difference = (this.format.formatVersion(value.subarray(0, VERSION_AT + 2)) ?? SEGMENT_FORMAT) ^ SEGMENT_FORMAT;
    if (difference === 0 || (difference & (difference - 1)) !== 0) return;
    const repaired = Uint8Array.from(value);
    repaired.set([SEGMENT_FORMAT, 0], VERSION_AT);
    if (isValid(repaired)) throw new StorageError('damaged', `the header of the value "${key}" is damaged`);
  }

  private isRoot(value: Uint8Array, generation: number): boolean {
    try {
      this.checked(() => new this.format.ReplayJob(value, generation, this.options())).free();
      return true;
    } catch (error) {
      if (error instanceof StorageError) return false;
      throw error;
    }
  }

  /** Whether a fenced owner has stored this root: a later one has continued from a state without all of its changes. */
  private isVoid(root: Uint8Array, generation: number): boolean {
    const later = [...this.values, ...this.markers].filter(({ term }) => term > termOfGeneration(generation));
    if (later.length === 0) return false;
    const job = this.checked(() => new this.format.ReplayJob(root, generation, this.options()));
    const { group } = job;
    job.free();
    return later.some(({ first }) => first <= group);
  }

  /** Whether one of these roots is a manifest of version 2. */
  async hasSnapshot(roots: readonly { readonly key: string }[]): Promise<boolean> {
    for (const { key } of roots) {
      // Damage to a root that is not used must not reject the one that is.
      const root = await getValue(this.storage, key).catch((error) => {
        if (!isDamage(error)) throw error;
      });
      if (root !== undefined && this.format.formatVersion(root) === SNAPSHOT_FORMAT) return true;
    }
    return false;
  }

  private async snapshot(generation: number, manifest: Uint8Array): Promise<State> {
    const { database, format, options, storage } = this;
    if (this.values.length > 0) throw new StorageError('damaged', 'the checkpoint is older than the journal');
    const job = this.checked(() => new format.RecoveryJob(database, generation, manifest, options()));
    try {
      for (let index = 0; index < job.chunkCount; index += 1) {
        const chunk = await getValue(storage, job.chunkKey(index));
        if (chunk === undefined) throw new StorageError('damaged', `chunk ${index} of the stored data is missing`);
        this.checked(() => job.feed(chunk));
      }
    } catch (error) {
      job.free();
      throw error;
    }
    const engine = this.checked(() => job.finish());
    return { engine, checkpoint: undefined, isSnapshot: true, group: 0, journalBytes: 0, journalValues: 0 };
  }

  /** The state of a checkpoint with the journal behind it; without a root, that of the journal alone. */
  async replay(root: Uint8Array | undefined, generation: number): Promise<State> {
    const job = this.checked(() => new this.format.ReplayJob(root, generation, this.options()));
    let checkpoint: Checkpoint | undefined;
    let journal: { readonly journalBytes: number; readonly journalValues: number; readonly last: ReadValue | undefined };
    let group: number;
    try {
      while (!job.reserve()) await memoryPause(this.reading.pauses);
      checkpoint = root && { ...(await this.checkpoint(job, generation)), root };
      journal = await this.journal(job, termOfGeneration(generation));
      group = await this.replayBefore(job, Number.POSITIVE_INFINITY);
      if (this.markers.some((marker) => marker.last > group))
        throw new StorageError('damaged', `the end of the journal is damaged or missing, from batch ${group + 1} on`);
      await this.preload(job);
    } catch (error) {
      job.free();
      throw error;
    }
    const engine = this.checked(() => job.finish());
    const { last, ...sizes } = journal;
    const tornTail = last && tornTailOf(last.key, last.value, last.first, group);
    return { engine, checkpoint, isSnapshot: false, group, ...sizes, tornTail };
  }

  private async checkpoint(job: ReplayJob, generation: number): Promise<Checkpoint> {
    const place = job.cataloguePlace;
    const [, , , bytes] = place;
    if (bytes === undefined) return this.pages(job, generation);
    const catalogue = await this.segments.read(Float64Array.of(...place, 0, bytes));
    this.checked(() => job.catalogue(catalogue));
    return { generation, group: job.group, pages: new Set() };
  }

  /** Loads all segments, if the database is resident. */
  private async preload(job: ReplayJob): Promise<void> {
    const loader = new Loader(job, this.segments, this.reading.pauses);
    const catalogueBytes = job.cataloguePlace[3] ?? 0;
    let total = 0;
    const isDone = (): true | undefined => {
      loader.throwIfUnavailable();
      const left = job.preload(this.reading.skipsDamage);
      total = Math.max(total, catalogueBytes + left);
      if (total > 0) this.reading.onProgress?.({ done: total - left, total });
      return left === 0 || undefined;
    };
    await loader.until(isDone, false);
  }

  private async pages(job: ReplayJob, generation: number): Promise<Checkpoint> {
    const pages = new Set<string>();
    let bytes = 0;
    const read = async ([term, number, length]: readonly [number, number, number]): Promise<Uint8Array> => {
      const key = pageKey(this.database, term, number);
      const page = await getWhole(this.storage, key, length);
      if (page === undefined) throw new StorageError('damaged', `page ${number} of term ${term} is missing`);
      pages.add(key);
      bytes += length;
      return page;
    };
    const { group } = job;
    const catalogue = await read(triples(job.cataloguePlace)[0]!);
    const rest = triples(this.checked(() => job.catalogue(catalogue)));
    const total = rest.reduce((sum, [, , length]) => sum + length, bytes);
    let done = bytes;
    // The next page comes while one is taken in.
    let next = rest[0] && read(rest[0]);
    for (let at = 0; next !== undefined; at += 1) {
      const page = await next;
      const following = rest[at + 1];
      next = following && read(following);
      next?.catch(() => {});
      this.checked(() => job.page(page));
      done += page.length;
      this.reading.onProgress?.({ done, total });
      await this.breath();
    }
    return { generation, group, pages };
  }

  private async journal(job: ReplayJob, rootTerm: number) {
    let hasLegacyJournal = false;
    let journalBytes = 0;
    let journalValues = 0;
    let last: ReadValue | undefined;
    // A checkpoint begins where a journal value ends.
    const values = this.values.filter(
      (value) => value.first > job.group && !this.markers.some((marker) => voids(marker, value)),
    );
    // The lowest first batch from each value on. A later owner's may precede that of an earlier one.
    const unread = values.map(({ first }) => first);
    for (let at = unread.length - 2; at >= 0; at -= 1) unread[at] = Math.min(unread[at]!, unread[at + 1]!);
    for (let start = 0; start < values.length; start += CONCURRENT_VALUES) {
      const window = values.slice(start, start + CONCURRENT_VALUES);
      // All reads end before a failure closes the storage.
      const reads = await Promise.allSettled(window.map(({ key }) => this.journalValue(key)));
      for (const [at, read] of reads.entries()) {
        const { key, term, first } = window[at]!;
        if (read.status === 'rejected') {
          // The root has all that earlier owners acknowledged. An encryption may have left a torn value of theirs, in plaintext.
          if (isDamage(read.reason) && term < rootTerm) continue;
          throw read.reason;
        }
        rejectIfEncrypted(this.database, read.value);
        this.rejectFlippedVersion(key, read.value, (repaired) => startsWithBatch(repaired, first));
        journalBytes += read.value.length;
        journalValues += 1;
        last = { key, first, value: read.value };
        // A torn value may have no version.
        if (read.value[VERSION_AT]) hasLegacyJournal = read.value[VERSION_AT] < SEGMENT_FORMAT;
        this.checked(() => job.journal(term, first, read.value));
        await this.breath(read.value.length);
        if (start + at + 1 < values.length) await this.replayBefore(job, unread[start + at + 1]!);
      }
    }
    return { journalBytes, journalValues, hasLegacyJournal, last };
  }

  /** Replays the batches that the job has and that precede `unread`. Returns the number of the last one. */
  private async replayBefore(job: ReplayJob, unread: number): Promise<number> {
    for (;;) {
      const last = this.checked(() => job.replay(unread));
      if (last !== undefined) return last;
      await this.breath();
    }
  }

  private async journalValue(key: string): Promise<Uint8Array> {
    const parts: Uint8Array[] = [];
    for (let name = key; this.keys.has(name); name = partKey(key, parts.length)) {
      const part = await getValue(this.storage, name);
      if (part === undefined) break;
      parts.push(part);
    }
    return joined(parts);
  }

  private checked<Result>(read: () => Result): Result {
    return checked(this.database, read);
  }
}

export const startsWithBatch = ({ buffer, byteOffset, length }: Uint8Array, number: number): boolean =>
  length >= FIRST_BATCH_AT + 8 && Number(new DataView(buffer, byteOffset).getBigUint64(FIRST_BATCH_AT, true)) === number;

/** Has the engine read stored bytes. @throws StorageError if it rejects them */
export function checked<Result>(database: string, read: () => Result): Result {
  try {
    return read();
  } catch (cause) {
    const { name, message, isNewer } = cause as Error & { isNewer?: boolean };
    if (name !== 'SnapshotError') throw cause;
    throw isNewer === true ? newerRelease(database, message, cause) : new StorageError('damaged', message, { cause });
  }
}

/** With the key, values are decrypted before they get here. */
export function rejectIfEncrypted(database: string, value: Uint8Array): void {
  if (isEncrypted(value))
    throw new StorageError('key', `the database "${database}" is encrypted: open it with its encryptionKey`);
}

export function newerRelease(database: string, why: string, cause?: unknown): StorageError {
  return new StorageError(
    'newer',
    `the database "${database}" was written by a newer release of Snowglobe: ${why}. Nothing was changed. Open it with that release`,
    { cause },
  );
}

/** No data is lost, but the operator should know that the storage has a fault. */
export function warnOfFallback(name: string, { message }: StorageError): void {
  console.warn(
    `snowglobe: the latest checkpoint of the database "${name}" cannot be read (${message}); opened the previous one instead`,
  );
}

/** Term, number and length of each page. */
function triples(figures: Float64Array): [number, number, number][] {
  return Array.from(
    { length: figures.length / 3 },
    (_, at) => [...figures.subarray(3 * at, 3 * at + 3)] as [number, number, number],
  );
}
