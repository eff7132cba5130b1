// `snowglobe/kv` for pages and their workers.
import { DatabaseClosedError, Snowglobe } from 'snowglobe/core';
import { openOnHost } from '../kv/kv.js';
import type { Kv, KvOptions } from '../kv/types.js';

export {
  betterAuthStorage,
  KvConflictError,
  keyvStore,
  kvEntries,
  kvQuery,
  kvTable,
  unstorageDriver,
} from '../kv/kv.js';

export function openKv(source?: unknown, options?: KvOptions): Kv & AsyncDisposable {
  return openOnHost(source, options, { Snowglobe }, DatabaseClosedError);
}
