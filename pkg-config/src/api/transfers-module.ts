// The entry of the lazy module `transfers`.

export { beginTransfers, runExport } from '../database/transfers/transfers.js';
export { FolderBucket } from '../hosts/directory/folder-bucket.js';
