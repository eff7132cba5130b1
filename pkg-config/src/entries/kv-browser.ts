// `snowglobe/kv` for pages and their workers.
import { DatabaseClosedError, Snowglobe } from 'snowglobe/core';
import { hostOpener, openStore } from '../integrations/kv/kv.js';
import type { Kv, KvOptions } from '../integrations/kv/types.js';

export { betterAuthStorage, KvConflictError, keyvStore, kvTable, unstorageDriver } from '../integrations/kv/kv.js';

export function openKv(source?: unknown, options?: KvOptions): Kv {
  return openStore(source, options, hostOpener({ Snowglobe }), DatabaseClosedError);
}
