// The bundle behind all entries of `snowglobe/kv`. It has no engine.

export { DatabaseClosedError } from '../base/closed-error.js';
export { KvConflictError } from './conflicts.js';
export { borrow } from './connection.js';
export { betterAuthStorage, keyvStore, unstorageDriver } from './drivers.js';
export { kvEntries, kvQuery } from './listing.js';
export { openOnHost } from './sources.js';
export { openStore } from './store.js';
export { kvTable } from './table.js';
