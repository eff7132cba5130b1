// Uploads the values of one shard. Every method may be repeated after a failure or a crash, also from an earlier `progress`.

import { joined } from '../../base/bytes.js';
import { crc32 } from '../../base/checksum.js';
import type { Location } from '../engine/stored-format.js';
import type { ArchiveBucket } from './bucket.js';
import { archiveConflict, ignoreDamage } from './errors.js';
import { type BaseHeader, type LogHeader, lastGroup, nextHeader, OVERLAP_MS, timeAt } from './headers.js';
import {
  baseKey,
  baseName,
  correctionPrefix,
  dataKeyKey,
  headPrefix,
  logKey,
  markerKeys,
  numbered,
  parseBaseName,
  segmentKey,
  segmentName,
} from './layout.js';
import type { PendingBase } from './shipping-state.js';
import { Timeline } from './timeline.js';
import type { Change, Progress, ShardId } from './types.js';
import { ArchiveValue, encodeValue } from './value.js';

/** A checkpoint, decrypted. */
export interface NewBase {
  readonly group: number;
  readonly generation: number;
  readonly root: Uint8Array;
  readonly catalog: Uint8Array;
  readonly change: Change;
  /** All that the catalog uses. They must be uploaded first. */
  readonly segments: readonly Location[];
  /** Set unless the checkpoint has committed its last batch itself. That batch may then be much older than `change.time`. */
  readonly replacesLog?: boolean;
}

export interface WriterOptions {
  /** The retention period of the upload that follows a header. */
  readonly days: (previous: LogHeader | undefined) => number;
  /** Set if the database is encrypted. {@link ShardWriter.putKey} must precede all other uploads. */
  readonly dataKey: Uint8Array | undefined;
  /** The last batch that earlier calls or owners may have archived. One beyond it proves a rollback or a second writer. */
  readonly storedGroup: () => number;
}

const haveSameStart = (a: Uint8Array, b: Uint8Array): boolean => a.subarray(0, b.length).every((byte, at) => byte === b[at]);

export async function hasKey(bucket: ArchiveBucket, id: ShardId, wrapped: Uint8Array): Promise<boolean> {
  const value = await ArchiveValue.find(bucket, dataKeyKey(id), 'whole').catch(ignoreDamage);
  const stored = await value?.body().catch(ignoreDamage);
  return stored?.length === wrapped.length && haveSameStart(stored, wrapped);
}

/** A conflict is a `StorageError` with the reason `taken`. Calls of `check`, `appendLog` and `startChain` must not overlap. */
export class ShardWriter {
  /** The header of the last log value. */
  #header: LogHeader | undefined;
  #markedLog: number | undefined;

  /** `progress` is the last archived batch. The caller stores it. */
  constructor(
    private readonly bucket: ArchiveBucket,
    readonly id: ShardId,
    private readonly options: WriterOptions,
    public progress: Progress | undefined,
  ) {}

  /** Known after {@link check}. */
  get header(): LogHeader | undefined {
    return this.#header;
  }

  /** Reads the last log value. Returns false if there is none, or the bucket has lost it. Then only a new chain can follow. */
  async check(): Promise<boolean> {
    const { bucket, id, progress } = this;
    const value = progress && (await ArchiveValue.find<LogHeader>(bucket, logKey(id, progress.log)).catch(ignoreDamage));
    if (value !== undefined && lastGroup(value.header) > this.options.storedGroup()) throw archiveConflict(value.key);
    this.#header = value?.header;
    return value !== undefined;
  }

  /**
   * Archives the batches after `progress`, once {@link check} has returned true. If an earlier attempt has stored fewer or more of them, or
   * has started a chain at the checkpoint `root`, `progress` continues from that.
   */
  async appendLog(body: Uint8Array, changes: readonly Change[], root?: PendingBase, isUnchanged = false): Promise<void> {
    const [log, first] = [this.progress!.log + 1, this.progress!.group + 1];
    const days = this.options.days(this.#header);
    const header = nextHeader(this.#header, { log, first, changes, chain: this.#header!.chain, days, isUnchanged });
    const other = await this.#create(logKey(this.id, log), header, body);
    if (other !== undefined) {
      const { chain } = other.header;
      // Another chain may have the commits of a copy, unless it adds none.
      const ownChain = root && baseName({ log, group: root.group }, crc32(Uint8Array.from(root.root)));
      const isOwn =
        chain === header.chain
          ? haveSameStart(await this.#body(other), body)
          : chain === ownChain || lastGroup(other.header) < first;
      const lastOwn = Math.max(this.options.storedGroup(), other.header.chain === header.chain ? lastGroup(header) : 0);
      if (!isOwn || lastGroup(other.header) > lastOwn) throw archiveConflict(other.key);
    }
    this.#advance(log, other?.header ?? header);
  }

  async missingSegments(segments: readonly Location[]): Promise<Location[]> {
    const stored = new Set(segments.length === 0 ? [] : await this.bucket.names(segmentKey(this.id, '')));
    return segments.filter((location) => !stored.has(segmentName(location)));
  }

  async putSegment(location: Location, bytes: Uint8Array): Promise<void> {
    const other = await this.#create(segmentKey(this.id, segmentName(location)), {}, bytes);
    if (other !== undefined && !haveSameStart(await this.#body(other), bytes)) throw archiveConflict(other.key);
  }

  /** Adds a base to the current chain, whose log must have its last batch already. */
  async putBase(base: NewBase): Promise<void> {
    const { group } = base;
    const [start, last] = [parseBaseName(this.#header!.chain)!, this.progress!.log];
    if (group <= start.group) return;
    const found = await new Timeline(this.bucket, this.id).search(start.log, last, ({ first }) => first <= group);
    // Otherwise the bucket has lost that value, and the next base takes the place of this one.
    if (found !== undefined && group <= lastGroup(found.header)) await this.#putBase(baseName({ log: found.log, group }), base);
  }

  /**
   * Continues from a base, after {@link check}. It records a gap if the log lacks a batch from before the checkpoint. `lostSince` is the
   * time of the first batch that was not archived, if that is known. The clock may have been ahead then, and `setBackTo` a date since.
   */
  async startChain(base: NewBase, lostSince = 0, setBackTo = Number.POSITIVE_INFINITY, isUnchanged = false): Promise<void> {
    const { bucket, id } = this;
    const { group, change } = base;
    let [previous, log] = [this.#header, (this.progress?.log ?? -1) + 1];
    if (previous === undefined && this.progress !== undefined) log = Math.max(log, await new Timeline(bucket, id).lastLog());
    for (; ; log += 1) {
      const chain = baseName({ log, group }, crc32(base.root));
      const since = lostSince > change.time ? 0 : lostSince;
      const lacking = previous === undefined ? 0 : group - lastGroup(previous);
      const next = Math.max(previous === undefined ? 0 : timeAt(previous) + 1, since);
      const from = lacking > 1 || (lacking === 1 && base.replacesLog && next < change.time) ? next : undefined;
      const gap = from === undefined ? undefined : { from: Math.min(from, setBackTo, change.time), to: change.time };
      const days = this.options.days(previous);
      // A copy may have uploaded the same state with a later time, which is no step of the clock.
      const isRepeated = previous !== this.#header && lacking === 0;
      const time = isRepeated ? Math.max(change.time, timeAt(previous!)) : change.time;
      const header = nextHeader(previous, { log, chain, first: group, changes: [{ ...change, time }], gap, days, isUnchanged });
      // After a crash, `progress` may be behind uploads whose journal is gone.
      let other = await ArchiveValue.find<LogHeader>(bucket, logKey(id, log)).catch(ignoreDamage);
      if (other === undefined) {
        await this.#putBase(chain, base);
        other = await this.#create(logKey(id, log), header);
      }
      previous = other?.header ?? header;
      if (previous.chain !== chain && lastGroup(previous) > this.options.storedGroup()) throw archiveConflict(logKey(id, log));
      if (previous.chain === chain || lastGroup(previous) > group) break;
    }
    // These follow the first log value, so a shard that is listed without one is damaged.
    for (const key of markerKeys(id)) await bucket.create(key, await encodeValue(key, {}));
    this.#advance(log, previous);
  }

  /** Records that the clock has shown an earlier date after the last batch. */
  async markCorrection(seenAt: number): Promise<void> {
    if (this.#header === undefined || timeAt(this.#header) <= seenAt + OVERLAP_MS) return;
    const key = numbered(correctionPrefix(this.id, this.progress!.log), seenAt);
    await this.bucket.create(key, await encodeValue(key, {}));
  }

  /** Stores the data key, as `wrapKey` has wrapped it. */
  async putKey(wrapped: Uint8Array): Promise<void> {
    // It is the only value that is overwritten. A stale copy of the database could make all others unreadable.
    const timeline = new Timeline(this.bucket, this.id);
    const last = await timeline.lastReadable(0, await timeline.lastLog());
    if (last !== undefined) {
      if (last.group > this.options.storedGroup()) throw archiveConflict(logKey(this.id, last.log));
      const name = (await timeline.bases()).findLast(({ log }) => log <= last.log)?.name ?? last.header.chain;
      const base = await ArchiveValue.find(this.bucket, baseKey(this.id, name), 'whole').catch(ignoreDamage);
      if (base?.isEncrypted && (await base.body().catch(ignoreDamage))) await this.#body(base);
    }
    await this.bucket.put(dataKeyKey(this.id), await encodeValue(dataKeyKey(this.id), {}, wrapped));
  }

  /** Records the end of the log, so that a restore notices if its last values are lost. After each upload, it would double the calls. */
  async markHead(): Promise<void> {
    const log = this.progress?.log;
    if (log === undefined || log === this.#markedLog) return;
    const key = numbered(headPrefix(this.id), log);
    await this.bucket.create(key, await encodeValue(key, {}));
    this.#markedLog = log;
  }

  #advance(log: number, header: LogHeader): void {
    this.#header = header;
    this.progress = { log, group: lastGroup(header) };
  }

  /** Another base of that name is a checkpoint of the same state. */
  async #putBase(name: string, { generation, root, catalog, segments }: NewBase): Promise<void> {
    const header: BaseHeader = { generation, rootBytes: root.length, segments: segments.map(segmentName) };
    await this.#create(baseKey(this.id, name), header, joined([root, catalog]));
  }

  /** Returns the value that has the key already, if there is one. A damaged one is replaced. */
  async #create<Header extends object>(key: string, header: Header, body?: Uint8Array) {
    const value = await encodeValue(key, header, body, this.options.dataKey);
    if (await this.bucket.create(key, value)) return undefined;
    const other = await ArchiveValue.find<Header>(this.bucket, key, 'whole').catch(ignoreDamage);
    if ((await other?.body().catch(ignoreDamage)) !== undefined) return other;
    await this.bucket.put(key, value);
    return undefined;
  }

  async #body(value: ArchiveValue<unknown>): Promise<Uint8Array> {
    const { dataKey } = this.options;
    const body = await value.body(dataKey && (async () => dataKey)).catch(ignoreDamage);
    return body ?? Promise.reject(archiveConflict(value.key));
  }
}
