// `snowglobe/kv/client`: a key-value store on the caller's database, without the engine.
import { borrow, DatabaseClosedError, openStore } from '../kv/kv.js';
import type { ClientSource, Kv, KvOptions } from '../kv/types.js';

export {
  betterAuthStorage,
  KvConflictError,
  keyvStore,
  kvEntries,
  kvQuery,
  kvTable,
  unstorageDriver,
} from '../kv/kv.js';
export type { Kv, KvEntry, KvQuery, KvTransaction } from '../kv/types.js';

/** Returns a key-value store on a database that has the table `kvTable`. Opening errors reject its calls. */
export function openKv(source: ClientSource, options?: KvOptions): Kv & AsyncDisposable {
  return openStore(source, options, borrow, DatabaseClosedError);
}
