// The stored state of restores from an archive. Like the schema version, it is in the names of subscriptions on reserved sources, so it is
// committed in order with the restored rows.
import type { Engine } from './engine.js';

const JOBS = '#restore';
export const TTL_OFF = '#restored';
/** How long `status()` reports the failed restore of a single table. */
const FAILURE_KEPT_MS = 24 * 3_600_000;

/** The part of a job that never changes. */
export interface JobHeader {
  readonly id: number;
  /** The source, as the caller has named it. */
  readonly from: string;
  /** The restored time. */
  readonly at: number;
  /** Set if it restores a whole database: identifies the caller's arguments. */
  readonly request?: string;
}

export interface JobState<Cursor = unknown> {
  readonly cursor?: Cursor | undefined;
  readonly progress: number;
  readonly failure?: { readonly time: number; readonly message: string; readonly table?: string | undefined };
}

/** A restore from an archive that is running or has failed. */
export interface RestoreStatus {
  /** A completed restore has no status. */
  readonly state: 'running' | 'failed';
  /** The source database. */
  readonly from: string;
  /** The restored time, in epoch milliseconds. */
  readonly at: number;
  /** The completed fraction, from 0 to 1. */
  readonly progress: number;
  /** Set if only this table is restored. */
  readonly table?: string;
  /** The error with which the restore failed, or after which it is being retried. */
  readonly error?: string;
}

/** The error of an engine's last step, if that is being retried. */
export const retriedErrors = /* @__PURE__ */ new WeakMap<Engine, string>();

export const namesOf = (engine: Engine, source: string): string[] => engine.subscriptions('list', source, '', [], []);

export function setNames(engine: Engine, source: string, names: readonly string[]): void {
  for (const name of namesOf(engine, source)) engine.subscriptions('remove', source, name, [], []);
  for (const name of names) engine.subscriptions('open', source, name, [], []);
}

export const storedJobs = <Job extends JobHeader>(engine: Engine): Job[] =>
  namesOf(engine, JOBS).map((name) => JSON.parse(name));

export function addJob(engine: Engine, job: JobHeader): void {
  engine.subscriptions('open', JOBS, JSON.stringify(job), [], []);
}

export function removeJob(engine: Engine, { id }: JobHeader): void {
  const others = namesOf(engine, JOBS).filter((name) => JSON.parse(name).id !== id);
  setNames(engine, JOBS, others);
  setNames(engine, `${JOBS}/${id}`, []);
}

export function jobState<Cursor>(engine: Engine, { id }: JobHeader): JobState<Cursor> {
  const [name] = namesOf(engine, `${JOBS}/${id}`);
  return name === undefined ? { progress: 0 } : JSON.parse(name);
}

export function setJobState(engine: Engine, { id }: JobHeader, state: JobState): void {
  setNames(engine, `${JOBS}/${id}`, [JSON.stringify(state)]);
}

export const unfilledTables = (engine: Engine, { id }: JobHeader): string[] => engine.unfilledTables(id);

/** Whether a job needs another step. A failed restore of a database keeps its tables, so that it stays unavailable. */
export const hasWork = (engine: Engine, job: JobHeader): boolean =>
  jobState(engine, job).failure === undefined || (job.request === undefined && unfilledTables(engine, job).length > 0);

export function hasExpired(engine: Engine, job: JobHeader): boolean {
  const { failure } = jobState(engine, job);
  return job.request === undefined && !hasWork(engine, job) && Math.abs(engine.date() - failure!.time) > FAILURE_KEPT_MS;
}

/** The job for which the database rejects requests. */
export const blockingJob = (engine: Engine): JobHeader | undefined =>
  storedJobs(engine).find((job) => job.request !== undefined && unfilledTables(engine, job).length > 0);

/** The tables of the last restore of the database. */
export const restoredTables = (engine: Engine): string[] => namesOf(engine, TTL_OFF);

/**
 * The restored tables whose TTL a template must not enable, because it would delete the restored items. A restore creates a table without a
 * TTL setting, and the application's first UpdateTimeToLive leaves one for good.
 */
export const tablesWithHeldTtl = (engine: Engine): string[] =>
  restoredTables(engine).filter((table) => engine.ttlChangeableAt(table) === 0);

export const setRestoredTables = (engine: Engine, tables: readonly string[]): void => setNames(engine, TTL_OFF, tables);

export function restoreStatus(engine: Engine): RestoreStatus[] {
  const jobs = storedJobs(engine).filter((job) => !hasExpired(engine, job));
  return jobs.map((job) => {
    const { progress, failure } = jobState(engine, job);
    const table = job.request === undefined ? (failure?.table ?? unfilledTables(engine, job)[0]) : undefined;
    const error = failure?.message ?? retriedErrors.get(engine);
    const state = failure === undefined ? 'running' : 'failed';
    return { state, from: job.from, at: job.at, progress, ...(table && { table }), ...(error && { error }) };
  });
}
