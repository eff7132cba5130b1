/** Background work that is scheduled, is running, or has failed. */
export interface ScheduledJob {
  /** Later releases may add names. */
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
    | 'maintenance'
    | 'template'
    | 'stream'
    | 'shard';
  /** `'failed'` if its last attempt has failed and no retry is scheduled. */
  readonly state: 'waiting' | 'running' | 'retrying' | 'failed';
  /** When it is due, in epoch milliseconds. */
  readonly dueAt?: number;
  /** The number of consecutive failures. */
  readonly failures: number;
  /** The message of the last one, if it is known. */
  readonly error?: string;
}
