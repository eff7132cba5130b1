// `snowglobe/kv` for pages and their workers. The build derives kv-browser.js from it, which needs no import map.
import { DatabaseClosedError, Snowglobe } from 'snowglobe/core';
import { hostOpener, openStore } from '../integrations/kv/kv.js';
import type { Kv, KvOptions } from '../integrations/kv/types.js';

export { betterAuthStorage, KvConflictError, keyvStore, kvTable, unstorageDriver } from '../integrations/kv/kv.js';

export function openKv(source?: unknown, options?: KvOptions): Kv {
  return openStore(source, options, hostOpener({ Snowglobe }), DatabaseClosedError);
}
