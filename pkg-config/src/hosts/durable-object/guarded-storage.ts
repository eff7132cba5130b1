// A Durable Object's storage as one loaded database sees it. The application can remove stored data behind the database's back, by
// `deleteAll()` or by a transaction that is rolled back. A write after that gap would make the database unreadable.
//
// Both remove the latest writes first. So it is enough to check, before each request and each write, that the latest write is still there.

import { StorageError } from '../../base/storage-error.js';
import type { Settings } from '../../database/options/options.js';
import { release } from '../../database/owner/sharing.js';
import { setTraits } from '../../database/owner/storage-traits.js';
import type { StorageAdapter, StorageOperation } from '../../database/storage/adapter.js';
import { type DirectStorage, readInto } from '../../database/storage/direct-read.js';
import { GrowingValue } from '../../database/storage/growing-value.js';
import { allSegmentsPrefix, archiveKey, cipherKey, journalPrefix } from '../../database/storage/keys.js';
import { ReadDeadline } from '../../database/storage/read-deadline.js';
import { type DirectAppends, directAppends } from '../../database/storage/values.js';
import { WriteDeadline } from '../../database/storage/write-deadline.js';
import {
  canPutNow,
  chooseLayout,
  type DurableObjectStorage,
  hasImmediateReads,
  hostStorageOf,
  listWithValues,
  peek,
  peekRange,
  putNow,
  type Removals,
  watchedRemovals,
} from './durable-object.js';
import { Fingerprint } from './fingerprint.js';
import type { Continued } from './kept-engine.js';
import type { Lease } from './lease.js';
import { type ObjectPauses, pausesOf } from './pauses.js';
import { registry } from './registry.js';

/** A value that must still be stored. It may have grown since, so it is identified by the bytes before an offset. */
interface Witness {
  readonly key: string;
  readonly offset: number;
  readonly bytes: Uint8Array;
}

const WITNESS_BYTES = 64;
const ID_BYTES = 16;
/** The bytes that a long load reads and writes in one slice. */
const SLICE_BYTES = 32 * 2 ** 20;
const NOTHING = new Uint8Array(0);

const witnessOf = (key: string, value: Uint8Array): Witness => ({
  key,
  offset: Math.max(value.length - WITNESS_BYTES, 0),
  bytes: value.slice(-WITNESS_BYTES),
});

const matches = ({ offset, bytes }: Witness, value: Uint8Array | undefined): boolean =>
  value !== undefined && bytes.every((byte, at) => value[offset + at] === byte);

export class GuardedStorage implements StorageAdapter, DirectStorage {
  readonly maxValueBytes: number;
  readonly maxAppendedBytes: number;
  readonly isExclusive = true;
  readonly hasBilledReads = true;
  readonly writes: WriteDeadline;
  /** While it is set, listings of the journal start after this key. */
  journalAfter: string | undefined;
  readonly fingerprint: Fingerprint;
  /** Set if the load has taken the engine of an earlier instance. */
  continued: Continued | undefined;
  /** Closing ends the reads of data. The checks of {@link isIntact} outlive the engine. */
  readonly #reads: ReadDeadline;
  readonly #checks: ReadDeadline;
  private readonly database: string;
  readonly #growing = new GrowingValue();
  /** Holds random bytes, by which the registry recognises the engine of an earlier instance of the same object. */
  readonly #idKey: string;
  /** Concurrent first writes share it. */
  #storingId: Promise<void> | undefined;
  /** The latest write. Before the first one, the newest values that were found. */
  #witnesses: readonly Witness[] = [];
  /** The journal values that were listed during the load, the oldest first. */
  readonly #listed = new Map<string, Uint8Array>();
  readonly #removals: Removals | undefined;
  readonly #pauses: ObjectPauses;
  /** The {@link #epoch} in which the storage was last found intact. */
  #intactEpoch = Number.NaN;
  readonly #endSlice: () => Promise<void>;
  /** Set during {@link inSlices}. */
  #slice: { bytes: number; ended?: Promise<void> } | undefined;
  #hasWritten = false;
  #hasGap = false;
  #isClosed = false;

  constructor(
    private readonly storage: DurableObjectStorage,
    settings: Settings,
    private readonly lease: Lease,
    /** Called on each use after the lease was revoked. Returns the error. */
    private readonly revoked: () => Error,
  ) {
    this.maxValueBytes = storage.maxValueBytes;
    this.maxAppendedBytes = storage.maxAppendedBytes;
    this.database = settings.name;
    this.fingerprint = new Fingerprint(settings.name);
    this.#reads = new ReadDeadline(settings);
    this.#checks = new ReadDeadline(settings);
    this.#reads.isImmediate = this.#checks.isImmediate = () => hasImmediateReads(storage);
    this.writes = new WriteDeadline(settings, hostStorageOf(storage));
    this.#idKey = `${settings.name}/object-id`;
    this.#removals = watchedRemovals.get(hostStorageOf(storage));
    this.#pauses = pausesOf(hostStorageOf(storage));
    this.#endSlice = settings.host.endSlice ?? (() => this.sync());
    setTraits(this, { writes: this.writes, load: this, archive: 'object', inSlices: (rewrite) => this.inSlices(rewrite) });
  }

  /** Gives the lease the stored id, if there is one. */
  async readId(): Promise<void> {
    this.lease.objectId = (await this.get(this.#idKey))?.join();
  }

  /** Lets the journal append to the value that the earlier instance has left open. */
  async continueWith(continued: Continued): Promise<void> {
    this.continued = continued;
    const key = continued.journalTail?.value?.key;
    if (key !== undefined) this.#growing.begin(key, [(await this.get(key)) ?? NOTHING]);
  }

  /** Nothing is removed while it stays the same. NaN, which equals nothing, if that is not known. */
  get #epoch(): number {
    return this.#removals?.running === 0 ? this.#removals.ended : Number.NaN;
  }

  /** True if {@link isIntact} can be confirmed synchronously, as in objects with SQLite. */
  isIntactNow(): boolean {
    if (this.#hasGap) return false;
    if (this.#epoch === this.#intactEpoch) return true;
    if (!this.#witnesses.every((witness) => matches(witness, peek(this.storage, witness.key)))) return false;
    this.#intactEpoch = this.#epoch;
    return true;
  }

  /** Whether everything that was read or written is still stored. */
  async isIntact(): Promise<boolean> {
    if (this.isIntactNow()) return true;
    const witnesses = this.#witnesses;
    const values = await Promise.all(witnesses.map(({ key }) => this.#read(key, this.#checks)));
    if (witnesses.every((witness, at) => matches(witness, values[at]))) return !this.#hasGap;
    // This database may have deleted the value meanwhile.
    if (witnesses !== this.#witnesses) return this.isIntact();
    this.#hasGap = true;
    return false;
  }

  #read(key: string, deadline = this.#reads): Promise<Uint8Array | undefined> {
    return deadline.run(key, () => this.storage.get(key));
  }

  async get(key: string): Promise<Uint8Array | undefined> {
    const listed = this.#listed.get(key);
    await registry.admitRead(this.lease, this.#pauses);
    if (listed !== undefined) return this.#run(async () => listed);
    const value = await this.#run(() => this.#read(key));
    if (this.lease.isLoading) this.fingerprint.noteRead(key, value);
    this.lease.readBytes += value?.length ?? 0;
    if (this.#slice !== undefined) this.#slice.bytes += value?.length ?? 0;
    if (value !== undefined && key === cipherKey(this.database)) this.#noteFound(key, value);
    return value;
  }

  [readInto](key: string, offset: number, target: Uint8Array): boolean {
    const bytes = this.lease.isRevoked ? undefined : peekRange(this.storage, key, offset, target.length);
    if (bytes?.length !== target.length) return false;
    target.set(bytes);
    this.#pauses.calls += 1;
    return true;
  }

  async list(prefix: string): Promise<string[]> {
    const keepsValues = this.lease.isLoading && prefix === journalPrefix(this.database);
    const after = keepsValues ? this.journalAfter : undefined;
    const visit = (values: ReadonlyMap<string, unknown>): void => {
      if (!this.lease.isLoading) return;
      for (const [key, value] of values) if (value instanceof Uint8Array) this.fingerprint.noteRead(key, value);
      if (keepsValues) this.#keep(values);
    };
    const list = () => listWithValues(this.storage, prefix, visit, after);
    const keys = await this.#run(() => this.#reads.run(prefix, list));
    const newest = keys.at(-1);
    if (newest !== undefined && !this.#hasWritten && !this.#isReserve(newest))
      this.#noteFound(newest, (await this.get(newest)) ?? NOTHING);
    return keys;
  }

  /** If memory is short, the oldest values go: a checkpoint may have superseded them. */
  #keep(values: ReadonlyMap<string, unknown>): void {
    for (const [key, value] of values) {
      if (!(value instanceof Uint8Array)) continue;
      this.#listed.set(key, value);
      this.lease.readBytes += value.length;
    }
    for (const [key, { length }] of this.#listed) {
      if (!registry.isLoadingMuch(this.lease)) break;
      this.#listed.delete(key);
      this.lease.readBytes -= length;
    }
  }

  /** To be called when the load has ended. */
  dropListedValues(): void {
    this.#listed.clear();
  }

  #noteFound(key: string, value: Uint8Array): void {
    if (this.#hasWritten || this.#witnesses.some((witness) => witness.key === key)) return;
    this.#witnesses = [...this.#witnesses, this.#witness(key, value)];
  }

  /** The reserve holds no data, and is overwritten and deleted at any time. So it is never a witness. */
  #isReserve(key: string): boolean {
    return key.startsWith(`${this.database}/reserve/`);
  }

  /**
   * A write replaces only the witnesses that were `checked` before it: a rollback may have come between it and a concurrent one. A segment
   * replaces only segments, because it may be deleted as a leftover. The key and the template may have been stored before, so they prove nothing.
   */
  #noteWritten(witness: Witness, checked: readonly Witness[]): void {
    const isIn = (prefix: string, { key }: Witness): boolean => key.startsWith(prefix);
    const segments = allSegmentsPrefix(this.database);
    const isCommit = isIn(journalPrefix(this.database), witness) || isIn(`${this.database}/manifest/`, witness);
    const isReplaced = (other: Witness): boolean =>
      other.key === witness.key ||
      (checked.includes(other) && (isCommit || (isIn(segments, witness) && isIn(segments, other))));
    this.#witnesses = [...this.#witnesses.filter((other) => !isReplaced(other)), witness];
  }

  /** The encryption key is the only witness that is overwritten, so only its presence counts. */
  #witness(key: string, value: Uint8Array): Witness {
    return witnessOf(key, key === cipherKey(this.database) ? NOTHING : value);
  }

  /** Runs a step of a load that rewrites all data. Without pauses, the host would make it one transaction, which a reset discards. */
  async inSlices(rewrite: () => Promise<void>): Promise<void> {
    this.dropListedValues();
    registry.endRecovery(this.lease);
    this.#slice = { bytes: 0 };
    try {
      await rewrite();
    } finally {
      this.#slice = undefined;
    }
  }

  /** Counts a write, which has to wait if the slice is full. */
  #admit(bytes: number): Promise<void> | undefined {
    const slice = this.#slice;
    if (slice === undefined) return undefined;
    slice.bytes += bytes;
    if (slice.bytes < SLICE_BYTES) return undefined;
    slice.ended ??= this.#endSlice().finally(() => {
      this.#slice &&= { bytes };
    });
    return slice.ended;
  }

  put(key: string, value: Uint8Array): Promise<void> {
    return this.#admit(value.length)?.then(() => this.#write(key, value)) ?? this.#write(key, value);
  }

  /** The journal appends to its latest value or begins a new one, also after a failure, so there is nothing to read. */
  append(key: string, bytes: Uint8Array): Promise<void> {
    return Promise.resolve(this.#append(key, bytes));
  }

  readonly [directAppends]: DirectAppends = {
    isReady: () => this.#canWriteNow,
    append: (key, bytes) => this.#append(key, bytes),
  };

  get #canWriteNow(): boolean {
    return this.#hasWritten && !this.lease.isRevoked && canPutNow(this.storage, this.#removals) && this.isIntactNow();
  }

  #append(key: string, bytes: Uint8Array): Promise<void> | undefined {
    this.#listed.delete(key);
    const value = this.#growing.grow(key, bytes) ?? this.#growing.begin(key, [bytes]);
    if (value.length > this.maxAppendedBytes || !this.#canWriteNow) return this.#write(key, value);
    this.fingerprint.noteWrite(key, value);
    const written = this.writes.runDirect(key, () => putNow(this.storage, key, value));
    const note = (): undefined => {
      this.#witnesses = [witnessOf(key, value)];
    };
    return written === undefined ? note() : this.#run(() => written).then(note);
  }

  async #storeId(): Promise<void> {
    const id = crypto.getRandomValues(new Uint8Array(ID_BYTES));
    try {
      await this.#run(() => chooseLayout(this.storage, this.database));
      await this.#write(this.#idKey, id);
      this.lease.objectId = id.join();
    } finally {
      this.#storingId = undefined;
    }
  }

  async #write(key: string, value: Uint8Array): Promise<void> {
    if (this.lease.objectId === undefined && key !== this.#idKey) {
      this.#storingId ??= this.#storeId();
      await this.#storingId;
    }
    this.fingerprint.noteWrite(key, value);
    const witness = this.#witness(key, value);
    const isConfirmed = this.isIntactNow();
    const checked = isConfirmed ? this.#witnesses : await this.#check();
    // A deleteAll() can come between an asynchronous check and the put. It would have removed the id.
    const id = isConfirmed || key === this.#idKey ? NOTHING : this.#read(this.#idKey, this.#checks);
    const written = this.#run(() => this.writes.run(key, () => this.storage.put(key, value)));
    if (id === NOTHING) await written;
    else if ((await Promise.all([id, written]))[0] === undefined) {
      this.#hasGap = true;
      await this.writes.run(key, () => this.storage.delete(key));
      throw emptiedError(this.database);
    }
    // The archive's progress is overwritten too, and may be lost.
    if (this.#isReserve(key) || key === archiveKey(this.database)) return;
    this.#hasWritten = true;
    this.#noteWritten(witness, checked);
  }

  /** The check of an object without SQLite. Returns the witnesses that the next write may replace. @throws StorageError `emptied` */
  async #check(): Promise<readonly Witness[]> {
    for (;;) {
      const [ended, witnesses] = [this.#removals?.ended, this.#witnesses];
      await this.rejectIfEmptied();
      // Values can be removed during the check. Or after it, before that is known: the write would then outlast the earlier ones.
      if (ended === this.#removals?.ended) return (this.#removals?.running ?? 0) > 0 ? [] : witnesses;
    }
  }

  delete(key: string): Promise<void> {
    return this.batch([{ key }]);
  }

  async batch(operations: readonly StorageOperation[]): Promise<void> {
    if (this.#slice !== undefined) await this.#admit(operations.reduce((sum, { value }) => sum + (value?.length ?? 0), 0));
    // With SQLite, nothing comes between this check and the write.
    const checked = this.isIntactNow() ? this.#witnesses : await this.#check();
    const keys = new Set(operations.map(({ key }) => key));
    const kept = this.#witnesses.filter(({ key }) => !keys.has(key));
    const needsId = this.lease.objectId !== undefined && kept.length === 0;
    if (kept.length < this.#witnesses.length) this.#witnesses = needsId ? [...kept, witnessOf(this.#idKey, NOTHING)] : kept;
    for (const { key, value } of operations) {
      if (value === undefined) this.fingerprint.noteDeletion(key);
      else this.fingerprint.noteWrite(key, value);
    }
    await this.#run(() => this.#batch(operations));
    const last = operations.findLast(({ value }) => value !== undefined);
    // A deletion that is rolled back loses nothing.
    if (last === undefined) return;
    // A deleteAll() can come between the check and the commit.
    if (!(await this.isIntact())) {
      await this.#batch([...keys].map((key) => ({ key })));
      throw emptiedError(this.database);
    }
    this.#noteWritten(this.#witness(last.key, last.value!), checked);
  }

  #batch(operations: readonly StorageOperation[]): Promise<void> {
    return this.writes.run(operations[0]?.key ?? this.database, () => this.storage.batch(operations));
  }

  sync(): Promise<void> {
    return this.writes.run(this.database, () => this.#pauses.sync(this.storage));
  }

  /** Frees the engine, too. */
  async close(): Promise<void> {
    if (this.#isClosed) return;
    this.#isClosed = true;
    registry.revoke(this.lease);
    this.#reads.close();
    await this.writes.close(() => release(this.storage));
  }

  /** Runs an operation unless the lease is revoked: another engine may own the stored data by then. */
  async #run<Result>(operation: () => Promise<Result>): Promise<Result> {
    const { lease } = this;
    if (lease.isRevoked) throw this.revoked();
    lease.touch();
    lease.operations += 1;
    let result: Result;
    try {
      result = await operation();
    } catch (error) {
      this.fingerprint.isValid = false;
      throw error;
    } finally {
      lease.operations -= 1;
      this.#pauses.calls += 1;
    }
    if (lease.isRevoked) throw this.revoked();
    lease.touch();
    return result;
  }

  /** @throws StorageError `emptied` unless {@link isIntact} */
  async rejectIfEmptied(): Promise<void> {
    if (!(await this.#run(() => this.isIntact()))) throw emptiedError(this.database);
  }
}

export function emptiedError(database: string): StorageError {
  const message = `stored data of the database "${database}" was removed by deleteAll() or by a transaction that was rolled back`;
  return new StorageError('emptied', message);
}
