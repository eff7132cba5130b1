/**
 * Work that a persistent database does between requests. A job is listed while it is scheduled or running, and after it has failed.
 * Its `name` is one of these:
 *
 * - `commitRetry`, `readProbe` and `spaceProbe` find out whether a failing or full storage has recovered. Reads are retried a second after
 *   the first failure at the earliest. Space is checked after 5 seconds at first, and then at least every 10 minutes.
 * - `checkpointRetry` repeats a failed checkpoint: see docs/reference/errors.md#failing-checkpoints.
 * - `trim` shortens the journal, and `cleanup` deletes obsolete data.
 * - `upload`, `archiveCheck`, `retention` and `restore` write, check, prune and read the archive. `disposal` marks or erases it after
 *   `destroy()`. `lease` keeps other servers with `restoreIfEmpty` from starting.
 * - In a `SnowglobeObject`, `maintenance` runs TTL and backfills, `template` applies `static template`, `stream` serves `onStream()` and
 *   sync, and `shard` handles splits and messages between shards.
 * - In a shared store on Supabase, `maintenance` continues TTL and backfills after a pause.
 */
export interface ScheduledJob {
  /** The kind of work. Later releases may add names. */
  readonly name:
    | 'readProbe'
    | 'commitRetry'
    | 'spaceProbe'
    | 'checkpointRetry'
    | 'trim'
    | 'cleanup'
    | 'upload'
    | 'archiveCheck'
    | 'retention'
    | 'restore'
    | 'disposal'
    | 'lease'
    | 'maintenance'
    | 'template'
    | 'stream'
    | 'shard';
  /** `'failed'` if its last attempt has failed and no retry is scheduled. */
  readonly state: 'waiting' | 'running' | 'retrying' | 'failed';
  /**
   * When it is due, in epoch milliseconds. On Cloudflare, that can be in the past: a Worker runs its jobs only during requests, and an object
   * sets no alarm for `commitRetry`, `readProbe`, `spaceProbe` or `checkpointRetry`. `status()` runs these jobs if they are due, so it notices
   * a recovery.
   */
  readonly dueAt?: number;
  /** The number of consecutive failures. */
  readonly failures: number;
  /** The message of the last failure, if it is known. */
  readonly error?: string;
}
