// Decides what to upload next. A step sends at most one log or a few segments, so a long base does not delay the logs.

import { crc32 } from '../../base/checksum.js';
import { StorageError } from '../../base/storage-error.js';
import type { Location } from '../engine/stored-format.js';
import { Archive } from './archive.js';
import type { Backlog } from './backlog.js';
import { type ArchiveBucket, mapConcurrently } from './bucket.js';
import { readingAfter, setBackTo } from './clock-readings.js';
import { floorOf } from './cut.js';
import { archiveConflict } from './errors.js';
import { isRestoringAt, type LogHeader, lastGroup, timeAt } from './headers.js';
import { logKey } from './layout.js';
import type { OriginWriter } from './origin-writer.js';
import type { RetentionPeriod } from './period.js';
import { LOG_BYTES, type Primary, type StoredBase } from './primary.js';
import { hasKey, ShardWriter } from './shard-writer.js';
import { DAY_MS, isForeign, type PendingBase, tailOf } from './shipping-state.js';
import { latestTime, OPEN } from './survey.js';
import { ROOT_SHARD, type ShardId } from './types.js';

/** A base follows this much log, or the size of the database if that is more. */
const BASE_AFTER_BYTES = 16 * 2 ** 20;
/** A restore needs a request for each log, however short. */
const LOG_WEIGHT_MIN = 4096;
/** Uploads read the previous one again at this interval, which can reveal an emptied bucket before the next check. */
const REREAD_MS = 600_000;
const STEP_SEGMENTS = 4;

export class Uploader {
  /** Whether the last base was given up, because the database's own storage is damaged. */
  hasFoundDamage = false;
  /** The last batch of the restore that has created the database in this opening. */
  restoredBatch = -1;
  #writer: ShardWriter | undefined;
  /** When the writer last read the header that the next log continues. */
  #resumedAt = Number.NaN;
  #isLogTurn = false;
  /** No upload of this database that has ended had a later batch. */
  #attempted: number;
  /** The checkpoint at the opening. In a full storage, the last owner may have started a chain there without storing that. */
  readonly #openedRoot: PendingBase | undefined;
  #base: { readonly pending: PendingBase; readonly stored: StoredBase; readonly missing: Location[] } | undefined;

  constructor(
    private readonly primary: Primary,
    private readonly backlog: Backlog,
    private readonly bucket: ArchiveBucket,
    private readonly period: RetentionPeriod,
    private readonly origin: OriginWriter,
  ) {
    this.#attempted = backlog.stored;
    this.#openedRoot = backlog.root;
  }

  get isKeyPending(): boolean {
    const [{ encryption }, { progress, key }] = [this.primary.database, this.backlog.state];
    return encryption !== undefined && progress !== undefined && key !== crc32(encryption.wrappedKey);
  }

  /** Whether the batches up to this one are restorable with the current key. */
  hasShipped(group: number): boolean {
    return this.backlog.shipped >= group && !this.isKeyPending && !this.backlog.state.isLost;
  }

  /** Works towards `target`, or on an extra base. Calls must not overlap. */
  async step(id: ShardId, target: number): Promise<void> {
    const { backlog } = this;
    const { state } = backlog;
    try {
      if (this.#lacksOrigin(id)) await this.origin.record(new Archive(this.bucket, id));
      const writer = await this.#resumedWriter(id);
      if (this.isKeyPending) await this.#putKey(writer);
      const mustRestart = state.restartFrom !== undefined || state.chains[0]?.group === backlog.shipped + 1;
      // Under a steady load a log is always due, so they take turns.
      this.#isLogTurn = !this.#isLogTurn || state.extra === undefined;
      if (backlog.shipped < Math.max(this.#isLogTurn ? target : -1, state.extra?.group ?? -1)) {
        await (mustRestart ? this.#startChain(writer) : this.#appendLog(writer));
      } else if (state.extra !== undefined) await this.#putExtra(writer, state.extra);
    } catch (error) {
      // The bucket may return without its values.
      this.#base = undefined;
      this.#resumedAt = Number.NaN;
      throw error;
    }
  }

  async markHead(): Promise<void> {
    const reading = readingAfter(this.backlog.state, this.backlog.shipped);
    if (reading !== undefined) await this.#writer?.markCorrection(reading.to);
    await this.#writer?.markHead();
  }

  #lacksOrigin({ shard }: ShardId): boolean {
    return shard === ROOT_SHARD && this.origin.isPending;
  }

  async #resumedWriter(id: ShardId): Promise<ShardWriter> {
    const { backlog } = this;
    const { progress, isLost } = backlog.state;
    if (this.#writer?.id !== id) {
      const days = (previous: LogHeader | undefined) => this.period.next(id, previous);
      const options = { days, dataKey: this.primary.database.encryption?.dataKey, storedGroup: () => this.#attempted };
      this.#writer = new ShardWriter(this.bucket, id, options, progress);
      this.#resumedAt = Number.NaN;
    }
    if (Math.abs(Date.now() - this.#resumedAt) < REREAD_MS && !isLost) return this.#writer;
    if ((!(await this.#writer.check()) || isLost) && backlog.shipped >= 0) {
      // A stale copy finds its last upload pruned, and must not add its state to the other's log.
      const floor = floorOf(await new Archive(this.bucket, id).windowStart(), id.shard);
      if (floor > progress!.log) throw archiveConflict(logKey(id, floor));
      console.error(
        `snowglobe: the bucket lacks the latest state of the database "${this.primary.label}", so it gets a full copy`,
      );
      this.#base = undefined;
      if (!isLost) backlog.outdate();
      backlog.restart(progress!.group);
    }
    if (progress && isForeign(backlog.state, progress.log, this.#writer.header))
      throw archiveConflict(logKey(id, progress.log));
    if (isLost) backlog.state.isLost = undefined;
    this.#resumedAt = Date.now();
    return this.#writer;
  }

  async #putKey(writer: ShardWriter): Promise<void> {
    const wrapped = this.primary.database.encryption?.wrappedKey;
    if (wrapped === undefined) return;
    if (!(await hasKey(this.bucket, writer.id, wrapped))) await writer.putKey(wrapped);
    if (this.backlog.state.key === crc32(wrapped)) return;
    this.backlog.state.key = crc32(wrapped);
    await this.backlog.save();
  }

  async #appendLog(writer: ShardWriter): Promise<void> {
    const { backlog, primary } = this;
    const { state, shipped, stored, bytes } = backlog;
    // A restore may have ended during this step.
    if (this.#lacksOrigin(writer.id)) return;
    const readAt = Date.now();
    const log = await primary.readLog(shipped + 1, (state.chains[0]?.group ?? stored + 1) - 1);
    if (log === undefined) return backlog.skip(shipped + 1);
    const changes = log.changes.map((change, at) => ({ ...change, reading: readingAfter(state, shipped + at) }));
    const wasUnchanged = shipped <= this.restoredBatch || writer.header!.isUnchanged;
    const isUnchanged = wasUnchanged && !changes.some(({ hasData }, at) => hasData && shipped + 1 + at > this.restoredBatch);
    await this.#attempt(shipped + changes.length, writer.appendLog(log.body, changes, this.#openedRoot, isUnchanged));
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
    const isOld = Math.abs(primary.now - base.time) > Math.max(this.period.days, 30) * DAY_MS;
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
      if (pending.generation > 0 && pending.generation === backlog.root?.generation) {
        // A later commit may have deleted the damaged table.
        if (backlog.stored > pending.group) this.primary.database.persistence.touch(true);
        throw this.#damage();
      }
      return backlog.restart(Math.max(pending.group, 1), 'a checkpoint was deleted or damaged before its upload');
    }
    const isUnchanged = base.group <= this.restoredBatch;
    const start = { ...base, replacesLog: state.restartFrom !== undefined };
    await this.#attempt(base.group, writer.startChain(start, state.firstTime, setBackTo(state, base.group), isUnchanged));
    backlog.advance(writer.progress!, 0);
    state.base = { group: base.group, time: this.primary.now, logBytes: 0 };
    state.isLost = undefined;
    backlog.outdate();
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
    this.hasFoundDamage = true;
    const message = `a checkpoint of the database "${this.primary.label}" cannot be read for the archive. Run snowglobe verify`;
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
    this.hasFoundDamage &&= isLost;
    return isLost ? 'lost' : stored;
  }

  #save(writer: ShardWriter): Promise<void> {
    const { state } = this.backlog;
    const header = writer.header!;
    if (state.restartFrom === undefined) state.gap = header.gaps.at(-1);
    this.period.onUploaded();
    state.tail = tailOf(writer.progress!.log, header);
    state.window = { to: latestTime(header), gaps: header.gaps };
    if (isRestoringAt(header, lastGroup(header))) state.restoredAt = OPEN;
    else if (header.restores.length > 0 || state.restoredAt === OPEN) {
      state.restoredAt = timeAt(header, header.restores.at(-1));
      this.backlog.outdate();
    }
    if (state.gap?.to !== undefined && this.backlog.precedesRestore(state.gap.from)) {
      state.restoredAt = Math.max(state.restoredAt ?? 0, state.gap.to);
      state.gap = undefined;
    }
    // Only the root shard has an origin.
    if (state.restoredAt !== OPEN && (state.gap?.to ?? OPEN) <= (state.restoredAt ?? 0)) state.gap = undefined;
    return this.backlog.save();
  }
}
