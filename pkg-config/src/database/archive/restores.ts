// The restore jobs of one engine: a single owner, or the root of a spread database.
//
// A job is stored before its tables are created, and removed after they are activated. Its cursor follows the rows that it covers. Rows are
// after-images, so repeating them from an earlier cursor gives the same result.

import { backoffMs } from '../../base/backoff.js';
import { DynamoDBServiceException } from '../../base/errors.js';
import { delay, elapsedMs } from '../../base/host-timers.js';
import type { TimeOptions } from '../../base/restore-point.js';
import { StorageError } from '../../base/storage-error.js';
import {
  addJob,
  hasExpired,
  hasWork,
  type JobHeader,
  type JobState,
  jobState,
  removeJob,
  retriedErrors,
  setJobState,
  setRestoredTables,
  storedJobs,
  unfilledTables,
} from '../engine/restore-state.js';
import { setSchemaState, updateSweeps } from '../engine/schema-version.js';
import type { Session } from '../engine/session.js';
import { type Job as BackgroundJob, type JobKind, NEVER } from '../jobs/job.js';
import type { Jobs } from '../jobs/jobs.js';
import { masterKeys, type Settings } from '../options/options.js';
import { Archive } from './archive.js';
import type { BucketOpener } from './bucket.js';
import { type CutCursor, CutReader } from './cut-reader.js';
import { findRestorePoint, type RestorePoint } from './discovery.js';
import { type Lineage, setLineage } from './lineage.js';
import { command, writePiece } from './restore-target.js';
import { inheritSubscriptions } from './server-state.js';
import type { ArchiveId, Cut } from './types.js';

const RETRY_MS = { first: 50, max: 60_000 };
const RESTORE: JobKind = { name: 'restore', backoff: RETRY_MS, isUrgent: true, isStored: true };
/** The interval of the steps while a job is being started. */
const START_MS = 1_000;
/** Pieces that follow each other directly share their commits. */
const SLICE_MS = 1_000;
/** The retry limit of a foreground call. Its backoff totals about six seconds. */
const ATTEMPTS_MAX = 8;

export interface Job extends JobHeader, ArchiveId {
  readonly cut: Cut;
  /** Set for a whole database, unless an earlier release has begun the job. */
  readonly lineage?: Lineage;
  readonly selector?: { readonly table: number; readonly second?: number };
}

export interface DatabaseRequest extends TimeOptions {
  readonly from: string;
  readonly source: string;
  readonly at?: number | undefined;
  readonly incarnation?: string | undefined;
}

export interface TableRequest extends ArchiveId, Required<Pick<Job, 'cut' | 'selector' | 'at'>> {
  /** The records of the table to create. */
  readonly definition: Uint8Array;
}

/** Whether `restoreIfEmpty` has started it. */
export const isContinuation = (job: Job): boolean => job.lineage?.kind === 'continued';

const isThrottled = (error: unknown): boolean => (error as Error).name === 'ThrottlingException';

const isFull = (error: unknown): boolean => [error, Object(error).cause].some((one) => Object(one).reason === 'full');

/** Whether no retry and no change of the options can help. */
const isFinal = (error: unknown): boolean =>
  error instanceof DynamoDBServiceException
    ? error.$fault === 'client' && !isThrottled(error)
    : error instanceof StorageError && error.reason === 'damaged';

export const isTransient = (error: unknown): boolean =>
  error instanceof StorageError
    ? ['failed', 'busy'].includes(error.reason)
    : error instanceof DynamoDBServiceException && !isFinal(error) && !isFull(error);

export async function withRetries<Result>(call: () => Promise<Result>, mayRetry = isTransient): Promise<Result> {
  for (let failures = 0; ; failures += 1) {
    try {
      return await call();
    } catch (error) {
      if (!mayRetry(error) || failures + 1 === ATTEMPTS_MAX) throw error;
      await delay(backoffMs(RETRY_MS, failures));
    }
  }
}

/** `archive` is the one to read. */
export type RestoreSettings = Settings & { readonly openBucket: BucketOpener };

function bucketOf({ archive, openBucket }: RestoreSettings) {
  if (archive === undefined) throw new TypeError('A restore needs the option archive');
  return openBucket(archive.storage);
}

export const locate = (
  settings: RestoreSettings,
  { source, from, at, incarnation, occurrence }: DatabaseRequest,
  except?: string,
): Promise<RestorePoint> =>
  withRetries(() =>
    findRestorePoint(bucketOf(settings), source, { from, at, incarnation, occurrence, except, keys: masterKeys(settings) }),
  );

const requestKey = ({ source, at, incarnation, occurrence }: DatabaseRequest): string =>
  JSON.stringify([source, at, incarnation, ...(occurrence ? [occurrence] : [])]);

export class Restores {
  /** Runs `activate`, which makes a restored database available. */
  aroundActivation = (activate: () => Promise<void>): Promise<void> => activate();
  /** Called after each step in the background, with the number of failures in a row. */
  onStep: ((failures: number) => Promise<void>) | undefined;
  /** Undefined if the caller takes the steps. */
  readonly #background: BackgroundJob | undefined;
  readonly #session: Session;
  readonly #settings: RestoreSettings;
  /** The jobs whose tables are being created. */
  readonly #starting = new Set<number>();
  /** The open source of a job, and the piece at its stored cursor if that was read ahead. */
  #source: { readonly job: number; readonly reader: CutReader; ahead?: ReturnType<CutReader['next']> } | undefined;
  #failures = 0;
  #hasWork = false;

  constructor(session: Session, settings: RestoreSettings, jobs?: Jobs) {
    this.#session = session;
    this.#settings = settings;
    this.#background = jobs?.add(RESTORE, { waitMs: () => (this.#hasWork ? 0 : NEVER), step: () => this.#stepInBackground() });
  }

  get #unfinished(): Job[] {
    return this.#session.use((engine) => storedJobs<Job>(engine).filter((job) => hasWork(engine, job)));
  }

  /** The unfinished job of an earlier call with the same arguments. */
  jobFor(request: DatabaseRequest): Job | undefined {
    return this.#unfinished.find(
      (job) => job.request === requestKey(request) && !isContinuation(job) && this.#tables(job).length > 0,
    );
  }

  /** The job of `restoreIfEmpty`. An unfinished one is resumed only if it has the same cut. */
  async continueFrom(point: RestorePoint): Promise<Job> {
    const { source, incarnation } = point.archive.id;
    const hasCut = (job: Job) => job.incarnation === incarnation && JSON.stringify(job.cut) === JSON.stringify(point.cut);
    const job = this.#unfinished.find((own) => isContinuation(own) && hasCut(own) && this.#tables(own).length > 0);
    // An operator may have chosen this history since.
    return job ? { ...job, lineage: point.lineage } : this.restoreDatabase({ source, from: source }, point);
  }

  /**
   * Replaces any unfinished restore of the database. It resolves once the job and its tables are stored.
   *
   * @throws ValidationException if the database has items; the errors of `findRestorePoint()`
   */
  async restoreDatabase(request: DatabaseRequest, known?: RestorePoint): Promise<Job> {
    const session = this.#session;
    const { archive, cut, lineage } =
      known ?? (await locate(this.#settings, request, await session.persistence?.shipper?.incarnation()));
    const reader = await withRetries(() => CutReader.open(session.module, archive, cut)).catch(async (error) => {
      throw await archive.explain(error);
    });
    const { definitions, tables } = reader;
    reader.close();
    const job = await this.#start(
      { ...archive.id, cut, lineage, from: request.from, at: cut.time, request: requestKey(request) },
      definitions,
    );
    // Without tables, it has no further step.
    if (tables.length === 0) this.#adopt(job, reader);
    return job;
  }

  /** Resolves once the job and its CREATING table are stored. @throws TableAlreadyExistsException */
  async restoreTable({ source, incarnation, cut, selector, at, definition }: TableRequest): Promise<void> {
    await this.#start({ source, incarnation, cut, selector, at, from: source }, definition);
  }

  async #start(description: Omit<Job, 'id'>, definitions: Uint8Array): Promise<Job> {
    const session = this.#session;
    const job = { id: crypto.getRandomValues(new Uint32Array(1))[0]!, ...description };
    this.#starting.add(job.id);
    this.resume();
    try {
      session.use((engine) => addJob(engine, job));
      await withRetries(
        () => command(session, job.id, job.request === undefined ? 'beginTable' : 'beginDatabase', definitions),
        isThrottled,
      );
      this.#removeObsolete(job);
      return job;
    } catch (error) {
      // If this fails too, or the tables exist, the next step continues.
      if (session.isOpen && this.#tables(job).length === 0) await this.#end(job).catch(() => {});
      throw error;
    } finally {
      this.#starting.delete(job.id);
      this.resume();
    }
  }

  /** Forgets the failures that have expired, and the jobs that `successor` replaces. */
  #removeObsolete(successor: Job): void {
    const [name] = this.#tables(successor);
    if (name === undefined && successor.request === undefined) return;
    this.#session.change((engine) => {
      for (const job of storedJobs(engine)) {
        if (job.id === successor.id || this.#starting.has(job.id) || unfilledTables(engine, job).length > 0) continue;
        const isReplaced = successor.request !== undefined || jobState(engine, job).failure?.table === name;
        if (isReplaced || hasExpired(engine, job)) removeJob(engine, job);
      }
    });
  }

  /** Continues the jobs in the background, at once. It must precede the write of a new one. */
  resume(failures = this.#failures): void {
    this.#failures = failures;
    if (!this.#session.isOpen) return;
    this.#hasWork = this.#starting.size + this.#unfinished.length > 0;
    this.#background?.succeed();
    this.#background?.pause(0);
  }

  async #stepInBackground(): Promise<void> {
    const session = this.#session;
    const { engine } = session;
    try {
      const until = elapsedMs() + SLICE_MS;
      do {
        const jobs = this.#unfinished.filter(({ id }) => !this.#starting.has(id));
        // One that keeps failing must not block the others.
        const job = jobs[this.#failures % jobs.length];
        if (job === undefined) break;
        await this.step(job);
        this.#failures = 0;
        retriedErrors.delete(engine);
        this.#background!.succeed();
      } while (elapsedMs() < until);
      if (this.#starting.size > 0) this.#background!.pause(START_MS);
    } catch (error) {
      this.close();
      if (!session.isOpen || isThrottled(error)) return this.#background!.pause(RETRY_MS.first);
      const { message } = error as Error;
      if (message !== retriedErrors.get(engine))
        console.error(`snowglobe: a restore has failed${isFinal(error) ? '' : ', and will be retried'}`, error);
      if (!isFinal(error)) retriedErrors.set(engine, message);
      this.#background!.fail(error, ++this.#failures);
    } finally {
      this.#hasWork = session.isOpen && this.#starting.size + this.#unfinished.length > 0;
    }
    await this.onStep?.(this.#failures);
  }

  /** Advances a job by one piece, and returns whether it has ended. A final error is stored before it is thrown. */
  async step(job: Job): Promise<boolean> {
    const session = this.#session;
    const { cursor, progress, failure } = session.use((engine) => jobState<CutCursor>(engine, job));
    const [table] = this.#tables(job);
    if (failure !== undefined) await command(session, job.id, 'discard');
    else if (table === undefined) await this.#end(job);
    if (failure !== undefined || table === undefined) return true;
    const archive = new Archive(bucketOf(this.#settings), job, masterKeys(this.#settings));
    try {
      return await this.#copy(job, archive, cursor);
    } catch (cause) {
      if (!isThrottled(cause)) this.close();
      // Another restore may have replaced it.
      if (this.#tables(job).length === 0) return false;
      // A single table would take all space from those that serve.
      const lacksRoom = job.request === undefined && isFull(cause) && this.#failures + 1 >= ATTEMPTS_MAX;
      if (!isFinal(cause) && !lacksRoom) throw cause;
      const error = (await archive.explain(cause)) as Error;
      this.#store(job, { progress, failure: { time: session.time(), message: error.message, table } });
      await (job.request === undefined ? command(session, job.id, 'discard') : session.flush());
      this.#failures = 0;
      throw error;
    }
  }

  async #copy(job: Job, archive: Archive, cursor: CutCursor | undefined): Promise<boolean> {
    const session = this.#session;
    if (this.#source?.job !== job.id) this.close();
    this.#source ??= { job: job.id, reader: await CutReader.open(session.module, archive, job.cut, job.selector) };
    const source = this.#source;
    const piece = await (source.ahead ?? source.reader.next(cursor));
    if (piece === undefined) {
      await this.#finish(job, source.reader);
      return true;
    }
    const [written, ahead] = [writePiece(session, job.id, piece.rows), source.reader.next(piece.cursor)];
    await Promise.allSettled([written, ahead]);
    await written;
    source.ahead = ahead;
    this.#store(job, { cursor: piece.cursor, progress: piece.progress });
    return false;
  }

  async #finish(job: Job, reader: CutReader): Promise<void> {
    const session = this.#session;
    const settings = isContinuation(job) ? [reader.definitions] : [];
    const activate = async (): Promise<void> => {
      const remove = async () => session.change((engine) => unfilledTables(engine, job).length > 0 || removeJob(engine, job));
      // Before the first split, the command takes effect at once, and both are in one commit.
      await Promise.all([command(session, job.id, 'finish', ...settings), remove()]);
      await remove();
    };
    this.close();
    if (job.request === undefined || this.#tables(job).length === 0) return activate();
    this.#removeObsolete(job);
    this.#adopt(job, reader);
    if (!isContinuation(job)) return this.aroundActivation(activate);
    // Its tables get their TTL back, which a template may pause.
    session.use((engine) => engine.allowSweeps(false, []));
    try {
      await this.aroundActivation(activate);
    } finally {
      if (session.isOpen) session.change(updateSweeps);
    }
  }

  /** Stores what the database takes from its source besides the tables. */
  #adopt(job: Job, { schema, subscriptions }: CutReader): void {
    const time = Math.floor(this.#session.time());
    this.#session.change((engine) => {
      setSchemaState(engine, schema);
      if (isContinuation(job)) inheritSubscriptions(engine, subscriptions, job.cut);
      else setRestoredTables(engine, unfilledTables(engine, job));
      if (job.lineage !== undefined) setLineage(engine, { ...job.lineage, job: job.id, time });
    });
  }

  /** Removes a job that has finished or never began. The latter may have suspended the application's tables. */
  async #end(job: Job): Promise<void> {
    await command(this.#session, job.id, 'discard');
    this.#session.change((engine) => removeJob(engine, job));
  }

  #store(job: Job, state: JobState): void {
    if (this.#tables(job).length > 0) this.#session.change((engine) => setJobState(engine, job, state));
  }

  #tables(job: Job): string[] {
    return this.#session.use((engine) => unfilledTables(engine, job));
  }

  /** Frees the open source. */
  close(): void {
    if (!this.#session.hasFailed) this.#source?.reader.close();
    this.#source = undefined;
  }
}

const instances = new WeakMap<Session, Restores>();

export function restoresOf(session: Session, settings: RestoreSettings): Restores {
  if (!instances.has(session))
    instances.set(session, new Restores(session, settings, session.isOpen ? session.persistence?.jobs : undefined));
  return instances.get(session)!;
}
