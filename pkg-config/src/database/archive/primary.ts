// Reads logs and bases back from a database's own storage. A result of undefined means that the data is gone or damaged.

import { joined, viewOf } from '../../base/bytes.js';
import { crc32 } from '../../base/checksum.js';
import { clockStart } from '../../base/clock.js';
import { type Deferred, deferred } from '../../base/deferred.js';
import { DatabaseClosedError } from '../../base/errors.js';
import { deadlineTimer } from '../../base/host-timers.js';
import { StorageError } from '../../base/storage-error.js';
import type { ArchiveFormat, Engine } from '../engine/engine.js';
import { blockingJob } from '../engine/restore-state.js';
import type { DatabaseEvent, Location } from '../engine/stored-format.js';
import type { Settings } from '../options/options.js';
import type { StoredDatabase } from '../owner/local-database.js';
import type { ObservedLog } from '../owner/observed-log.js';
import { checked, isDamage } from '../owner/recovery.js';
import type { StorageAdapter } from '../storage/adapter.js';
import { type JournalValue, journalPrefix, journalValue, partKey, segmentKey } from '../storage/keys.js';
import { getValue, getWhole } from '../storage/values.js';
import type { NewBase } from './shard-writer.js';
import type { PendingBase, ShippingState } from './shipping-state.js';
import type { Change } from './types.js';

/** A log ends with the journal value that takes it to this length. */
export const LOG_BYTES = 4 * 2 ** 20;
const COUNT_BYTES = 4;
const CHECKPOINT_TIMEOUT_MS = 120_000;

export interface StoredBase extends NewBase {
  /** The length and the checksum of each segment's head. */
  readonly heads: readonly (readonly [number, number])[];
}

function skipDamage(error: unknown): undefined {
  if (!isDamage(error)) throw error;
}

export class Primary {
  readonly name: string;
  /** Identifies it in messages. All Durable Objects of a class have the same name. */
  readonly label: string;
  readonly log: ObservedLog;
  readonly headerBytes: number;
  /** Whether the load has skipped the start of the journal. */
  hasUnlistedKeys = false;
  readonly #openedAt: number;
  readonly #hasRealClock: boolean;
  readonly #previousKeys: number;
  readonly #format: ArchiveFormat;
  /** It decrypts. */
  readonly #values: StorageAdapter;
  #checkpointed: Deferred | undefined;

  /** `storage` is the one below any encryption. */
  constructor(
    readonly database: StoredDatabase,
    readonly storage: StorageAdapter,
    { name, clock, previousKeys, archiveHost }: Settings,
    openedKeys: Iterable<string>,
    /** Whether the storage reads values to list their keys. */
    readonly hasCostlyListing: boolean,
  ) {
    this.log = database.persistence.observedLog();
    for (const key of openedKeys) if (key.startsWith(journalPrefix(name))) this.log.addJournalKey(key);
    this.name = name;
    this.label = archiveHost?.objectId ?? name;
    this.#hasRealClock = clock === 'real';
    this.#previousKeys = previousKeys.length;
    this.#openedAt = clockStart(clock).startMs;
    this.#format = database.module.archive!;
    this.#values = database.encryption ?? storage;
    this.headerBytes = database.module.stored!.valueHeaderBytes();
  }

  /** Returns undefined once the engine is gone. */
  use<Result>(call: (engine: Engine) => Result): Result | undefined {
    return this.log.use(call);
  }

  /** On the database's clock, which the engine learns only with its first call. */
  get now(): number {
    return Math.floor(this.use((engine) => engine.now() >= this.#openedAt && engine.date()) || this.#openedAt);
  }

  /** The same, but it also advances while the engine is idle. */
  get date(): number {
    return this.#hasRealClock ? Date.now() : this.now;
  }

  get isRestoring(): boolean {
    return this.use((engine) => engine.isRestoring() || blockingJob(engine) !== undefined) === true;
  }

  /** Changes with the current key, and with the number of previous ones. */
  get keyTag(): number {
    const wrapped = this.database.encryption?.wrappedKey;
    return wrapped === undefined ? 0 : crc32(wrapped, this.#previousKeys);
  }

  /** The state before the first batch. */
  get emptyBase(): PendingBase {
    return { generation: 0, group: 0, root: [...this.#format.emptyRoot()] };
  }

  catalogOf({ root, generation }: PendingBase): Location {
    return JSON.parse(this.#format.describeRoot(Uint8Array.from(root), generation)).catalog;
  }

  /** In order, each with the last batch that may be taken from it: a later writer epoch voids the rest. */
  journal(keys = this.log.journalKeys): (JournalValue & { last: number })[] {
    const values = [...keys].sort().flatMap((key) => journalValue(this.name, key) ?? []);
    const live: (JournalValue & { last: number })[] = [];
    for (const value of values.reverse()) {
      const next = live.at(-1);
      const last = next === undefined ? Number.POSITIVE_INFINITY : next.term === value.term ? next.last : next.first - 1;
      if (value.first <= last) live.push({ ...value, last });
    }
    return live.reverse();
  }

  /** The last of the first journal values, as long as they begin at or before a batch. */
  async lastValueUpTo(batch: number): Promise<ShippingState['superseded']> {
    const keys = [...this.log.journalKeys].sort();
    const end = keys.findIndex((key) => (journalValue(this.name, key)?.first ?? 0) > batch);
    const key = keys[(end < 0 ? keys.length : end) - 1];
    const value = key === undefined ? undefined : await getValue(this.storage, key);
    return value && { key: key!, checksum: crc32(value) };
  }

  /** A prefix of these stored batches. */
  async readLog(from: number, to: number): Promise<{ body: Uint8Array; changes: Change[] } | undefined> {
    const { persistence, encryption } = this.database;
    if (this.hasUnlistedKeys) {
      for (const key of await this.storage.list(journalPrefix(this.name))) this.log.addJournalKey(key);
      this.hasUnlistedKeys = false;
    }
    let parts = await this.#readGroups(from, to);
    if (parts.length === 0 && encryption !== undefined) {
      // A value that has grown during the read may have failed its authentication.
      this.log.sealJournal();
      await persistence.save();
      parts = await this.#readGroups(from, to);
    }
    if (parts.length === 0) return undefined;
    await this.storage.sync?.();
    const body = joined(parts);
    return { body, changes: JSON.parse(this.#format.describeLog(body, from)) };
  }

  async #readGroups(from: number, to: number): Promise<Uint8Array[]> {
    const keys = this.log.journalKeys;
    const values = this.journal(keys);
    const parts: Uint8Array[] = [];
    for (let [next, bytes, end] = [from, 0, 0]; next <= to && bytes < LOG_BYTES;) {
      while (end < values.length && values[end]!.first <= next) end += 1;
      let count = 0;
      // A failed write may have stored the batch whose retry is torn.
      for (let at = end - 1; count === 0; at -= 1) {
        if (at < 0 || (values[at + 1]?.first ?? next) < next) return parts;
        const { key, term, first, last } = values[at]!;
        const found = this.#format.resealGroups(term, first, await this.#readValue(key, keys), next, Math.min(to, last));
        count = viewOf(found).getUint32(found.length - COUNT_BYTES, true);
        if (count > 0) parts.push(found.subarray(next === from ? 0 : this.headerBytes, -COUNT_BYTES));
      }
      next += count;
      bytes += parts.at(-1)!.length;
    }
    return parts;
  }

  async #readValue(key: string, keys: ReadonlySet<string>): Promise<Uint8Array> {
    const parts: Uint8Array[] = [];
    while (keys.has(partKey(key, parts.length))) {
      const part = await getValue(this.#values, partKey(key, parts.length)).catch(skipDamage);
      if (part === undefined) break;
      parts.push(part);
    }
    return joined(parts);
  }

  async readBase(pending: PendingBase, storedGroup: number): Promise<StoredBase | undefined> {
    const base = { ...pending, root: Uint8Array.from(pending.root) };
    if (base.generation === 0) {
      const time = storedGroup === 0 ? this.now : (await this.readLog(1, 1))?.changes[0]?.time;
      if (time === undefined) return undefined;
      return { ...base, catalog: this.#format.emptyCatalog(), change: { time }, segments: [], heads: [] };
    }
    await this.storage.sync?.();
    const catalog = await this.#readWhole(this.catalogOf(pending));
    try {
      const json = catalog && checked(this.name, () => this.#format.describeBase(base.root, base.generation, catalog));
      return json && { ...base, catalog, ...JSON.parse(json) };
    } catch (error) {
      return skipDamage(error);
    }
  }

  /** A damaged segment must not be archived, because retention would then delete the last intact copy of its rows. */
  async readSegment({ segments, heads }: StoredBase, location: Location): Promise<Uint8Array | undefined> {
    const bytes = await this.#readWhole(location);
    return bytes && this.#format.isSegmentIntact(bytes, ...heads[segments.indexOf(location)]!) ? bytes : undefined;
  }

  #readWhole([checkpoint, epoch, number, bytes]: Location): Promise<Uint8Array | undefined> {
    return getWhole(this.#values, segmentKey(this.name, checkpoint, epoch, number), bytes).catch(skipDamage);
  }

  /** Resolves at the end of the next checkpoint, which may have begun already. */
  async checkpoint(): Promise<void> {
    const { persistence } = this.database;
    // The next root is that of the upgrade, which has no deadline.
    if (persistence.attempt.isStaging) return persistence.attempt.ended;
    const { error } = this.use(() => persistence.state()) ?? { error: new DatabaseClosedError() };
    if (error !== undefined) throw error;
    this.#checkpointed ??= deferred();
    const { promise } = this.#checkpointed;
    const timeout = () => this.cancel(new StorageError('failed', 'the checkpoint for the archive has not completed yet'));
    persistence.touch(true);
    await promise.finally(deadlineTimer(timeout, CHECKPOINT_TIMEOUT_MS));
  }

  onEvent({ kind }: DatabaseEvent, error: unknown): void {
    if (kind === 'checkpointFailed' || kind === 'outage') this.cancel(error);
    if (kind !== 'checkpointed') return;
    this.#checkpointed?.resolve();
    this.#checkpointed = undefined;
  }

  /** Rejects the calls of {@link checkpoint}. */
  cancel(error: unknown): void {
    this.#checkpointed?.reject(error);
    this.#checkpointed = undefined;
  }
}
