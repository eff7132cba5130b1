// The lasting states in which valid requests are rejected or wait, for docs/reference/errors.md. No bundle imports this file.
// tests/js/health/states enters and leaves each of them. The strings are Markdown, as in codes.ts.
import type { StatusProblem } from '../../api/status/types.js';

interface DegradedState {
  /** The problem that `status()` reports meanwhile. */
  readonly code: StatusProblem['code'];
  readonly deployments: string;
  readonly effect: string;
  readonly recovery: string;
  /** The section that describes the state. */
  readonly link: string;
}

export const DEGRADED_STATES: Record<string, DegradedState> = {
  'Failed writes': {
    code: 'storageFailing',
    deployments: 'persistent',
    effect: 'Writes fail. In a spread database, so do the reads of that shard.',
    recovery: "Ends within five seconds of the storage's recovery.",
    link: 'docs/reference/guarantees.md#failed-writes',
  },
  'Slow write': {
    code: 'storageFailing',
    deployments: 'persistent',
    effect: 'Requests fail as for failed writes, after `readTimeoutMs`.',
    recovery: 'Ends when the write settles.',
    link: 'docs/reference/guarantees.md#hung-writes',
  },
  'Hung write': {
    code: 'storageFailing',
    deployments: 'persistent',
    effect: 'Requests fail as for failed writes, after `readTimeoutMs`.',
    recovery:
      'Ends by itself in a shared store. Without a lock and in IndexedDB, reopen the database. Otherwise restart the process or object.',
    link: 'docs/reference/guarantees.md#hung-writes',
  },
  'Failed reads': {
    code: 'storageFailing',
    deployments: 'persistent',
    effect: 'Requests that miss the cache fail.',
    recovery: 'Ends when the storage recovers.',
    link: 'docs/reference/guarantees.md#failed-reads',
  },
  'Hung reads': {
    code: 'storageFailing',
    deployments: 'persistent',
    effect: 'Requests that miss the cache fail after `readTimeoutMs`.',
    recovery: 'Ends when the storage recovers.',
    link: 'docs/reference/guarantees.md#failed-reads',
  },
  'Unreadable block': {
    code: 'blockUnreadable',
    deployments: 'persistent',
    effect: 'Requests that need it fail. TTL skips it. Merges skip it too, which adds `dataDamaged`.',
    recovery: 'Ends when it can be read. If it is lost, treat it as damaged.',
    link: 'docs/reference/guarantees.md#failed-reads',
  },
  'Damaged block': {
    code: 'dataDamaged',
    deployments: 'persistent',
    effect: 'Requests that need it fail. A new index of its table stays `CREATING`.',
    recovery: 'Salvage or restore the database, or delete the table.',
    link: '#damaged-data',
  },
  'Full storage': {
    code: 'storageFull',
    deployments: 'persistent',
    effect: 'Writes that add data fail.',
    recovery: 'Delete data, or provide space. Without a lock, the error may ask for one exclusive `compact()`.',
    link: '#full-storage',
  },
  'Storage full of stream records': {
    code: 'storageFull',
    deployments: 'persistent',
    effect: 'Writes that add data fail.',
    recovery: 'Ends after a day. For closed streams, call `compact({ dropClosedStreams: true })`.',
    link: '#full-storage',
  },
  'Storage full of pinned data': {
    code: 'storageFull',
    deployments: 'shared stores',
    effect: 'Writes that add data fail.',
    recovery: 'Ends with the snapshot, or ten minutes after its crash.',
    link: 'docs/preview/shared-stores.md#other-situations',
  },
  'No space for a large write': {
    code: 'storageFull',
    deployments: 'persistent',
    effect: 'That write fails, and smaller ones succeed.',
    recovery: 'Delete data, or provide space.',
    link: '#full-storage',
  },
  'Full memory': {
    code: 'memoryFull',
    deployments: 'all',
    effect: 'Writes that add data fail.',
    recovery: 'Delete in-memory data, or close its database.',
    link: 'docs/reference/limits.md#memory',
  },
  'Memory full of unflushed writes': {
    code: 'memoryFull',
    deployments: 'persistent',
    effect: 'Writes that add data fail, in the database whose checkpoints are failing.',
    recovery: "Ends within ten minutes of the storage's recovery. A rejected write retries the checkpoint sooner.",
    link: 'docs/reference/limits.md#memory',
  },
  'No memory for a large request': {
    code: 'memoryLow',
    deployments: 'all',
    effect: 'That request fails, and smaller ones succeed. This includes reads with a large response.',
    recovery: 'Send smaller batches. Freeing memory also ends it, unless the rest stays fragmented.',
    link: 'docs/reference/limits.md#memory',
  },
  'Wait for memory': {
    code: 'memoryLow',
    deployments: 'single owners outside Workers',
    effect: 'Writes wait while other databases flush.',
    recovery: 'Ends within ten seconds.',
    link: 'docs/reference/limits.md#memory',
  },
  Takeover: {
    code: 'storageFailing',
    deployments:
      'adapters without a lock; a directory without followers that has lost its lock; a deleted shared database; `readOnly`',
    effect: 'All requests fail, with `taken`.',
    recovery: 'Reopen the database.',
    link: '#storage-errors',
  },
  'Engine failure': {
    code: 'unreachable',
    deployments: 'all but `SnowglobeObject`, which reloads',
    effect: 'All requests fail, with `EngineFailedError`.',
    recovery: 'Reopen the database.',
    link: '#snowglobes-errors',
  },
  'Unfinished opening': {
    code: 'unreachable',
    deployments: '`Snowglobe.lazy()`, `snowglobe/connect`',
    effect: 'All requests wait, as `open()` does.',
    recovery: 'Ends when `upgrade` returns or throws.',
    link: 'docs/guide/schema.md#data-migration',
  },
  'Frozen owner': {
    code: 'unreachable',
    deployments: 'OPFS, and IndexedDB in WebKit',
    effect: 'Requests of other tabs fail.',
    recovery: 'Ends when that tab resumes or closes.',
    link: 'docs/reference/guarantees.md#failover',
  },
  'Unreachable owner': {
    code: 'unreachable',
    deployments: 'a directory with followers',
    effect: 'Requests of other handles fail, with `busy`.',
    recovery: 'Ends when the owner exits, or can be followed again.',
    link: 'docs/reference/guarantees.md#failover-between-processes',
  },
  'No owner': {
    code: 'unreachable',
    deployments: 'IndexedDB, OPFS, a directory with followers',
    effect: 'All requests fail while no tab or process can open the storage.',
    recovery: 'Ends when one of them can.',
    link: 'docs/reference/guarantees.md#failover-between-tabs',
  },
  'Departed owner': {
    code: 'unreachable',
    deployments: '`Snowglobe.connect()`; a tab whose owner runs a later release',
    effect: 'All requests fail.',
    recovery: 'Serve the database again, or reload the page.',
    link: 'docs/reference/adapters.md#web-workers',
  },
  'Unreachable object': {
    code: 'unreachable',
    deployments: '`SnowglobeObject`',
    effect: 'Requests that need it fail, as do changes of tables.',
    recovery: 'Ends when it responds.',
    link: 'docs/reference/durable-objects.md#errors-and-retries',
  },
  'Unfinished transaction': {
    code: 'oldLock',
    deployments: 'spread',
    effect: 'Requests for its items fail.',
    recovery: 'Ends when the shards reach each other.',
    link: 'docs/preview/spread.md#when-a-shard-is-down',
  },
  'Rolled-back shard': {
    code: 'rolledBack',
    deployments: 'spread',
    effect: 'Requests that need it fail.',
    recovery: 'Undo that restore, or restore the database.',
    link: 'docs/preview/spread.md#restoring-shards',
  },
  'Unfinished deletion': {
    code: 'destroying',
    deployments: 'spread',
    effect: 'All requests fail.',
    recovery: 'Ends when all shards respond.',
    link: 'docs/guide/cloudflare.md#delete-a-tenant',
  },
  'Failed upgrade': {
    code: 'upgradeFailed',
    deployments: '`SnowglobeObject` with `version`',
    effect: 'All requests fail.',
    recovery: 'Ends when a retry succeeds. After a rollback, deploy the newest template, `version` and `upgrade` again.',
    link: 'docs/reference/durable-objects.md#migrations',
  },
  'Running restore': {
    code: 'restoring',
    deployments: '`SnowglobeObject`',
    effect: 'All requests fail.',
    recovery: 'Ends when it completes.',
    link: 'docs/guide/backup.md#restore-a-durable-object',
  },
  'Failed restore': {
    code: 'restoreFailed',
    deployments: '`SnowglobeObject`',
    effect: 'All requests fail.',
    recovery: 'Restore again.',
    link: 'docs/guide/backup.md#restore-a-durable-object',
  },
};
