// Verification, compaction and statistics of a session's stored data.
import type { Session } from './session.js';
import type { CompactionProgress } from './session-persistence.js';
import { mergeFailure, type StorageJob, storageJobs } from './storage-jobs.js';
import type { Loss } from './stored-format.js';

/** Damage that `db.verify()` has found. */
export interface StorageProblem {
  /** The table's name. */
  readonly table: string;
  /** The affected part: `items`, `index NAME`, `TTL index`, `stream`, `PITR history` or `backup NAME`. */
  readonly part: string;
  /** A description of the damage. */
  readonly message: string;
}

/** The result of `Snowglobe.salvage()`. Nothing was lost if it has no `losses` and no `damagedJournal`. */
export interface SalvageReport {
  /** The data lost in damaged blocks. */
  readonly losses: readonly Loss[];
  /** The key of the value in or after which the journal was cut off. The writes from its first damaged or missing batch on are lost. */
  readonly damagedJournal?: string;
  /** The keys of the values in which a flipped bit was corrected. Absent if there are none. */
  readonly repaired?: readonly string[];
  /** The values that could not be read or decrypted. If a failure was temporary, another salvage loses less. */
  readonly skipped: readonly { readonly key: string; readonly error: unknown }[];
}

export type { StorageJob };

/** The result of `db.storageStats()`. The counters start when the database is loaded. */
export interface StorageStats {
  /** The size of all segments, including obsolete ones that are not deleted yet. It excludes the journal and the reserve for deletions. */
  readonly storedBytes: number;
  /** The number of segments in use. */
  readonly segments: number;
  /** The number of sorted runs in use, in all tables, indexes and logs. */
  readonly runs: number;
  /** The current size of the block cache. */
  readonly cachedBytes: number;
  /** Accesses to blocks that were in memory. */
  readonly cacheHits: number;
  /** Reads from the storage, including those of merges. */
  readonly cacheMisses: number;
  /** The total size of the reads that `cacheMisses` counts. */
  readonly readBytes: number;
  /** The incomplete background jobs. Absent if there are none. */
  readonly jobs?: readonly StorageJob[];
}

export async function verify(session: Session): Promise<StorageProblem[]> {
  const job = session.use((engine) => engine.startVerification());
  const segments: string[] = [];
  try {
    const problems = await session.useLoaded(() => {
      const found = job.run() as StorageProblem[] | undefined;
      // A storage that fails to read proves nothing about the data.
      session.loader?.throwIfUnavailable();
      const { segment } = (session.loader?.failure ?? {}) as { segment?: string };
      if (segment !== undefined) segments.push(segment);
      return found;
    });
    // Each part is read up to its first damage. Concurrent requests may add segments, and then their order proves nothing.
    if (segments.length !== problems.length) return problems;
    return problems.map((problem, at) => ({ ...problem, message: `${problem.message}, first in ${segments[at]}` }));
  } finally {
    if (!session.hasFailed) job.free();
  }
}

export async function compact(session: Session, progress?: CompactionProgress): Promise<void> {
  // Logs and tokens expire by the time of the engine.
  session.inspect(() => {});
  if (progress?.unmerged === undefined) await session.flush();
  await session.persistence?.compact(progress);
  if (progress?.isDone === false) return;
  const failure = session.isOpen && session.use(mergeFailure);
  if (failure) throw failure;
}

export async function dropClosedStreams(session: Session): Promise<void> {
  await session.flush();
  session.change((engine) => engine.dropClosedStreams());
  await session.flush();
}

export const storageStats = (session: Session): StorageStats =>
  session.use((engine) => {
    const jobs = storageJobs(engine);
    return { ...(engine.storageStats() as StorageStats), ...(jobs.length > 0 && { jobs }) };
  });
