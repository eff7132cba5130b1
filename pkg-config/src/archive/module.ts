// The entry of the lazy module `archive`. Other layers import only types from this folder, and reach the rest by `lazyModule('archive')`.

export { prepareRestore } from './local-restore.js';
export { restoresOf } from './restores.js';
export { deleteArchived, Shipper } from './shipper.js';
