// Opens the bucket that the option `archive.storage` selects.

import { absolutePath } from '../../base/paths.js';
import { isWorkerd } from '../../base/workerd.js';
import { AliasedBucket } from '../../database/archive/aliased-bucket.js';
import { ArchiveBucket, type BucketOpener } from '../../database/archive/bucket.js';
import { isStorageAdapter } from '../../database/storage/adapter.js';
import { ArchiveFolder } from '../../hosts/directory/archive-folder.js';

/** Outside a Worker, connections are not limited. */
const CONCURRENT_READS = isWorkerd ? undefined : 32;

export const openBucket: BucketOpener = (storage) => {
  if (isStorageAdapter(storage)) return new AliasedBucket(storage, undefined, CONCURRENT_READS);
  const folder = new ArchiveFolder(absolutePath(storage.directory));
  return new AliasedBucket(folder, (source, alias) => folder.claim(source, alias), CONCURRENT_READS);
};

/** For a Durable Object's own archive. No directory has written it, so each load saves the listing that looks for an alias. */
export const openObjectBucket: BucketOpener = (storage) =>
  isStorageAdapter(storage) ? new ArchiveBucket(storage) : openBucket(storage);
