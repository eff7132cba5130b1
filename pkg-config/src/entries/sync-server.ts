// `snowglobe/sync/server`. It loads an engine only when `validate` needs the result of an expression.
import { createServer } from '../sync/server/server.js';
import type { SyncServer, SyncServerOptions, SyncUser } from '../sync/server/types.js';
import type { Attributes } from '../types/document.js';

export { syncTable } from '../sync/server/tables.js';
export type { SyncChange, SyncPartition, SyncServer, SyncServerOptions, SyncUser } from '../sync/server/types.js';

/** Creates the server for replicas of `snowglobe/sync` (preview). The database must have {@link syncTable}. */
export function createSyncServer<User extends SyncUser = SyncUser & Attributes>(
  options: SyncServerOptions<User>,
): SyncServer<User> {
  const openScratch = async () => (await import('snowglobe/core')).Snowglobe.open({ storage: 'memory' });
  const { handle, fetch, transactWrite, onStream, onChange } = createServer(options as SyncServerOptions, { openScratch });
  return { handle, fetch, transactWrite, onStream, onChange };
}
