// Opens the bucket that the option `archive.storage` selects.

import { absolutePath } from '../base/paths.js';
import { AliasedBucket } from '../database/archive/aliased-bucket.js';
import { ArchiveBucket, type BucketOpener } from '../database/archive/bucket.js';
import { isStorageAdapter } from '../database/storage/adapter.js';
import { ArchiveFolder } from '../hosts/directory/archive-folder.js';

export const openBucket: BucketOpener = (storage) => {
  if (isStorageAdapter(storage)) return new AliasedBucket(storage);
  const folder = new ArchiveFolder(absolutePath(storage.directory));
  return new AliasedBucket(folder, (source, alias) => folder.claim(source, alias));
};

/** For a Durable Object's own archive. No directory has written it, so each load saves the listing that looks for an alias. */
export const openObjectBucket: BucketOpener = (storage) =>
  isStorageAdapter(storage) ? new ArchiveBucket(storage) : openBucket(storage);
