// `snowglobe/sync/server`. It loads an engine only when `validate` needs the result of an expression.

import type { Attributes } from '../base/types/document.js';
import { createServer } from '../integrations/sync/server/server.js';
import type { SyncServer, SyncServerOptions, SyncUser } from '../integrations/sync/server/types.js';

export { syncTable } from '../integrations/sync/server/tables.js';
export type {
  SyncAction,
  SyncChange,
  SyncCondition,
  SyncDocumentClient,
  SyncPartition,
  SyncServer,
  SyncServerOptions,
  SyncUser,
} from '../integrations/sync/server/types.js';

/**
 * Creates the server for replicas of `snowglobe/sync`, which is a preview. The database must have {@link syncTable}. `User` is the
 * type of the `user` that the rules receive.
 *
 * In a Snowglobe database, it adds a `KEYS_ONLY` stream to each table of `template` that has none, and follows it with the subscription
 * `snowglobe:sync` until the database is closed. With `connect()`, the object's `syncOptions()` must do that.
 */
export function createSyncServer<User extends SyncUser = SyncUser & Attributes>(
  options: SyncServerOptions<User>,
): SyncServer<User> {
  const openScratch = async () => (await import('snowglobe/core')).Snowglobe.open({ storage: 'memory' });
  const { handle, fetch, transactWrite, onStream, onGap, onChange } = createServer(options as SyncServerOptions, {
    openScratch,
    isSnowglobe: typeof Object(options?.db).documentClient === 'function',
  });
  return { handle, fetch, transactWrite, onStream, onGap, onChange };
}
