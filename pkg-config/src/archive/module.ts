// The entry of the lazy module `archive`. Other layers import only types from this folder, and reach the rest by `lazyModule('archive')`.

export { Archive } from './archive.js';
export { openBucket } from './bucket.js';
export { listArchives } from './discovery.js';
export { ignoreDamage } from './errors.js';
export { prepareRestore } from './local-restore.js';
export { ArchiveOperation } from './operations.js';
export { restoresOf } from './restores.js';
export { erase, eraseShard, prune } from './retention.js';
export { deleteArchived, Shipper } from './shipper.js';
export { supersededKey } from './shipping-state.js';
