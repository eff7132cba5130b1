// The engine's merges, backfills and sweeps, and the errors for callers that wait for a stalled one.

import { StorageError } from '../../base/storage-error.js';
import type { Engine } from './engine.js';
import { loaders } from './loader.js';
import { resourcesOf } from './resources.js';

/** An incomplete background job. Writes drive merges, so a merge may stay incomplete in an idle database. */
export interface StorageJob {
  /** `'merge'` merges sorted runs, `'backfill'` builds an index or a restored table, and `'ttl'` deletes expired items. */
  readonly kind: 'merge' | 'backfill' | 'ttl';
  /** `'retrying'` after a failure, and `'failed'` after five in a row. Both are retried with exponential backoff. */
  readonly state: 'running' | 'retrying' | 'failed';
  /** The name of its table. The internal table `#tokens` holds idempotency tokens. */
  readonly table: string;
  /** The name of its index, if it has one. Enabling TTL starts a backfill without an index. */
  readonly index?: string;
  /** The work so far: bytes for a merge, and items otherwise. */
  readonly done: number;
  /** An estimate of all its work, or 0 if that is unknown. */
  readonly total: number;
  /** The number of consecutive failures. */
  readonly failures: number;
  /** Set if it has failures, and its table has a damaged block. */
  readonly reason?: 'damaged';
}

const JOB_KINDS = ['merge', 'backfill', 'ttl'] as const;
const JOB_STATES = ['running', 'retrying', 'failed'] as const;

/** A backfill has retried for eight seconds by then, which outlasts a brief outage. One retry confirms damage. */
const STALL_FAILURES = { damaged: 2, failed: 8 };

/** The tables in which a merge, or a read of this engine, has found damage. */
export const damagedTables = (engine: Engine): string[] => [...new Set(engine.damagedTables().match(/\S+/g))];

export const describeJob = ({ kind, table, index }: StorageJob): string => `${kind} job of ${table}${index ? `/${index}` : ''}`;

export function storageJobs(engine: Engine): StorageJob[] {
  const jobs: StorageJob[] = [];
  engine.listJobs({
    add: (kind, state, table, index, [done = 0, total = 0, failures = 0]) =>
      jobs.push({ kind: JOB_KINDS[kind]!, state: JOB_STATES[state]!, table, ...(index && { index }), done, total, failures }),
  });
  const damaged = jobs.some(({ failures }) => failures > 0) ? damagedTables(engine) : [];
  return jobs.map((job) => (job.failures > 0 && damaged.includes(job.table) ? { ...job, reason: 'damaged' } : job));
}

function jobError(job: StorageJob, engine: Engine | undefined): StorageError {
  const cause = (engine && loaders.get(engine)?.latestFailure) as Error | undefined;
  const isMemoryFull = engine && resourcesOf(engine).isMemoryFull;
  const advice = isMemoryFull ? 'the memory is full. Raise memoryLimitBytes' : 'call db.status()';
  const message = `the ${describeJob(job)} has failed: ${cause?.message ?? advice}`;
  return new StorageError(job.reason ?? 'failed', message, { cause });
}

/** The error of a backfill that is not worth waiting for, in one table or in any. Only the owner has the `engine`, which knows the cause. */
export function backfillStall(jobs: readonly StorageJob[], engine?: Engine, name?: string): StorageError | undefined {
  const stalled = jobs.find(
    ({ kind, table, failures, reason }) =>
      kind === 'backfill' && table === (name ?? table) && failures >= STALL_FAILURES[reason ?? 'failed'],
  );
  return stalled && jobError(stalled, engine);
}

/** At the end of a compaction: the error of a merge that it could not complete. */
export function mergeFailure(engine: Engine): StorageError | undefined {
  const failed = storageJobs(engine).find(({ kind, failures }) => kind === 'merge' && failures > 0);
  return failed && jobError(failed, engine);
}
