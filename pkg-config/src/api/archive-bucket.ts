// Opens the bucket that the option `archive.storage` selects.
import { ArchiveBucket, type BucketOpener } from '../database/archive/bucket.js';
import { isStorageAdapter } from '../database/storage/adapter.js';
import { ArchiveFolder } from '../hosts/directory/archive-folder.js';

export const openBucket: BucketOpener = (storage) =>
  new ArchiveBucket(isStorageAdapter(storage) ? storage : new ArchiveFolder(storage.directory));
