// The bundle behind both entries of `snowglobe/cloudflare`.

export type * from '../../api/status/types.js';
export type { RequestEvent, RequestEventHandler } from '../../base/request-event.js';
export { OPTION_NAMES } from '../../database/options/options.js';
export { kvTable } from '../kv/table.js';
export { AlarmApi } from './alarm-api.js';
export type { DestroyOptions } from './archive/object-archive.js';
export { type ListTenantsOptions, listTenants, type TenantPage } from './archive/tenants.js';
export { type ConnectionOptions, connect, type ObjectConnection, type ObjectNamespace, type Shard } from './connection.js';
export { watchCriticalSections } from './critical-sections.js';
export { ObjectHost, type ObjectOptions } from './host.js';
export type { StorageLayout } from './layout.js';
export type { SyncOptions } from './object-sync.js';
export { MISCONFIGURED } from './protocol.js';
export { watchRemovals } from './removals.js';
export { foreignSocketRejection } from './socket-origin.js';
export { rootIdOf } from './spread/begin.js';
export type { SpreadOptions } from './spread/options.js';
export { defineHandler, isOrWraps, nameHandler } from './wrapped-handlers.js';
