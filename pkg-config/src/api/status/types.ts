// The result of `status()`. It is plain JSON, and travels between tabs and objects of different releases, so fields are only ever added.

import type { StorageJob } from '../../database/engine/maintenance.js';
import type { RestoreStatus } from '../../database/engine/restore-state.js';
import type { ScheduledJob } from '../../database/jobs/status.js';

export type { RestoreStatus, ScheduledJob };

/** The health of a database, as `status()` returns it. It is plain JSON, with times in epoch milliseconds. */
export interface DatabaseStatus {
  /** The highest severity among its problems, or `'ok'` if it has none. */
  readonly state: 'ok' | StatusProblem['severity'];
  /** The conditions that need attention. The critical ones come first. */
  readonly problems: readonly StatusProblem[];
  /**
   * The figures of each shard, in hash order. A database that is not spread has one shard, and a destroyed one has none. The list may be
   * incomplete while the root shard is down.
   */
  readonly shards: readonly ShardStatus[];
  /** The times to which it can be restored. Absent without `archive`, before the first upload, and while the bucket fails. */
  readonly archive?: RestorableWindow;
  /** Set while a restore into this database is running, and after it has failed. */
  readonly restore?: RestoreStatus;
}

/** A condition that needs an operator's attention. */
export interface StatusProblem {
  /** Stable across releases, unlike `message` and `action`. Later releases may add codes. See docs/reference/errors.md#problem-codes. */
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
    | 'maintenanceLag'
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
    | 'ttlOff'
    | 'templateDiffers'
    | 'keyDiffers'
    | 'upgrading'
    | 'upgradeFailed'
    | 'previousKey';
  /** `'critical'` if requests are failing, or backups have stopped until you act. With a `'warning'`, some requests may fail. */
  readonly severity: 'warning' | 'critical';
  /** The name of the shard that reports it. */
  readonly shard: string;
  /** A description of the problem. */
  readonly message: string;
  /** The recommended action. */
  readonly action: string;
}

/** The health of one shard. If it is unreachable, it has only `name`, `from`, `to` and `isReachable`. */
export interface ShardStatus {
  /** The name of its Durable Object, or else that of the database. */
  readonly name: string;
  /** The first partition key hash of its range, in hexadecimal. */
  readonly from: string;
  /** The last hash of that range. */
  readonly to: string;
  /** Whether it has responded to this call. */
  readonly isReachable: boolean;
  /** The size of its segments and journal, or of its SQLite-backed Durable Object; 0 in memory. */
  readonly storedBytes?: number;
  /** The directory's file system, the browser's quota or the Durable Object, including all other data there. */
  readonly space?: ResourceUsage;
  /** The WebAssembly memory, which all databases of a process or an isolate share. It never shrinks, so alert on `isFull`, not on its size. */
  readonly memory?: ResourceUsage;
  /** The stage of a split in progress. */
  readonly split?: 'preparing' | 'copying' | 'activating' | 'cleaning';
  /** The age of the oldest unfinished work of each kind, in milliseconds; 0 if there is none. */
  readonly oldestMs?: {
    /** A lock of a transaction across shards. */
    readonly lock: number;
    /** A change that has not reached the shard of its GSI entry. */
    readonly indexChange: number;
    /**
     * A record that `onStream()` or a subscription has not handled. It covers the subscriptions of the owning thread and, except in
     * `snowglobe/core`, all named ones.
     */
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
    /** The size of the commits that are not uploaded yet. */
    readonly unshippedBytes: number;
    /** Why the last upload has failed. */
    readonly error?: string;
    /** Set if the archive lacks its commits from this time on. */
    readonly incompleteFrom?: number;
    /** Its latest gap, in epoch milliseconds. It has no end until uploads resume. */
    readonly gap?: { readonly from: number; readonly to?: number };
  };
  /** Whether its data or its archive still needs a previous key of `encryptionKey`. */
  readonly usesPreviousKey?: boolean;
  /** Where a Durable Object keeps its large values. */
  readonly storageLayout?: 'table' | 'key-value';
}

/** The use of a limited resource. */
export interface ResourceUsage {
  /** The bytes in use. */
  readonly usedBytes: number;
  /** The limit in bytes. Absent if the host reports none. */
  readonly limitBytes?: number;
  /** Whether writes that add data are rejected. */
  readonly isFull: boolean;
}

/**
 * The times to which a database can be restored from its archive, as of the check at `checkedAt` and the uploads since. Times are epoch
 * milliseconds.
 */
export interface RestorableWindow {
  /** The earliest restorable time. */
  readonly from: number;
  /** The latest restorable time. It follows the last write, so it does not advance in an idle database. */
  readonly to: number;
  /** When its values were last found in the bucket. */
  readonly checkedAt: number;
  /** The ID of the current incarnation, which this window describes. */
  readonly incarnation?: string;
  /** The periods in between that cannot be restored. */
  readonly gaps: readonly { readonly from: number; readonly to: number }[];
}
