// Decides what to upload next. A step sends at most one log or a few segments, so a long base does not delay the logs.

import { timeUntil } from '../../base/clock.js';
import { StorageError } from '../../base/storage-error.js';
import type { Location } from '../engine/stored-format.js';
import type { Backlog } from './backlog.js';
import { type ArchiveBucket, mapConcurrently } from './bucket.js';
import { checksumOf } from './checksum.js';
import { STEPS_MAX } from './headers.js';
import { LOG_BYTES, type Primary, type StoredBase } from './primary.js';
import { ShardWriter } from './shard-writer.js';
import { DAY_MS, type PendingBase } from './shipping-state.js';
import type { ShardId } from './types.js';

/** A base follows this much log, or the size of the database if that is more. */
const BASE_AFTER_BYTES = 16 * 2 ** 20;
/** A restore needs a request for each log, however short. */
const LOG_WEIGHT_MIN = 4096;
/** How often uploads check that the bucket still has the previous one. */
const CHECK_MS = 600_000;
/** The same for all values of the latest state. An emptied bucket has the previous upload again after the next. */
const AUDIT_MS = 3_600_000;
const STEP_SEGMENTS = 4;

export class Uploader {
  /** By batch, the latest date after it from which the clock was set back. Commit times alone would not show a step in an idle database. */
  readonly #readings = new Map<number, number>();
  #writer: ShardWriter | undefined;
  #checkedAt: number | undefined;
  #auditAt = Date.now() + AUDIT_MS;
  #isLogTurn = false;
  /** No upload of this database that has ended had a later batch. */
  #attempted: number;
  #base: { readonly pending: PendingBase; readonly stored: StoredBase; readonly missing: Location[] } | undefined;

  constructor(
    private readonly primary: Primary,
    private readonly backlog: Backlog,
    private readonly bucket: ArchiveBucket,
    private readonly days: number,
  ) {
    this.#attempted = backlog.stored;
  }

  get isKeyPending(): boolean {
    const [{ encryption }, { progress, key }] = [this.primary.database, this.backlog.state];
    return encryption !== undefined && progress !== undefined && key !== checksumOf(encryption.wrappedKey);
  }

  noteReading(batch: number, date: number): void {
    const readings = this.#readings;
    readings.set(batch, Math.max(readings.get(batch) ?? 0, date));
    if (readings.size > STEPS_MAX) readings.delete(readings.keys().next().value!);
  }

  /** Whether the batches up to this one are restorable with the current key. */
  hasShipped(group: number): boolean {
    return this.backlog.shipped >= group && !this.isKeyPending;
  }

  /** Makes the next step check the bucket. */
  recheck(): void {
    this.#checkedAt = undefined;
  }

  /** The same, for all values of the latest state. */
  audit(): void {
    this.#auditAt = 0;
  }

  /** Works towards `target`, or on an extra base. Calls must not overlap. */
  async step(id: ShardId, target: number): Promise<void> {
    const { backlog } = this;
    const { state } = backlog;
    try {
      const writer = await this.#checkedWriter(id);
      if (this.isKeyPending) await this.#putKey(writer);
      const mustRestart = state.restartFrom !== undefined || state.chains[0]?.group === backlog.shipped + 1;
      // Under a steady load a log is always due, so they take turns.
      this.#isLogTurn = !this.#isLogTurn || state.extra === undefined;
      if (backlog.shipped < Math.max(this.#isLogTurn ? target : -1, state.extra?.group ?? -1)) {
        await (mustRestart ? this.#startChain(writer) : this.#appendLog(writer));
      } else if (state.extra !== undefined) await this.#putExtra(writer, state.extra);
    } catch (error) {
      // The bucket may return without its values.
      this.#base = this.#checkedAt = undefined;
      throw error;
    }
  }

  async markHead(): Promise<void> {
    await this.#writer?.markHead();
  }

  async #checkedWriter(id: ShardId): Promise<ShardWriter> {
    const { backlog, days } = this;
    const { progress } = backlog.state;
    if (this.#writer?.id !== id) {
      const options = { days, dataKey: this.primary.database.encryption?.dataKey, storedGroup: () => this.#attempted };
      this.#writer = new ShardWriter(this.bucket, id, options, progress);
      this.recheck();
    }
    const isAuditDue = timeUntil(this.#auditAt, AUDIT_MS) <= 0;
    if (isAuditDue || this.#checkedAt === undefined || Math.abs(Date.now() - this.#checkedAt) > CHECK_MS) {
      this.#checkedAt = Date.now();
      let loss = (await this.#writer.check()) ? undefined : 'the last upload';
      if (isAuditDue) {
        loss ??= await this.#writer.findLoss();
        this.#auditAt = Date.now() + AUDIT_MS;
      }
      if (loss !== undefined && backlog.shipped >= 0) {
        console.error(`snowglobe: the bucket lacks ${loss} of the database "${this.primary.name}", so it gets a full copy`);
        this.#base = undefined;
        backlog.restart(progress!.group);
      }
      await this.#putKey(this.#writer);
    }
    return this.#writer;
  }

  async #putKey(writer: ShardWriter): Promise<void> {
    const wrapped = this.primary.database.encryption?.wrappedKey;
    if (wrapped === undefined) return;
    if (!(await writer.hasKey(wrapped))) await writer.putKey(wrapped);
    if (this.backlog.state.key === checksumOf(wrapped)) return;
    this.backlog.state.key = checksumOf(wrapped);
    await this.backlog.save();
  }

  async #appendLog(writer: ShardWriter): Promise<void> {
    const { backlog, primary } = this;
    const { state, shipped, stored, bytes } = backlog;
    const readAt = Date.now();
    const log = await primary.readLog(shipped + 1, (state.chains[0]?.group ?? stored + 1) - 1);
    if (log === undefined) return backlog.skip(shipped + 1);
    const changes = log.changes.map((change, at) => ({ ...change, reading: this.#readings.get(shipped + at) }));
    await this.#attempt(shipped + changes.length, writer.appendLog(log.body, changes));
    if (writer.progress!.group >= stored) backlog.advance(writer.progress!, bytes, readAt);
    else backlog.advance(writer.progress!, log.body.length);
    state.base!.logBytes += Math.max(log.body.length, LOG_WEIGHT_MIN);
    this.#planExtra();
    await this.#save(writer);
  }

  #attempt(group: number, upload: Promise<void>): Promise<void> {
    return upload.finally(() => {
      this.#attempted = Math.max(this.#attempted, group);
    });
  }

  #planExtra(): void {
    const { backlog, primary } = this;
    const { base, chains, restartFrom } = backlog.state;
    if (base === undefined || chains.length > 0 || restartFrom !== undefined) return;
    const isLong = base.logBytes > Math.max(BASE_AFTER_BYTES, primary.use((engine) => engine.checkpointBytes()) ?? 0);
    // Retention can only delete what precedes a base, so a quiet database would keep its deleted items for good.
    const isOld = Math.abs(primary.now - base.time) > Math.max(this.days, 30) * DAY_MS;
    if (!isLong && !isOld) return;
    if (backlog.root !== undefined && backlog.root.group > base.group) backlog.addExtra();
    else primary.database.persistence.touch(true);
  }

  async #startChain(writer: ShardWriter): Promise<void> {
    const { backlog } = this;
    const { state } = backlog;
    const [pending] = state.chains;
    if (pending === undefined) return this.primary.checkpoint();
    if (this.#base?.pending !== pending) await this.#putKey(writer);
    const base = await this.#putSegments(writer, pending);
    if (base === 'partial' || (base === 'lost' && state.chains[0] !== pending)) return;
    if (base === 'lost') {
      if (pending.generation > 0 && pending.generation === backlog.root?.generation) throw this.#damage();
      return backlog.restart(Math.max(pending.group, 1), 'a checkpoint was deleted or damaged before its upload');
    }
    await this.#attempt(base.group, writer.startChain(base, state.firstTime));
    backlog.advance(writer.progress!, 0);
    state.base = { group: base.group, time: this.primary.now, logBytes: 0 };
    await this.#save(writer);
  }

  async #putExtra(writer: ShardWriter, pending: PendingBase): Promise<void> {
    const { state } = this.backlog;
    const base = await this.#putSegments(writer, pending);
    if (base === 'partial' || state.extra !== pending) return;
    if (base !== 'lost') await writer.putBase(base);
    state.extra = undefined;
    state.base = { group: (base === 'lost' ? state.base! : base).group, time: this.primary.now, logBytes: 0 };
    await this.#save(writer);
    if (base === 'lost') throw this.#damage();
  }

  #damage(): Error {
    const message = `a checkpoint of the database "${this.primary.name}" cannot be read for the archive. Run snowglobe verify`;
    return new StorageError('damaged', message);
  }

  /** Returns the base once the bucket has all its segments. */
  async #putSegments(writer: ShardWriter, pending: PendingBase): Promise<StoredBase | 'partial' | 'lost'> {
    if (this.#base?.pending !== pending) {
      const stored = await this.primary.readBase(pending, this.backlog.stored);
      if (stored === undefined) return 'lost';
      this.#base = { pending, stored, missing: await writer.missingSegments(stored.segments) };
    }
    const { stored, missing } = this.#base;
    const slice: Location[] = [];
    for (let bytes = 0; missing.length > 0 && bytes < LOG_BYTES && slice.length < STEP_SEGMENTS; bytes += slice.at(-1)![3]) {
      slice.push(missing.pop()!);
    }
    const found = await mapConcurrently(slice, async (location) => {
      const segment = await this.primary.readSegment(stored, location);
      if (segment !== undefined) await writer.putSegment(location, segment);
      return segment !== undefined;
    });
    const isLost = found.includes(false);
    if (!isLost && missing.length > 0) return 'partial';
    this.#base = undefined;
    return isLost ? 'lost' : stored;
  }

  #save(writer: ShardWriter): Promise<void> {
    const { state } = this.backlog;
    if (state.restartFrom === undefined) state.gap = writer.gaps.at(-1);
    return this.backlog.save();
  }
}
