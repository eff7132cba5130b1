// The result of `status()`. It is plain JSON, and travels between tabs and objects of different releases, so fields are only ever added.
import type { RestoreStatus } from '../../database/engine/restore-state.js';
import type { ScheduledJob } from '../../database/jobs/status.js';
import type { StorageJob } from '../maintenance.js';

export type { RestoreStatus, ScheduledJob };

/** The health of a database. */
export interface DatabaseStatus {
  /** The highest severity among its problems. */
  readonly state: 'ok' | StatusProblem['severity'];
  /** The critical ones come first. */
  readonly problems: readonly StatusProblem[];
  /** In hash order. A database that is not spread has one, and a destroyed one has none. */
  readonly shards: readonly ShardStatus[];
  /** The times to which it can be restored. Absent without `archive`, before the first upload, and if the bucket cannot be read. */
  readonly archive?: RestorableWindow;
  /** Set while a restore into this database is running, and after it has failed. */
  readonly restore?: RestoreStatus;
}

/** A condition that needs an operator's attention. */
export interface StatusProblem {
  /** Stable across releases, unlike `message` and `action`. Later releases may add codes. */
  readonly code:
    | 'unreachable'
    | 'storageFailing'
    | 'storageFull'
    | 'memoryFull'
    | 'rolledBack'
    | 'archiveStopped'
    | 'archiveConflict'
    | 'restoreFailed'
    | 'blockUnreadable'
    | 'spaceLow'
    | 'memoryLow'
    | 'checkpointFailing'
    | 'jobFailed'
    | 'dataDamaged'
    | 'streamLag'
    | 'indexLag'
    | 'oldLock'
    | 'splitStalled'
    | 'destroying'
    | 'archiveFailing'
    | 'archiveLag'
    | 'archiveGap'
    | 'archiveOff'
    | 'restoring'
    | 'previousKey';
  /** `'critical'` if requests fail, or backups have stopped for good. */
  readonly severity: 'warning' | 'critical';
  /** The name of the shard that reports it. */
  readonly shard: string;
  readonly message: string;
  /** The recommended action. */
  readonly action: string;
}

/** The health of one shard. If it is unreachable or runs an earlier release, it has only the first four fields. */
export interface ShardStatus {
  /** The name of its Durable Object, or else that of the database. */
  readonly name: string;
  /** The first and the last partition key hash of its range, in hexadecimal. */
  readonly from: string;
  readonly to: string;
  readonly isReachable: boolean;
  /** The size of its stored data; 0 in memory. */
  readonly storedBytes?: number;
  /** The disk, the browser's quota or the Durable Object, including all other data there. */
  readonly space?: ResourceUsage;
  /** The WebAssembly memory, which all databases of a process or an isolate share. It never shrinks. */
  readonly memory?: ResourceUsage;
  /** The stage of a split in progress. */
  readonly split?: 'preparing' | 'copying' | 'activating' | 'cleaning';
  /** The age of the oldest unfinished work of each kind, in milliseconds; 0 if there is none. */
  readonly oldestMs?: {
    /** A lock of a transaction across shards. */
    readonly lock: number;
    /** A change that has not reached the shard of its GSI entry. */
    readonly indexChange: number;
    /** A record that `onStream()` or a subscription has not handled. */
    readonly streamRecord: number;
    /** A commit that is not in the archive. */
    readonly unshippedCommit: number;
  };
  /** Its incomplete background jobs. */
  readonly jobs?: readonly StorageJob[];
  /** Its background work that is scheduled, is running or has failed. Absent in memory. */
  readonly scheduledJobs?: readonly ScheduledJob[];
  /** Set with the option `archive`. */
  readonly archive?: {
    readonly unshippedBytes: number;
    /** Why the last upload has failed. */
    readonly error?: string;
    /** Set if the archive lacks its commits from this time on. */
    readonly incompleteFrom?: number;
    /** Its latest gap, in epoch milliseconds. It has no end until shipping resumes. */
    readonly gap?: { readonly from: number; readonly to?: number };
  };
  /** Whether its data or its archive still needs a previous key of `encryptionKey`. */
  readonly usesPreviousKey?: boolean;
  /** Where a Durable Object keeps its large values. */
  readonly storageLayout?: 'table' | 'key-value';
}

/** The use of a limited resource. */
export interface ResourceUsage {
  readonly usedBytes: number;
  /** Absent if the host reports none. */
  readonly limitBytes?: number;
  /** Whether writes that add data are rejected. */
  readonly isFull: boolean;
}

/** Times are epoch milliseconds. */
export interface RestorableWindow {
  readonly from: number;
  readonly to: number;
  /** When its values were last found in the bucket. An owner of an earlier release omits this and `incarnation`. */
  readonly checkedAt?: number;
  readonly incarnation?: string;
  /** The periods in between that cannot be restored. */
  readonly gaps: readonly { readonly from: number; readonly to: number }[];
}
