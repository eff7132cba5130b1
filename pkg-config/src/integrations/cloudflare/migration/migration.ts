// The options `version` and `upgrade` of a `SnowglobeObject`. See "Migrations" in docs/internals/durable-objects.md.
import { lazyModule } from '../../../api/lazy-modules.js';
import type { Report } from '../../../api/status/report.js';
import { backoffMs } from '../../../base/backoff.js';
import { withCause } from '../../../base/cause.js';
import { DatabaseClosedError } from '../../../base/errors.js';
import { hostMicrotask } from '../../../base/host-timers.js';
import { storageError } from '../../../base/storage-error.js';
import type { Backend, EncodedRequest } from '../../../database/engine/backend.js';
import { blockingJob } from '../../../database/engine/restore-state.js';
import { schemaState } from '../../../database/engine/schema-version.js';
import type { Session } from '../../../database/engine/session.js';
import type { Settings } from '../../../database/options/options.js';
import { putRecord } from '../../../hosts/durable-object/durable-object.js';
import type { ObjectDatabase } from '../../../hosts/durable-object/object-database.js';
import type { ObjectStorage } from '../platform.js';
import { FlatView } from '../request-view.js';
import { Attempt, attemptOf } from './attempt.js';
import { type Rejection, type Waiter, Waiters } from './waiters.js';

const KEY = 'snowglobe/upgrade';
const RETRY_MS = { first: 1_000, max: 5 * 60_000 };

/** The unfinished attempts. It is stored, so fields can only be added. It omits the error, which may quote encrypted data. */
interface Attempts {
  readonly version: number;
  readonly count: number;
  /** In epoch milliseconds. */
  readonly retryAt: number;
}

export interface MigrationHost {
  readonly storage: ObjectStorage;
  readonly database: ObjectDatabase;
  readonly version: number;
  readonly upgrade: Settings['upgrade'];
  /** Returns the `db` for `upgrade`. */
  open(backend: Backend): { close(): Promise<void> };
  /** Adds what the template has and the database lacks. */
  applyTemplate(session: Session): Promise<void>;
  onComplete(): void;
}

const retryTime = (count: number): number => Date.now() + (count === 1 ? 0 : backoffMs(RETRY_MS, count - 2));
const messageOf = (error: unknown): string => (error instanceof Error ? error.message : String(error));

/** It shows no data, and precedes `status()` over HTTP. */
function isAccessCheck({ operation, bytes }: EncodedRequest): boolean {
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
  #attempt: Attempt | undefined;
  /** The session on which it began. An open live query starts it before {@link attach}. */
  #firstSession: WeakSet<Session> | undefined;
  /** Ends the attempt's part in the stored version. */
  #stopWatching: (() => void) | undefined;
  #attempts: Attempts | undefined;
  /** The error of this instance's last attempt. */
  #failure: { readonly cause: unknown } | undefined;
  /** As of the last engine, if there was one. */
  #wasCurrent = false;

  constructor(host: MigrationHost) {
    this.#host = host;
    this.#waiters = new Waiters(host.database.pauses);
  }

  /** Follows a new engine, before any request. */
  async attach(session: Session, isUnchanged: boolean): Promise<void> {
    // It would store the version without its earlier writes.
    if (!isUnchanged && !this.#firstSession?.has(session))
      this.#abort({ message: 'The upgrade was interrupted, because the storage has lost some of its writes. Retry' });
    if (this.#attempt !== undefined || this.#isCurrent(session)) return;
    const stored = (await this.#host.storage.get(KEY)) as Attempts | undefined;
    if (!isUnchanged || this.#attempts === undefined)
      this.#attempts = stored?.version === this.#host.version ? stored : undefined;
  }

  /** A restore rejects all requests by itself, and brings its own version. */
  #isCurrent(session: Session): boolean {
    const { version, target } = session.use(schemaState);
    this.#wasCurrent = (version === this.#host.version && target === version) || session.use(blockingJob) !== undefined;
    return this.#wasCurrent;
  }

  #newerVersion(session: Session): Rejection | undefined {
    const [{ target }, { version }] = [session.use(schemaState), this.#host];
    if (target <= version) return undefined;
    return { message: `The database has version ${target}, but options() returns version ${version}` };
  }

  get #lastFailure(): Rejection {
    const message = `The upgrade to version ${this.#host.version} has failed, and a later request retries it`;
    return this.#failure === undefined
      ? { message: `${message}. The object's log has the cause` }
      : { message, ...this.#failure };
  }

  /** See `ReloadingBackend.hold`. It starts the upgrade. */
  hold(request: EncodedRequest, resume: () => void, fail: (error: Error) => void): (() => void) | undefined {
    const { session } = this.#host.database.backend;
    const owner = attemptOf(request);
    if (owner?.state === 'aborted') {
      hostMicrotask(() => fail(new DatabaseClosedError()));
      return () => {};
    }
    // `onStream()` reads at each wake. Its deliveries wait instead.
    if (owner?.state === 'running' || request.operation === 'GetRecords' || session === undefined) return undefined;
    if ((this.#attempt === undefined && this.#isCurrent(session)) || isAccessCheck(request)) return undefined;
    const reject = (rejection: Rejection) => hostMicrotask(() => fail(this.#error(rejection)));
    return this.#wait(session, request, { bytes: request.bytes.length, resume, reject });
  }

  /** For other work that counts as a request. It rejects as a request does, and is undefined if there is nothing to wait for. */
  admit(): Promise<void> | undefined {
    const { database } = this.#host;
    const { session } = database.backend;
    if (this.#attempt === undefined && (session?.isOpen ? this.#isCurrent(session) : this.#wasCurrent)) return undefined;
    return new Promise((resume, fail) => {
      const waiter: Waiter = { bytes: 0, resume, reject: (rejection) => fail(this.#error(rejection)) };
      const wait = (loaded: Session) =>
        this.#attempt === undefined && this.#isCurrent(loaded) ? resume() : this.#wait(loaded, waiter, waiter);
      database.whenReady(() => wait(database.backend.session!)).catch(fail);
    });
  }

  #error({ message, cause }: Rejection): Error {
    const { backend } = this.#host.database;
    if (cause === undefined) return backend.serviceError('ServiceUnavailable', 503, message);
    return withCause(backend.serviceError('ServiceUnavailable', 503, `${message}: ${messageOf(cause)}`), cause);
  }

  #wait(session: Session, request: object, waiter: Waiter): () => void {
    const { pauses } = this.#host.database;
    // The pause of an upgrade cannot end inside a critical section, nor can its wait for the disk.
    pauses.interrupt(pauses.isInSection);
    if (pauses.isInSection) pauses.repeatSyncs();
    if (this.#attempt === undefined) {
      const waitMs = (this.#attempts?.retryAt ?? 0) - Date.now();
      // A longer wait follows a correction of the clock.
      const rejection = this.#newerVersion(session) ?? (waitMs > 0 && waitMs <= RETRY_MS.max ? this.#lastFailure : undefined);
      if (rejection !== undefined) {
        waiter.reject(rejection);
        return () => {};
      }
      this.#attempt = new Attempt(this.#host.database.backend, pauses);
      this.#firstSession = new WeakSet([session]);
      void this.#run(this.#attempt, session.use(schemaState).version);
    }
    return this.#waiters.add(request, waiter);
  }

  /** It never rejects. */
  async #run(attempt: Attempt, fromVersion: number): Promise<void> {
    const { database, storage, version } = this.#host;
    const count = (this.#attempts?.count ?? 0) + 1;
    // A restore may begin while the database is empty, and must not get this attempt's version.
    const stopWatching = database.backend.onChange(() => {
      const { session } = database.backend;
      if (session?.isOpen && !database.backend.hasFailed && blockingJob(session.engine) !== undefined) this.#abort();
    }, false);
    this.#stopWatching = stopWatching;
    try {
      const { markOnChange, storeVersion } = await lazyModule('storing');
      const mark = (): void => {
        const stopMarking = markOnChange(database.backend, version);
        this.#stopWatching = () => [stopWatching(), stopMarking()];
      };
      await this.#upgrade(attempt, fromVersion, count, mark);
      await storeVersion(attempt.backend, database.settings.name, version);
      attempt.check();
      if (this.#host.upgrade !== undefined) await storage.delete(KEY).catch(() => {});
      attempt.check();
      attempt.state = 'completed';
      this.#attempts = this.#failure = undefined;
      this.#end();
      this.#host.onComplete();
    } catch (cause) {
      if (this.#attempt !== attempt) return;
      attempt.abort();
      console.error(`snowglobe: the upgrade to version ${version} has failed`, cause);
      // Those requests may still change data, which has to lock out lower versions.
      await attempt.settled();
      if (this.#attempt !== attempt) return;
      this.#attempts = { version, count, retryAt: retryTime(count) };
      this.#failure = { cause };
      this.#end(this.#lastFailure);
    }
  }

  async #upgrade(attempt: Attempt, fromVersion: number, count: number, mark: () => void): Promise<void> {
    const { database, storage, upgrade, version } = this.#host;
    if (upgrade === undefined) return;
    attempt.check();
    // Nothing else survives a reset, as at the CPU limit.
    await putRecord(storage, KEY, { version, count, retryAt: retryTime(count) } satisfies Attempts)
      .then(() => database.pauses.sync(storage))
      .catch((error) => {
        const cause = storageError('the Durable Object', error);
        if (cause.reason !== 'full') throw cause;
        throw new Error('the object is full. Deploy without version, and free space', { cause });
      });
    const applyTemplate = () =>
      attempt.backend.control('database.version', [], (session) => session.track(this.#host.applyTemplate(session)));
    // The load or a restore may not have completed it, and an earlier attempt may have deleted a table that it redefines.
    await applyTemplate();
    attempt.check();
    mark();
    const db = this.#host.open(attempt.backend);
    try {
      await upgrade(db, fromVersion);
      attempt.check();
    } catch (error) {
      // Ends its subscriptions.
      db.close().catch(() => {});
      throw error;
    }
    await applyTemplate();
  }

  #end(rejection?: Rejection): void {
    this.#stopWatching?.();
    this.#attempt = this.#stopWatching = undefined;
    this.#waiters.end(rejection);
  }

  #abort(rejection: Rejection = { message: 'The database is being restored' }): void {
    this.#attempt?.abort();
    this.#end(rejection);
  }

  /** Called before the stored data is deleted. */
  reset(): void {
    this.#abort({ message: 'The database was deleted' });
    this.#attempts = this.#failure = undefined;
    this.#wasCurrent = true;
  }

  /** Called when a restore has replaced the data, to which the earlier failures do not apply. */
  async forgetFailures(): Promise<void> {
    this.#attempts = this.#failure = undefined;
    await this.#host.storage.delete(KEY).catch(() => {});
  }

  addProblems(report: Report, session: Session): void {
    if (this.#attempt === undefined && this.#isCurrent(session)) return;
    const newer = this.#newerVersion(session);
    if (newer !== undefined) report.add('critical', 'upgradeFailed', newer.message, 'Deploy a higher version, or none');
    else if (this.#attempts !== undefined) {
      report.add(
        'critical',
        'upgradeFailed',
        this.#error(this.#lastFailure).message,
        'Correct upgrade(), or deploy without version',
      );
    }
    if (this.#attempt !== undefined)
      report.add('warning', 'upgrading', `The upgrade to version ${this.#host.version} is running`, 'Wait');
  }
}
