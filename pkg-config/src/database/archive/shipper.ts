// Ships one loaded database or shard to its archive: when uploads run, their retries, and their end. No commit waits for it.

import { timeUntil } from '../../base/clock.js';
import { DatabaseClosedError } from '../../base/errors.js';
import { deadlineTimer } from '../../base/host-timers.js';
import { watchExit } from '../../base/process-exit.js';
import { Queue } from '../../base/queue.js';
import { isFull, StorageError } from '../../base/storage-error.js';
import type { ArchiveVerdict, FlushOptions, ShippingStatus } from '../engine/shipping.js';
import type { ActionOf, Batches, DatabaseEvent, Retained } from '../engine/stored-format.js';
import { type Job, type JobKind, NEVER, type Waker } from '../jobs/job.js';
import { type ArchiveSettings, masterKeys, type Settings } from '../options/options.js';
import { messageOf } from '../owner/driver.js';
import type { StoredDatabase } from '../owner/local-database.js';
import type { LogObserver } from '../owner/log-observer.js';
import type { Found } from '../owner/recovery.js';
import type { StorageAdapter } from '../storage/adapter.js';
import type { MasterKey } from '../storage/encryption/wrapped-key.js';
import { archiveKey } from '../storage/keys.js';
import { Archive } from './archive.js';
import { Auditor, type CheckScope, recordDivergence } from './auditor.js';
import { Backlog } from './backlog.js';
import type { ArchiveBucket, BucketOpener } from './bucket.js';
import { Checks } from './checks.js';
import { addReading, readingAfter } from './clock-readings.js';
import { archiveTaken, isArchiveConflict } from './errors.js';
import { checkFullCopy } from './full-copy.js';
import { OVERLAP_MS } from './headers.js';
import { CLOSE_MS, LastUpload } from './last-upload.js';
import { nextIncarnation } from './layout.js';
import { lineageOf } from './lineage.js';
import { OriginWriter } from './origin-writer.js';
import { RetentionPeriod } from './period.js';
import { LOG_BYTES, Primary } from './primary.js';
import { OverlapGuard } from './recent-histories.js';
import { prune } from './retention.js';
import { DAY_MS, hasCommits, homeOf, readState, type ShippingState, type Verdict } from './shipping-state.js';
import { type Position, ROOT_SHARD, type ShardId } from './types.js';
import { Uploader } from './uploader.js';

/** The unshipped journal that is retained. A Durable Object has its keys in memory, and reads the values to list them. */
export const HELD_BYTES_MAX = { directory: 2 ** 30, object: 128 * 2 ** 20 };
const RETRY_MS = { first: 1_000, max: 60_000 };
const UPLOAD: JobKind = { name: 'upload', backoff: RETRY_MS, isUrgent: true, isStored: true };
/** A full bucket stops the uploads until it has run. */
const RETENTION: JobKind = { name: 'retention', isUrgent: true };
const REPAIRS_MAX = 4;
const PRUNE_DELETES = 1_000;

export class Shipper implements LogObserver {
  /** Called at the end of {@link close}, if the archive has every commit. It must not reject. */
  onDrained: (() => Promise<void>) | undefined;
  readonly #options: ArchiveSettings;
  /** Only for its jobs, because it is closed with them. */
  readonly #bucket: ArchiveBucket;
  readonly #period: RetentionPeriod;
  readonly #uploader: Uploader;
  readonly #origin: OriginWriter;
  readonly #checks: Checks;
  readonly #overlaps = new OverlapGuard();
  readonly #restarts = new Queue();
  readonly #upload: Job;
  readonly #retention: Job;
  readonly #waker: Waker;
  /** Undefined in a Durable Object, which has no exit. */
  #lastUpload: LastUpload | undefined;
  #unwatchExit: (() => void) | undefined;
  #id: ShardId | undefined;
  /** The last batch whose write has begun. */
  #sent = 0;
  /** The batches up to this one are due. Later ones become due at {@link #dueAt}, on the waker's clock. */
  #target = -1;
  #dueAt = NEVER;
  /** The end of the log is marked once it has this batch. */
  #headAt = NEVER;
  /** Those that are uploading. Each ends with its own check. */
  #flushes = 0;
  #mayPrune = false;
  #isStarted = false;
  #ended: Error | undefined;

  private constructor(
    private readonly settings: Settings,
    private readonly primary: Primary,
    private readonly backlog: Backlog,
    private readonly openBucket: BucketOpener,
  ) {
    this.#options = settings.archive!;
    this.#bucket = openBucket(this.#options.storage);
    this.#origin = new OriginWriter(primary, backlog, () => settings.archiveHost?.name());
    this.#period = new RetentionPeriod(this.#options.days, backlog);
    this.#uploader = new Uploader(primary, backlog, this.#bucket, this.#period, this.#origin);
    this.#checks = new Checks(primary, backlog, {
      isActive: () => this.#isActive,
      audit: (scope) => this.#audit(scope),
      onChecked: () => this.#upload.update(),
    });
    const { jobs } = primary.database.persistence;
    this.#waker = jobs.waker;
    this.#upload = jobs.add(UPLOAD, { waitMs: () => this.#waitMs, step: () => this.#attempt() });
    this.#retention = jobs.add(RETENTION, {
      waitMs: () => (this.#isPruneDue ? 0 : NEVER),
      step: () => this.#prune(),
    });
  }

  /** Must precede the database's first write. It does not call the bucket. `storage` is the one below any encryption. */
  static async attach(
    settings: Settings,
    database: StoredDatabase,
    storage: StorageAdapter,
    found: Omit<Found, 'refused'>,
    { openBucket, hasCostlyListing }: { readonly openBucket: BucketOpener; readonly hasCostlyListing: boolean },
  ) {
    let state = await readState(storage, settings.name);
    // An earlier release leaves this key when it deletes a database.
    if (found.engine === undefined && hasCommits(state)) {
      await storage.delete(archiveKey(settings.name));
      state = undefined;
    }
    const primary = new Primary(database, storage, settings, found.keys, hasCostlyListing);
    const bytesMax = HELD_BYTES_MAX[hasCostlyListing ? 'object' : 'directory'];
    const backlog = new Backlog(primary, found, state, bytesMax, await homeOf(storage));
    const shipper = new Shipper(settings, primary, backlog, openBucket);
    primary.log.observe(shipper);
    return shipper;
  }

  /** Called at the end of the opening. */
  start(): void {
    const { backlog } = this;
    const [{ state }, { encryption }] = [backlog, this.primary.database];
    const lastDate = Math.max(state.uploadedAt ?? 0, state.since ?? 0);
    backlog.start();
    if (encryption !== undefined) encryption.onRewrap = () => this.#upload.update();
    this.#isStarted = true;
    // Such a host loads the database again and again, so it continues the schedule that the last load has stored.
    const continues = this.settings.archiveHost !== undefined;
    if (!backlog.isEmpty) {
      // The time of the first unshipped commit is not stored, but it has followed the last upload.
      const since = continues && backlog.shipped >= 0 ? Math.min(state.since!, state.uploadedAt!) : 0;
      this.#dueAt = this.#waker.now() + this.#options.intervalMs - Math.max(Date.now() - since, 0);
    } else if (backlog.isCreationPending) this.#setDue(this.#options.intervalMs);
    const isSetBack = this.settings.clock === 'real' && lastDate > Date.now() + OVERLAP_MS;
    if (isSetBack && readingAfter(state, backlog.stored) === undefined) this.noteClockStep(lastDate, Date.now());
    const { failure } = state;
    if (failure !== undefined) this.#upload.fail(failure, failure.count, continues ? failure.retryAt - Date.now() : 0);
    this.#upload.update();
    this.#checks.start();
    if (continues || this.primary.hasCostlyListing) return;
    const isRelaxed = this.settings.durability !== 'strict';
    this.#lastUpload = new LastUpload(this.primary, backlog, this.#bucket, () => this.#drain(), isRelaxed);
    this.#unwatchExit = watchExit(this.#lastUpload);
  }

  /** Spares later openings the bucket, even if the database is never written. */
  noteAdmission(): Promise<void> {
    this.backlog.state.isAdmitted = true;
    return this.backlog.save();
  }

  async storeLease(lease: NonNullable<ShippingState['lease']>): Promise<void> {
    const { state } = this.backlog;
    if (state.lease?.token === lease.token && state.lease.isLost === lease.isLost) return;
    state.lease = lease;
    await this.backlog.save();
  }

  get uploadedIncarnation(): string | undefined {
    const { progress, incarnation } = this.backlog.state;
    return progress && incarnation;
  }

  /** Runs the restore that creates the database. Only later commits count as its own changes. */
  async whileRestoring(restore: () => Promise<void>): Promise<void> {
    this.#uploader.restoredBatch = NEVER;
    await restore().finally(() => (this.#uploader.restoredBatch = this.backlog.stored));
  }

  /** Runs the start of a disposable server. The work that grows with its earlier incarnations follows in the background. */
  whileStarting(start: () => Promise<void>): Promise<void> {
    return this.#checks.postpone(async () => {
      await start();
      // Otherwise an exit without writes would warn of the start's last commit. A failure is retried in the background.
      this.#flushes += 1;
      await this.#ship(this.backlog.stored).catch(() => {});
      this.#flushes -= 1;
    });
  }

  /** The last commit batch in the database's own storage. */
  get storedBatch(): number {
    return this.backlog.stored;
  }

  get isBehind(): boolean {
    const { state, isLong, isStalled } = this.backlog;
    return this.#isActive && state.failure === undefined && isLong && !isStalled;
  }

  get days(): number {
    return this.#period.days;
  }

  get #waitMs(): number {
    return !this.#isActive ? NEVER : this.#hasWork ? 0 : this.#dueAt - this.#waker.now();
  }

  get #isActive(): boolean {
    return this.#isStarted && this.#ended === undefined && this.backlog.state.conflict === undefined;
  }

  /** Retention reads all incarnations, so it is postponed with the thorough check, unless a failed upload may need its space. */
  get #isPruneDue(): boolean {
    return this.#isActive && this.#mayPrune && (!this.#checks.isPostponed || this.backlog.state.failure !== undefined);
  }

  get #hasWork(): boolean {
    const { extra, failure } = this.backlog.state;
    return !this.#uploader.hasShipped(this.#target) || extra !== undefined || failure !== undefined;
  }

  async flush({ base = false, restart = false }: FlushOptions = {}): Promise<Position> {
    const { backlog, primary } = this;
    if (this.#ended !== undefined) throw this.#ended;
    // With strict durability, the acknowledged writes can be archived even while the storage rejects writes.
    await primary.database.persistence.save().catch((error) => {
      if (base || this.settings.durability !== 'strict') throw error;
    });
    this.settings.archiveHost?.checkFlush();
    const target = backlog.stored;
    if (restart) await this.#restarts.run(() => this.#restart(target, restart));
    for (let rounds = 0; rounds === 0 || !this.#uploader.hasShipped(target); rounds += 1) {
      if (rounds === REPAIRS_MAX)
        throw new StorageError('failed', 'the archive does not list the values that were uploaded to it');
      this.#flushes += 1;
      await this.#ship(target).finally(() => (this.#flushes -= 1));
      await this.#checks.run();
    }
    while (base && backlog.state.base!.group < target) {
      if (backlog.root!.group < target) await primary.checkpoint();
      else {
        backlog.addExtra();
        await this.#nextStep();
      }
    }
    return { shard: (await this.identity()).shard, ...backlog.state.progress! };
  }

  checkRestart(): Promise<void> {
    return checkFullCopy(this.primary, this.backlog);
  }

  async #restart(target: number, given: true | string): Promise<void> {
    const id = await this.identity();
    if (given !== true && given <= id.incarnation) return;
    if (given === true) await this.checkRestart();
    await this.#ship(target).catch((error) => this.backlog.state.conflict ?? Promise.reject(error));
    while (this.#upload.running ?? this.#retention.running ?? this.#checks.job.running) await this.#stepsInFlight();
    this.backlog.beginIncarnation(id, given === true ? nextIncarnation(id.incarnation, this.primary.now) : given);
    this.#id = undefined;
  }

  async #ship(target: number): Promise<void> {
    // A failure of that step may predate this call.
    await this.#upload.running?.catch(() => {});
    this.#target = Math.max(this.#target, target);
    do {
      this.#headAt = Math.min(this.#headAt, target);
      await this.#nextStep();
    } while (!this.#uploader.hasShipped(target));
  }

  #stepsInFlight(): Promise<unknown> {
    return Promise.allSettled([this.#upload.running, this.#retention.running, this.#checks.job.running]);
  }

  /** For a caller that waits. After a failure, retention goes first, because the upload may need its space. */
  async #nextStep(): Promise<void> {
    if (this.#mayPrune && this.backlog.state.failure !== undefined) await this.#retention.runIfDue();
    if (!this.#isActive) throw this.#ended ?? archiveTaken(this.backlog.state.conflict!);
    return this.#upload.run();
  }

  async #attempt(): Promise<void> {
    const { backlog } = this;
    const { state } = backlog;
    // A clock that was set back would hide the lag.
    state.since &&= Math.min(state.since, Date.now());
    if (this.#dueAt <= this.#waker.now()) this.#takeDue();
    try {
      const [id, { progress }] = [await this.identity(), state];
      if (!backlog.isEmpty) await this.settings.archiveHost?.beforeUpload();
      if (!backlog.isEmpty && !this.primary.hasCostlyListing && !this.#checks.isStarting)
        await this.#overlaps.beforeUpload(this.#bucket, id, this.#target);
      const step = () => this.#uploader.step(id, this.#target);
      const hasBase = state.extra !== undefined || state.chains.some(({ generation }) => generation > 0);
      await (this.settings.archiveHost?.admit(hasBase ? LOG_BYTES : backlog.bytes, step) ?? step());
      if (backlog.shipped >= this.#headAt) {
        this.#headAt = NEVER;
        await this.#uploader.markHead();
      }
      if (state.progress !== progress) this.#allowPruning();
      // The bucket may have returned without its values.
      if (state.failure !== undefined) backlog.outdate();
      if (this.#flushes === 0) this.#checks.afterUpload();
      if (backlog.shipped < 0 || backlog.isEmpty) this.#takeDue();
      if (state.failure === undefined) return;
      state.failure = undefined;
      await backlog.save();
    } catch (error) {
      if (this.#ended !== undefined) throw this.#ended;
      this.#overlaps.reset();
      if (isArchiveConflict(error)) await this.#diverge(error);
      else this.#noteFailure(error);
      await backlog.save();
      throw state.conflict === undefined ? error : archiveTaken(state.conflict);
    } finally {
      if (this.#ended === undefined) this.settings.archiveHost?.afterUpload();
    }
  }

  async #audit(scope: CheckScope): Promise<Verdict> {
    const { backlog, primary } = this;
    const id = await this.identity();
    const archive = new Archive(this.#bucket, id, this.#keys);
    try {
      if (id.shard === ROOT_SHARD && backlog.stored > 0 && this.#origin.isPending) await this.#origin.record(archive);
      const verdict = await new Auditor(primary, backlog, this.#origin, archive, scope).run(id.shard);
      if (backlog.state.progress !== undefined) this.#allowPruning();
      return verdict;
    } catch (error) {
      if (!isArchiveConflict(error)) throw error;
      await this.#diverge(error);
      throw archiveTaken(backlog.state.conflict!);
    }
  }

  async #diverge({ message }: Error): Promise<void> {
    this.backlog.stop(message);
    await recordDivergence(new Archive(this.#bucket, this.#id!), this.days, this.primary.now).catch(() => {});
  }

  #takeDue(): void {
    const { stored } = this.backlog;
    this.#target = stored;
    // The alarm has to cover a write in flight.
    this.#dueAt = this.#sent > stored ? this.#waker.now() + Math.max(this.#options.intervalMs, RETRY_MS.first) : NEVER;
  }

  #noteFailure(error: unknown): void {
    const { state } = this.backlog;
    const [message, count] = [messageOf(error), state.failure?.count ?? 0];
    if (count === 0)
      console.warn(`snowglobe: an upload of the database "${this.primary.label}" has failed, and is retried: ${message}`);
    this.#upload.fail(error, count + 1);
    state.failure = { message, count: count + 1, retryAt: Date.now() + this.#upload.delayMs };
    if (isFull(error)) this.#allowPruning();
  }

  #allowPruning(): void {
    this.#mayPrune =
      this.settings.archiveHost === undefined && timeUntil(this.backlog.state.pruneAt, DAY_MS, this.primary.date) <= 0;
    this.#retention.update();
  }

  /** After a failure, it waits for the next day. */
  async #prune(): Promise<void> {
    const [{ source, incarnation }, { state }] = [await this.identity(), this.backlog];
    const own = { incarnation, days: this.days };
    const now = this.primary.date;
    try {
      if (!(await prune(this.#bucket, source, { now, own, deletesMax: PRUNE_DELETES })).isDone) return;
    } catch (error) {
      if (this.#ended !== undefined) throw error;
      console.warn(`snowglobe: the archive of the database "${source}" could not be pruned: ${messageOf(error)}`);
      this.#retention.fail(error);
    }
    this.#mayPrune = false;
    state.pruneAt = now + DAY_MS;
    await this.backlog.save();
  }

  #setDue(ms: number): void {
    this.#dueAt = Math.min(this.#dueAt, this.#waker.now() + ms);
    this.#upload.update();
  }

  beforeWrite(batch: number): void {
    this.#sent = batch;
    this.backlog.beforeWrite();
    this.#setDue(this.#options.intervalMs);
  }

  beforeCommit({ batch, value }: ActionOf<'commitRoot'>): Promise<void> {
    this.beforeWrite(batch);
    return this.backlog.beforeCommit(value);
  }

  noteClockStep(from: number, to: number): void {
    const group = this.#sent || this.backlog.stored;
    addReading(this.backlog.state, { group, from: Math.floor(from), to: Math.floor(to) });
    if (group === 0 || from - to <= OVERLAP_MS) return;
    // No commit may follow, so a marker beside the head records it.
    this.#headAt = Math.min(this.#headAt, group);
    this.#setDue(0);
    void this.backlog.save();
  }

  onBatches(stored: Batches): void {
    const { backlog } = this;
    backlog.onBatches(stored);
    // The bytes of an upload in flight still count.
    this.#setDue(backlog.bytes >= LOG_BYTES * (backlog.shipped < this.#target ? 2 : 1) ? 0 : this.#options.intervalMs);
  }

  onRoot(stored: ActionOf<'commitRoot'>): void {
    this.backlog.onRoot(stored);
    if (stored.commits) this.#setDue(0);
  }

  heldFrom(retained: Retained): number {
    return this.backlog.heldFrom(retained);
  }

  onEvent(event: DatabaseEvent, error: unknown): void {
    this.primary.onEvent(event, error);
    if (event.kind === 'outage' && event.isFinal) this.#abort(error as Error);
  }

  incarnation(): Promise<string> {
    return this.backlog.incarnation();
  }

  get lastLog(): number | undefined {
    return this.backlog.state.progress?.log;
  }

  get forkedIncarnation(): string | undefined {
    const { fork, incarnation } = this.backlog.state;
    return fork && incarnation;
  }

  async identity(): Promise<ShardId> {
    if (this.#id === undefined) {
      const {
        source = this.settings.name,
        shard = ROOT_SHARD,
        incarnation,
      } = (await this.settings.archiveHost?.identity()) ?? {};
      const id = {
        source,
        shard,
        incarnation: (this.backlog.state.fork ? undefined : incarnation) ?? (await this.incarnation()),
      };
      this.#id ??= id;
    }
    return this.#id;
  }

  /** A new view of the bucket, which stays usable after {@link stop}. */
  async archive(): Promise<Archive> {
    return new Archive(this.openBucket(this.#options.storage), await this.identity(), this.#keys);
  }

  /** The current one comes first. */
  get #keys(): MasterKey[] {
    const { encryption } = this.primary.database;
    return [...new Set([...(encryption ? [encryption.masterKey] : []), ...masterKeys(this.settings)])];
  }

  async refreshVerdict(): Promise<void> {
    const hadKey = !this.#uploader.isKeyPending;
    await this.identity().catch(() => {});
    // A restore ends the conflict that it was meant to resolve.
    if (this.#id?.shard === ROOT_SHARD && this.backlog.stored > 0 && this.#origin.isPending) this.backlog.outdate();
    await this.#checks.refresh();
    // A key that the bucket has lost would otherwise be reported as a pending rotation.
    if (hadKey && this.#uploader.isKeyPending) await this.#upload.runIfDue();
  }

  verdict(): ArchiveVerdict {
    return { ...this.#checks.report(), incarnation: this.#id?.incarnation };
  }

  recheck(): void {
    this.backlog.outdate();
    this.#checks.job.update();
    void this.backlog.save();
  }

  get #isUnproven(): boolean {
    const { progress, isAdmitted, fork } = this.backlog.state;
    return !progress && !isAdmitted && !fork && !this.primary.isRestoring && this.primary.use(lineageOf) === undefined;
  }

  status(): ShippingStatus {
    const { state, bytes, isEmpty } = this.backlog;
    const error = state.conflict ?? state.failure?.message;
    return {
      intervalMs: this.#options.intervalMs,
      unshippedBytes: bytes,
      ...(!isEmpty && { unshippedSince: state.since! }),
      ...(error !== undefined && { error }),
      ...(state.conflict !== undefined && { isStopped: true }),
      ...(this.#isUnproven && { isUnproven: true }),
      ...(this.backlog.isRestoring && { isRestoring: true }),
      ...(this.#uploader.isKeyPending && { isKeyPending: true }),
      ...(this.#uploader.hasFoundDamage && { hasFoundDamage: true }),
      ...(state.gap && { gap: state.gap }),
    };
  }

  /** Uploads what it can. The next opening uploads the rest. */
  async close(): Promise<void> {
    const wasOpen = this.#ended === undefined;
    await this.#endAfter(() => this.#drain());
    if (wasOpen) this.#lastUpload?.onClosed();
    if (wasOpen && this.onDrained && this.backlog.isEmpty) await this.onDrained();
  }

  async #drain(): Promise<void> {
    if (!this.backlog.isEmpty || this.#sent > 0 || this.backlog.isCreationPending) await this.#ship(this.backlog.stored);
    if (this.#options.restoreIfEmpty) {
      await this.#checks.job.running?.catch(() => {});
      // Later servers may have started meanwhile, and the next one must not overlook these uploads.
      this.#checks.coverUploads();
      if (this.#mayPrune) this.#checks.expedite();
    }
    do {
      while (this.#waitMs <= 0) await this.#nextStep();
      await this.#checks.job.runIfDue();
    } while (this.#waitMs <= 0);
    while (this.#retention.waitMs <= 0) await this.#retention.run();
  }

  async stop(): Promise<void> {
    this.#ended ??= new DatabaseClosedError();
    await this.#endAfter(() => this.#stepsInFlight());
    await this.backlog.close();
  }

  abandon(): Promise<void> {
    this.#abort(new DatabaseClosedError());
    return this.backlog.close();
  }

  async #endAfter(work: () => Promise<unknown>): Promise<void> {
    await new Promise<void>((resolve) => {
      const cancel = deadlineTimer(resolve, CLOSE_MS);
      work()
        .finally(cancel)
        .then(
          () => resolve(),
          () => resolve(),
        );
    });
    this.#abort(new DatabaseClosedError());
  }

  #abort(reason: Error): void {
    this.#ended ??= reason;
    this.#unwatchExit?.();
    this.#bucket.close(reason);
    this.primary.cancel(reason);
    this.#upload.close();
    this.#retention.close();
    this.#checks.job.close();
  }
}
