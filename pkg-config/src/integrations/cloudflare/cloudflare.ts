// The bundle behind both entries of `snowglobe/cloudflare`.

export type * from '../../api/status/types.js';
export type { RequestEvent, RequestEventHandler } from '../../base/request-event.js';
export { OPTION_NAMES } from '../../database/options/options.js';
export { kvTable } from '../../kv/table.js';
export {
  type ConnectionOptions,
  connect,
  type ObjectConnection,
  type ObjectNamespace,
  type Shard,
} from './client/connection.js';
export { AlarmApi } from './object/alarm-api.js';
export type { DestroyOptions } from './object/archive/object-archive.js';
export { type ListTenantsOptions, listTenants, type TenantPage } from './object/archive/tenants.js';
export { watchCriticalSections } from './object/critical-sections.js';
export { ObjectHost, type ObjectOptions } from './object/host.js';
export type { StorageLayout } from './object/layout.js';
export type { SyncOptions } from './object/object-sync.js';
export { watchRemovals } from './object/removals.js';
export { foreignSocketRejection } from './object/socket-origin.js';
export { rootIdOf } from './object/spread/begin.js';
export type { SpreadOptions } from './object/spread/options.js';
export { defineHandler, isOrWraps, nameHandler } from './object/wrapped-handlers.js';
export { MISCONFIGURED } from './protocol.js';
