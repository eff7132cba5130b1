// The options `version` and `upgrade` of a `SnowglobeObject`. See docs/internals/upgrades.md.

import type { Report } from '../../../../api/status/report.js';
import { runUpgrade } from '../../../../api/upgrade-steps.js';
import { withCause } from '../../../../base/cause.js';
import { messageOf } from '../../../../base/error-reason.js';
import { DatabaseClosedError } from '../../../../base/errors.js';
import { hostMicrotask } from '../../../../base/host-timers.js';
import { StorageError, storageError } from '../../../../base/storage-error.js';
import type { Backend, EncodedRequest } from '../../../../database/engine/backend.js';
import { blockingJob } from '../../../../database/engine/restore-state.js';
import { isIncomplete, type SchemaPolicy, schemaPolicy } from '../../../../database/engine/schema-policy.js';
import { schemaState } from '../../../../database/engine/schema-version.js';
import type { Session } from '../../../../database/engine/session.js';
import type { ControlTask } from '../../../../database/engine/switching-backend.js';
import type { Settings } from '../../../../database/options/options.js';
import { putRecord } from '../../../../hosts/durable-object/durable-object.js';
import type { ObjectDatabase } from '../../../../hosts/durable-object/object-database.js';
import type { ObjectStorage } from '../../platform.js';
import { FlatView } from '../../request-view.js';
import { RETRY_MS_MAX } from '../alarm.js';
import type { PolicySource } from '../schema.js';
import { Attempt, attemptOf } from './attempt.js';
import { type Attempts, attemptsOf, type Initiator, retryTime, storageWaitMs } from './retries.js';
import { type Rejection, type Waiter, Waiters } from './waiters.js';

const KEY = 'snowglobe/upgrade';
/** The alarms that resume an attempt after a reset. They also keep the object awake, which must end if `upgrade` hangs. */
const WATCH_MS = { interval: 60_000, total: 15 * 60_000 };
const ROLLBACK = 'see "Roll back a release" in docs/guide/schema.md';
const FREE_SPACE =
  'version and upgrade for this tenant only, and free space. ' +
  'If it has no version yet, TTL deletes its expired items meanwhile, including a TTL that the template adds';
/** From so many resets in a row, the upgrade probably exceeds a limit of the host. */
const RESETS_MAX = 3;
/** An evicted attempt is repeated without a backoff, unless so many in a row suggest that it causes the evictions itself. */
const EVICTIONS_MAX = 8;
/** These control methods show no data. */
const OPEN_CONTROLS = /^database\.(status|storageStats|sleep)$/;
const RESTORING: Rejection = { message: 'The database is being restored' };

export interface MigrationHost {
  readonly storage: ObjectStorage;
  readonly database: ObjectDatabase;
  readonly version: number;
  readonly upgrade: Settings['upgrade'];
  /** Returns the `db` for `upgrade`. */
  open(backend: Backend): { close(): Promise<void> };
  /** Adds what the template has and the database lacks. */
  applyTemplate(session: Session, policyOf: PolicySource): Promise<void>;
  /** @throws Error if a primary key is not the template's */
  checkKeys(session: Session): void;
  /** Stores the digest of a template that was applied inside the attempt. It never rejects. */
  markTemplate(): Promise<void>;
  /** Deletes expired items, as a load does. It never rejects. */
  sweep(session: Session): Promise<void>;
  onComplete(): void;
}

/** An object's limit cannot be raised. */
function withRemedies(cause: unknown): unknown {
  if (!(cause instanceof StorageError) || cause.reason !== 'full') return cause;
  const message = 'the object is too full for both the old and the upgraded items';
  return new Error(`${message}. Return atomicUpgrade: false if the steps are idempotent, or omit ${FREE_SPACE}`, { cause });
}

/** It shows no data, and precedes `status()` over HTTP. */
export function isAccessCheck({ operation, bytes }: EncodedRequest): boolean {
  try {
    return !operation && new FlatView(bytes).member('check') !== undefined;
  } catch {
    // The engine reports what is wrong with it.
    return false;
  }
}

export class Migration {
  readonly #host: MigrationHost;
  readonly #waiters: Waiters;
  /** Without `upgrade`, only the version changes. */
  readonly #isAtomic: boolean;
  #attempt: Attempt | undefined;
  /** The calls of {@link withoutAttempt} that have not ended. */
  #restores = 0;
  /** The session on which it began. An open live query starts it before {@link attach}. */
  #firstSession: WeakSet<Session> | undefined;
  /** Ends the attempt's part in the stored version. */
  #stopWatching: (() => void) | undefined;
  #attempts: Attempts | undefined;
  /** The error of this instance's last attempt. */
  #failure: { readonly cause: unknown; readonly time: number } | undefined;
  /** Whether the last attempt was evicted, as when a neighbour exceeds the CPU limit. */
  #wasEvicted = false;
  /** As of the last engine, if there was one. */
  #stored: SchemaPolicy['stored'] = 'older';

  constructor(host: MigrationHost) {
    this.#host = host;
    this.#waiters = new Waiters(host.database.pauses);
    this.#isAtomic = host.upgrade !== undefined && host.database.settings.atomicUpgrade;
    host.database.onAttemptLost = (reason, isEviction) => {
      // Otherwise it has failed, and is being discarded.
      if (this.#attempt?.state !== 'running') return;
      this.#abort(isEviction ? 'evicted' : { message: `The upgrade was interrupted, because ${reason.message}. Retry` });
      this.#wasEvicted = isEviction;
      // The next load reads them.
      this.#attempts = this.#failure = undefined;
    };
  }

  /** Follows a new engine, before any request. */
  async attach(session: Session, isUnchanged: boolean): Promise<void> {
    // It would store the version without its earlier writes.
    const isDiscarding = this.#isAtomic && this.#attempt?.state === 'aborted';
    if (!isUnchanged && !isDiscarding && !this.#firstSession?.has(session))
      this.#abort({ message: 'The upgrade was interrupted, because the storage has lost some of its writes. Retry' });
    if (this.#attempt !== undefined || this.#isCurrent(session)) return;
    const stored = (await this.#host.storage.get(KEY)) as Attempts | undefined;
    if (!isUnchanged || this.#attempts === undefined)
      this.#attempts = stored?.version === this.#host.version ? stored : undefined;
  }

  /** Whether a new engine continues a running `upgrade`. It never continues an atomic one. */
  get isInUpgrade(): boolean {
    return !this.#isAtomic && this.#attempt?.isInUpgrade === true;
  }

  /** Whether the engine may have changes that only their attempt may see. */
  get isPrivate(): boolean {
    return this.#isAtomic && this.#attempt !== undefined;
  }

  policyOf(session: Session, awaitsUpgrade = false): SchemaPolicy {
    return schemaPolicy(session.use(schemaState), { version: this.#host.version, awaitsUpgrade });
  }

  /** A restore rejects all requests by itself, and brings its own version. */
  #isCurrent(session: Session): boolean {
    const { stored } = this.policyOf(session);
    this.#stored = stored !== 'current' && session.use(blockingJob) !== undefined ? 'current' : stored;
    return this.#stored === 'current';
  }

  #newerVersion(session: Session): Rejection | undefined {
    if (this.policyOf(session).stored !== 'newer') return undefined;
    return {
      message: `The database has version ${session.use(schemaState).target}, but options() returns version ${this.#host.version}`,
    };
  }

  #retryTime(initiator: Initiator): number {
    if (this.#wasEvicted && (this.#attempts?.resets ?? 0) < EVICTIONS_MAX) return 0;
    const [time, failure] = [retryTime(this.#attempts, initiator), this.#failure];
    return initiator === 'background' && failure ? Math.max(time, failure.time + storageWaitMs(failure.cause)) : time;
  }

  /** When background work that waits for the upgrade needs the alarm, in epoch milliseconds. Undefined if nothing has to wait. */
  get backgroundTime(): number | undefined {
    const now = Date.now();
    if (this.#attempt !== undefined)
      return now + (now - this.#attempt.startedAt < WATCH_MS.total ? WATCH_MS.interval : RETRY_MS_MAX);
    if (this.#stored === 'current') return undefined;
    // The deployment that ends a rollback wakes no object.
    return this.#stored === 'newer' ? now + RETRY_MS_MAX : this.#retryTime('background');
  }

  get #lastFailure(): Rejection {
    const message = `The upgrade to version ${this.#host.version} has failed, and a later request retries it`;
    return this.#failure === undefined
      ? { message: `${message}. The object's log has the cause` }
      : { message, cause: this.#failure.cause };
  }

  /** See `ReloadingBackend.hold`. It starts the upgrade. */
  hold(request: EncodedRequest, resume: () => void, fail: (error: Error) => void): (() => void) | undefined {
    const { session } = this.#host.database.backend;
    const owner = attemptOf(request.bytes);
    if (owner?.state === 'aborted') {
      hostMicrotask(() => fail(new DatabaseClosedError()));
      return () => {};
    }
    if (owner?.state === 'running' || session === undefined) return undefined;
    // `onStream()` reads at each wake, so that starts no upgrade. Its deliveries do.
    if (request.operation === 'GetRecords') return this.#holdSubscription(resume);
    if ((this.#attempt === undefined && this.#isCurrent(session)) || isAccessCheck(request)) return undefined;
    const reject = (rejection: Rejection) => hostMicrotask(() => fail(this.#error(rejection)));
    return this.#wait(session, request, { bytes: request.bytes.length, resume, reject }, 'request');
  }

  /** See `ReloadingBackend.holdControl`. It starts no upgrade. */
  holdControl(task: ControlTask, resume: () => void, fail: (error: Error) => void): (() => void) | undefined {
    const { session } = this.#host.database.backend;
    if (!this.isPrivate || attemptOf(task.args) !== undefined || OPEN_CONTROLS.test(task.name) || session === undefined)
      return undefined;
    if (task.name === 'database.version' && this.policyOf(session).stored === 'older') return undefined;
    if (task.name === 'database.position' || task.name === 'database.streamsAdvanced') return this.#holdSubscription(resume);
    const reject = (rejection: Rejection) => hostMicrotask(() => fail(this.#error(rejection)));
    return this.#wait(session, task, { bytes: 0, resume, reject }, 'request');
  }

  /** An error would end the subscription. So it waits without a limit, and continues in whichever version is stored then. */
  #holdSubscription(resume: () => void): (() => void) | undefined {
    if (!this.isPrivate) return undefined;
    let isCancelled = false;
    void this.#attempt!.ended.promise.then(() => isCancelled || resume());
    return () => {
      isCancelled = true;
    };
  }

  /** Runs the start of a restore, which must see the stored data, and store its job. */
  async withoutAttempt(restore: () => Promise<void>): Promise<void> {
    if (!this.#isAtomic) return restore();
    this.#restores += 1;
    try {
      const attempt = this.#attempt;
      if (attempt?.state === 'running') await this.#fail(attempt, new Error('restore() has interrupted it'));
      else await attempt?.ended.promise;
      await restore();
    } finally {
      this.#restores -= 1;
    }
  }

  /** For other work that needs the upgrade. It rejects as a request does, and is undefined if there is nothing to wait for. */
  admit(initiator: Initiator): Promise<void> | undefined {
    const { database } = this.#host;
    const { session } = database.backend;
    if (this.#attempt === undefined && (session?.isOpen ? this.#isCurrent(session) : this.#stored === 'current'))
      return undefined;
    return new Promise((resume, fail) => {
      const enter = (): void => void database.whenReady(wait).catch(fail);
      const waiter: Waiter = {
        bytes: 0,
        resume: () => (database.backend.session?.isOpen ? wait() : enter()),
        reject: (rejection) => fail(this.#error(rejection)),
      };
      const wait = (): void => {
        const loaded = database.backend.session!;
        if (this.#attempt === undefined && this.#isCurrent(loaded)) resume();
        else this.#wait(loaded, waiter, waiter, initiator);
      };
      enter();
    });
  }

  #error({ message, cause }: Rejection): Error {
    const { backend } = this.#host.database;
    if (cause === undefined) return backend.serviceError('ServiceUnavailable', 503, message);
    return withCause(backend.serviceError('ServiceUnavailable', 503, `${message}: ${messageOf(cause)}`), cause);
  }

  #wait(session: Session, request: object, waiter: Waiter, initiator: Initiator): () => void {
    const { pauses } = this.#host.database;
    // The pause of an upgrade cannot end inside a critical section, nor can its wait for the disk.
    pauses.interrupt(pauses.isInSection);
    if (pauses.isInSection) pauses.repeatSyncs();
    if (this.#attempt === undefined) {
      const rejection =
        (this.#restores > 0 ? RESTORING : this.#newerVersion(session)) ??
        (this.#retryTime(initiator) > Date.now() ? this.#lastFailure : undefined);
      if (rejection !== undefined) {
        waiter.reject(rejection);
        return () => {};
      }
      this.#attempt = new Attempt(this.#host.database.backend, pauses, session.use(schemaState));
      this.#wasEvicted = false;
      this.#firstSession = new WeakSet([session]);
      void this.#run(this.#attempt);
    }
    return this.#waiters.add(request, waiter);
  }

  /** It never rejects. */
  async #run(attempt: Attempt): Promise<void> {
    const { database, storage, upgrade, version } = this.#host;
    // A restore may begin while the database is empty, and must not get this attempt's version.
    const stopWatching = database.backend.onChange(() => {
      const { session } = database.backend;
      if (session?.isOpen && !database.backend.hasFailed && blockingJob(session.engine) !== undefined) this.#abort();
    }, false);
    this.#stopWatching = stopWatching;
    try {
      if (upgrade !== undefined) await this.#storeAttempt(attempt);
      await runUpgrade({
        isAtomic: this.#isAtomic,
        backend: attempt.backend,
        name: database.settings.name,
        version,
        upgrade: upgrade && (() => this.#withDatabase(attempt, (db) => upgrade(db, attempt.base.version))),
        applyTemplate: async (awaitsUpgrade) => {
          // Without `upgrade`, the load has held nothing back.
          if (upgrade !== undefined) await this.#applyTemplate(attempt, awaitsUpgrade);
          if (!awaitsUpgrade) await attempt.backend.control('database.version', [], this.#host.checkKeys);
        },
        onMarking: (stopMarking) => (this.#stopWatching = () => [stopWatching(), stopMarking()]),
      });
      attempt.check();
      await this.#host.markTemplate();
      if (upgrade !== undefined) await storage.delete(KEY).catch(() => {});
      const { session } = database.backend;
      if (session?.isOpen) await this.#host.sweep(session);
      attempt.check();
      attempt.state = 'completed';
      this.#complete();
    } catch (error) {
      if (this.#attempt !== attempt || attempt.state === 'aborted') return;
      const cause = this.#isAtomic ? withRemedies(error) : error;
      console.error(`snowglobe: the upgrade to version ${version} has failed`, cause);
      await this.#fail(attempt, cause);
    }
  }

  #complete(): void {
    this.#attempts = this.#failure = undefined;
    this.#end();
    this.#host.onComplete();
  }

  /** It never rejects. */
  async #fail(attempt: Attempt, cause: unknown): Promise<void> {
    const { storage, version } = this.#host;
    attempt.abort();
    // Those requests may still change data, which has to lock out lower versions. A discard ends them.
    const isCommitted = this.#isAtomic ? await this.#discard(attempt) : await attempt.settled().then(() => false);
    const attempts = attemptsOf(version, this.#count);
    // The stored record counts this attempt as a reset.
    if (this.#isAtomic && this.#attempt === attempt)
      await (isCommitted ? storage.delete(KEY) : putRecord(storage, KEY, attempts)).catch(() => {});
    if (this.#attempt !== attempt) return;
    if (isCommitted) return this.#complete();
    this.#attempts = attempts;
    this.#failure = { cause, time: Date.now() };
    this.#end(this.#lastFailure);
  }

  /** Returns to the stored state. Resolves with whether that has the new version, as it may after a failed write of the root. */
  async #discard(attempt: Attempt): Promise<boolean> {
    const { database } = this.#host;
    await database.discardAttempt();
    let isCommitted = false;
    const check = () => (isCommitted = this.#isCurrent(database.backend.session!));
    // After `destroy()`, a load would create a database. If it fails, the next request repeats it.
    if (this.#attempt === attempt) await database.whenReady(check).catch(() => {});
    return isCommitted;
  }

  /** The number of the running attempt. */
  get #count(): number {
    return (this.#attempts?.count ?? 0) + 1;
  }

  /** Nothing else survives a reset, as at the CPU limit. */
  async #storeAttempt(attempt: Attempt): Promise<void> {
    const { database, storage, version } = this.#host;
    attempt.check();
    const resets = this.#isAtomic ? (this.#attempts?.resets ?? 0) + 1 : 0;
    await putRecord(storage, KEY, attemptsOf(version, this.#count, resets))
      .then(() => database.pauses.sync(storage))
      .catch((error) => {
        const cause = storageError('the Durable Object', error);
        if (cause.reason !== 'full') throw cause;
        throw new Error(`the object is full. Omit ${FREE_SPACE}`, { cause });
      });
  }

  #applyTemplate(attempt: Attempt, awaitsUpgrade: boolean): Promise<void> {
    // After a large backfill, the alarm applies the rest. The attempt may have failed by then.
    const policyOf = (session: Session) => this.policyOf(session, awaitsUpgrade || attempt.state === 'aborted');
    return attempt.backend.control('database.version', [], (session) =>
      session.track(this.#host.applyTemplate(session, policyOf)),
    );
  }

  async #withDatabase(attempt: Attempt, use: (db: object) => unknown): Promise<void> {
    const db = this.#host.open(attempt.backend);
    try {
      attempt.isInUpgrade = true;
      await use(db);
      attempt.isInUpgrade = false;
      attempt.check();
    } catch (error) {
      // Ends its subscriptions.
      db.close().catch(() => {});
      throw error;
    }
  }

  #end(rejection?: Rejection | 'evicted'): void {
    this.#stopWatching?.();
    this.#attempt?.ended.resolve();
    this.#attempt = this.#stopWatching = undefined;
    this.#waiters.end(rejection);
  }

  #abort(rejection: Rejection | 'evicted' = RESTORING): void {
    this.#attempt?.abort();
    this.#end(rejection);
  }

  /** Called before the stored data is deleted. */
  reset(): void {
    this.#abort({ message: 'The database was deleted' });
    this.#attempts = this.#failure = undefined;
    this.#stored = 'current';
  }

  /** Called when a restore has replaced the data, to which the earlier failures do not apply. */
  async forgetFailures(): Promise<void> {
    this.#attempts = this.#failure = undefined;
    await this.#host.storage.delete(KEY).catch(() => {});
  }

  addProblems(report: Report, session: Session): void {
    if (this.#attempt === undefined && this.#isCurrent(session)) return;
    const newer = this.#newerVersion(session);
    const resets = this.#isAtomic ? (this.#attempts?.resets ?? 0) : 0;
    if (newer !== undefined)
      report.add(
        'critical',
        'upgradeFailed',
        newer.message,
        `Deploy at least that version, with its template and steps: ${ROLLBACK}`,
      );
    else if (resets >= RESETS_MAX) {
      report.add(
        'critical',
        'upgradeFailed',
        `The upgrade to version ${this.#host.version} was interrupted ${resets} times in a row. It may exceed a limit of the object`,
        'Deploy the previous release, or migrate in pages (see "Without a pause" in docs/guide/schema.md), ' +
          'or make the steps idempotent and return atomicUpgrade: false from options()',
      );
    } else if (this.#attempts !== undefined) {
      // A running attempt marks its engine as incomplete.
      const isIntact = this.#isAtomic && !isIncomplete(this.#attempt?.base ?? session.use(schemaState));
      report.add(
        'critical',
        'upgradeFailed',
        this.#error(this.#lastFailure).message,
        isIntact
          ? 'It has changed nothing. Correct upgrade(), or deploy the previous release'
          : `Correct upgrade(), and keep version and the template: ${ROLLBACK}`,
      );
    }
    if (this.#attempt !== undefined)
      report.add('warning', 'upgrading', `The upgrade to version ${this.#host.version} is running`, 'Wait');
  }
}
