// The meaning and the remedy of each code, for docs/reference/errors.md. No bundle imports this file.
// The strings are Markdown. A link names a page from the repository's root, or a heading of the generated page.
import type { StatusProblem } from '../../api/status/types.js';
import type { StorageErrorReason } from '../../base/storage-error.js';
import type { StorageEvent } from '../../database/owner/storage-events.js';

export interface Explanation {
  readonly meaning: string;
  readonly remedy: string;
}

export const STORAGE_REASONS: Record<StorageErrorReason, Explanation> = {
  busy: {
    meaning:
      'Another process, tab or worker has the database open, or another disposable server has its [lease](docs/preview/disposable-server.md#one-server-at-a-time).',
    remedy:
      'Close the one that the message names, retry, or share a directory with [followers](docs/guide/server.md#share-a-directory-between-processes).',
  },
  denied: {
    meaning: 'The browser blocks storage, the directory is not writable, or the database is read-only.',
    remedy: 'Grant access, or open the database with `readOnly` or in memory.',
  },
  full: {
    meaning: "The disk, the browser's quota or the Durable Object is full.",
    remedy:
      '[Free some space](docs/guide/troubleshooting.md#the-storage-is-full). An `upgrade` needs room for the old and the new data together, unless it has `atomicUpgrade: false`.',
  },
  damaged: {
    meaning: 'Stored data is corrupt or incomplete, or a backup was copied over later files.',
    remedy:
      'Follow the message if it names a remedy. Otherwise [restore or salvage](docs/guide/troubleshooting.md#the-data-is-damaged) the database.',
  },
  newer: {
    meaning: 'A newer release of Snowglobe, or an application with a higher `version`, wrote the database.',
    remedy:
      'Run that release or version. In a page, reload. To undo a release of your application, [roll back only its handlers](docs/guide/schema.md#roll-back-a-release).',
  },
  key: {
    meaning: '`encryptionKey` is missing or wrong, or the stored data key is lost.',
    remedy: 'Pass [the right keys](docs/guide/production.md#rotate-the-encryption-key), or restore the database.',
  },
  taken: {
    meaning:
      'Another process has become the owner of the database, the [lock is lost](docs/reference/guarantees.md#losing-the-lock), or a shared store was [rolled back](docs/preview/shared-stores.md#rollbacks). At an opening, the archive may have a database that the directory lacks.',
    remedy:
      'Close the database, ignoring errors, and reopen it. After a rollback, `lazy()` and `openKv()` continue by themselves. For an archived database, [restore it or start afresh](docs/reference/archive.md#creating-a-database).',
  },
  emptied: {
    meaning:
      'The stored data was deleted or [cleared](docs/reference/adapters.md#cleared-and-deleted-databases) while the database was open.',
    remedy:
      'Reopen the database, and load your data again. On PostgreSQL, `lazy()` and `openKv()` continue once their data is restored.',
  },
  failed: {
    meaning: 'The storage has failed for any other reason, including a timeout. Or a directory has no database of that `name`.',
    remedy: 'Resolve the error in the message or in `cause`, and retry.',
  },
};

export const STORAGE_EVENTS: Record<StorageEvent['state'], Explanation> = {
  failing: {
    meaning: 'Writes cannot be persisted, and are [rejected](docs/reference/guarantees.md#failed-writes).',
    remedy: 'Act on the [`reason`](#storage-errors).',
  },
  unreadable: {
    meaning: 'Reads fail or time out, and so do [the requests that need them](docs/reference/guarantees.md#failed-reads).',
    remedy: 'Repair the storage, or raise `readTimeoutMs`.',
  },
  growing: {
    meaning: 'Writes are persisted, but a checkpoint or a merge has failed, so obsolete data is not deleted.',
    remedy: 'Resolve the `error` before the storage fills.',
  },
  stalled: {
    meaning: 'A background job needs a damaged block. Merges and TTL continue after that block. No `saved` follows.',
    remedy: '[Restore or salvage](docs/guide/troubleshooting.md#the-data-is-damaged) the database.',
  },
  saved: {
    meaning: 'The storage has recovered. If checkpoints still fail after an outage, the next one emits `growing` again.',
    remedy: 'Clear your alert.',
  },
};

/** A reported problem has its own `message` and `action`, which describe one cause. An entry here covers all causes of its code. */
export const PROBLEMS: Record<StatusProblem['code'], Explanation & Pick<StatusProblem, 'severity'>> = {
  unreachable: {
    severity: 'critical',
    meaning:
      'A shard or the owner of the database does not respond, or cannot load the database. A handle that is still opening reports this too.',
    remedy: "Read the message and the host's logs. The [degraded states](#degraded-states) list the causes.",
  },
  storageFailing: {
    severity: 'critical',
    meaning: 'Reads or writes of the storage fail or hang, or another process has taken over the database.',
    remedy: 'Repair the storage. After a takeover, open the database again.',
  },
  storageFull: {
    severity: 'critical',
    meaning:
      'Writes that add data are rejected, or a recent large write still does not fit. The message names the largest holder of space.',
    remedy: '[Free some space](docs/guide/troubleshooting.md#the-storage-is-full).',
  },
  memoryFull: {
    severity: 'critical',
    meaning: 'There is no [memory](docs/reference/limits.md#memory) for a large write.',
    remedy: 'Delete data, or raise `memoryLimitBytes`. If `checkpointFailing` is reported too, repair the storage.',
  },
  rolledBack: {
    severity: 'critical',
    meaning: 'A request has found that one shard of a spread database was restored without the others.',
    remedy: '[Undo that restore](docs/preview/spread.md#restoring-shards), or restore the database from its archive.',
  },
  archiveStopped: {
    severity: 'critical',
    meaning: 'The archive has data that this database did not write, so uploads have stopped.',
    remedy: '[Choose a history](docs/reference/archive.md#two-histories).',
  },
  archiveConflict: {
    severity: 'critical',
    meaning:
      'The archive has another live history with items: the database was lost or runs twice, or its source has uploaded since its restore.',
    remedy: '[Choose a history](docs/reference/archive.md#two-histories).',
  },
  restoreFailed: {
    severity: 'critical',
    meaning: 'A restore has failed. For the restore of a single table, this is only a warning.',
    remedy: 'Resolve [its error](docs/guide/troubleshooting.md#a-restore-fails) or choose another time, and restore again.',
  },
  blockUnreadable: {
    severity: 'warning',
    meaning: 'The storage works, but the reads of one block keep failing, and so do the requests that need it.',
    remedy: 'Repair the storage, or [salvage](docs/guide/troubleshooting.md#salvage) the database.',
  },
  spaceLow: {
    severity: 'warning',
    meaning:
      "The free space is below both 10 % and the database's size plus 256 MB. It is also reported if an earlier large write or a [trial write](#status-after-a-restart) does not fit.",
    remedy: '[Free some space](docs/guide/troubleshooting.md#the-storage-is-full).',
  },
  memoryLow: {
    severity: 'warning',
    meaning:
      'A recent large request still does not fit in memory, or work in this process has been waiting for memory for a second.',
    remedy: 'Delete data, send smaller batches, or raise `memoryLimitBytes`.',
  },
  checkpointFailing: {
    severity: 'warning',
    meaning: 'Writes are stored, but the last checkpoint has failed, so the journal keeps growing.',
    remedy:
      'Resolve the error in the message before the storage fills. Then wait for [the retry](#failing-checkpoints), or call `db.compact()` to end the warning at once.',
  },
  maintenanceLag: {
    severity: 'warning',
    meaning:
      "A shared store's checkpoints, merges or cleanup are behind, usually because its instances end before they complete a step. Cold starts and reads get slower, and deleted data stays longer.",
    remedy:
      'Further requests normally catch up. If the warning lasts, call `db.compact()` from a machine without a CPU limit: see [Maintenance](docs/preview/shared-stores.md#maintenance).',
  },
  jobFailed: {
    severity: 'warning',
    meaning: 'The last attempt of a merge, a backfill or a TTL sweep has failed.',
    remedy:
      'Call `db.verify()` to look for [damage](docs/guide/troubleshooting.md#the-data-is-damaged). If there is none, free space or repair the storage. `db.compact()` then repeats a merge at once.',
  },
  dataDamaged: {
    severity: 'warning',
    meaning:
      'A merge, or a read since the database was loaded, has found a damaged block, and requests that need it fail. It is also reported if an upload to the archive finds a damaged checkpoint, and if a merge finds that an earlier release has mixed a table with its backup.',
    remedy:
      'If `db.verify()` finds nothing, call `db.compact()`, and in a shared store also scan the table. Otherwise [restore or salvage](docs/guide/troubleshooting.md#the-data-is-damaged) the database. Compare a mixed table with your own records.',
  },
  streamLag: {
    severity: 'warning',
    meaning:
      'A stream record has not been handled for five minutes. It will eventually [expire](docs/reference/limits.md#requests).',
    remedy: "Fix the handler, or call `db.streams.removeSubscription()`. For `onStream()`, pass `'*'` as the table.",
  },
  indexLag: {
    severity: 'warning',
    meaning: 'A change of a GSI has waited a minute for another shard.',
    remedy: "Resolve that shard's problem.",
  },
  oldLock: {
    severity: 'warning',
    meaning: 'A transaction has kept items locked for a minute, because it waits for another shard.',
    remedy: "Resolve that shard's problem.",
  },
  splitStalled: {
    severity: 'warning',
    meaning: 'The split of a shard has been in one stage for an hour, or a feature in use prevents splits.',
    remedy: 'Read the logs of both objects, or stop using the feature that the message names.',
  },
  destroying: {
    severity: 'warning',
    meaning: '`destroy()` has not reached every shard yet.',
    remedy: 'Resolve the problems of the remaining shards.',
  },
  archiveFailing: {
    severity: 'warning',
    meaning:
      'An upload to the archive, or a check of it, has failed. Writes continue. It is critical for the first upload of a Durable Object, or of a database that got the option later, because there is no backup yet.',
    remedy: 'Check the bucket and its credentials.',
  },
  archiveLag: {
    severity: 'warning',
    meaning: 'An upload to the archive is five minutes overdue. Writes continue.',
    remedy: 'Check the bucket and its credentials.',
  },
  archiveGap: {
    severity: 'warning',
    meaning:
      'A period or a backup cannot be restored. A gap is reported until a day after its end. If the bucket has lost objects, that is reported for a day from the first report.',
    remedy: 'Resolve [the cause of the gap](docs/reference/archive.md#outages-and-gaps).',
  },
  archiveOff: {
    severity: 'warning',
    meaning: 'The database had an archive, and was opened without the option `archive`.',
    remedy: 'Pass the option again. If you no longer want an archive, pass `archive: false` or `--no-archive`.',
  },
  restoring: {
    severity: 'warning',
    meaning: 'The database rejects requests until its restore ends, or a restore is being retried.',
    remedy: 'Wait, or resolve the error in the message.',
  },
  ttlOff: {
    severity: 'warning',
    meaning:
      'Expired items stay, for one of three reasons. The template lacks the TTL that an earlier one enabled. Or the database has a version, and no handle was opened with it. Or the table was restored from an archive over a day ago, and you have not enabled its TTL since.',
    remedy:
      "Declare the TTL again, or [disable it](docs/reference/formats.md#disabling-a-ttl). Or pass the application's `version` and `upgrade`, or `--run-ttl` to `snowglobe serve`. After a restore, [enable TTL](docs/guide/backup.md#after-a-restore), or remove it from the template.",
  },
  templateDiffers: {
    severity: 'warning',
    meaning: "An index or a stream's view is not as the template defines it, or a local secondary index is missing.",
    remedy: 'Correct the template, or [redefine it](docs/guide/schema.md#remove-or-redefine-a-table-or-an-index).',
  },
  keyDiffers: {
    severity: 'critical',
    meaning: "A table's primary key is not that of a Durable Object's template, so its requests fail.",
    remedy:
      'Give the template the stored key, or [redefine the table](docs/guide/schema.md#remove-or-redefine-a-table-or-an-index).',
  },
  upgrading: {
    severity: 'warning',
    meaning: 'Requests wait while the `upgrade` of a Durable Object runs, and fail after 30 seconds.',
    remedy: 'Wait.',
  },
  upgradeFailed: {
    severity: 'critical',
    meaning:
      'The `upgrade` of a Durable Object has failed or was interrupted, or its data has a higher `version`. Requests fail.',
    remedy:
      'Deploy the newest template and `version`, with [a corrected `upgrade`](docs/guide/schema.md#roll-back-a-release) if it has failed. The next request [retries](docs/reference/durable-objects.md#migrations). If the object is full, [free space first](docs/guide/troubleshooting.md#a-full-durable-object-cannot-upgrade).',
  },
  previousKey: {
    severity: 'warning',
    meaning: 'A shard or its archive still needs a previous encryption key.',
    remedy: 'Keep that key in `encryptionKey`.',
  },
};
