// The calls to the bucket that precede the creation of a database in a directory.

import { deadlineTimer } from '../../base/host-timers.js';
import { StorageError } from '../../base/storage-error.js';
import type { ArchiveBucket } from '../../database/archive/bucket.js';
import { probeKey } from '../../database/archive/layout.js';
import { isTransient, withRetries } from '../../database/archive/restores.js';
import type { Settings } from '../../database/options/options.js';
import { openBucket } from './bucket.js';

/** Retries `work`, until the bucket has been silent for `readTimeoutMs`. Its result may keep using the bucket. */
export async function withBucket<Result>(
  { archive, readTimeoutMs }: Settings,
  work: (bucket: ArchiveBucket) => Promise<Result>,
): Promise<Result> {
  const bucket = openBucket(archive!.storage);
  let failure = new StorageError('failed', `the archive did not respond within ${readTimeoutMs} ms`);
  let hasTimedOut = false;
  // With its usual deadline and retries, a bucket that hangs would delay the error by a quarter of an hour.
  const expire = (): void => {
    hasTimedOut = true;
    bucket.close(failure);
  };
  let cancel = (): void => {};
  bucket.pace = () => {
    cancel();
    cancel = deadlineTimer(expire, readTimeoutMs);
    return undefined;
  };
  const mayRetry = (error: unknown): boolean => {
    failure = error as StorageError;
    return !hasTimedOut && isTransient(error);
  };
  try {
    return await withRetries(() => work(bucket), mayRetry);
  } finally {
    cancel();
    bucket.pace = undefined;
  }
}

/** Credentials that can only read, and a directory that cannot be created, pass every lookup. */
export async function probe(bucket: ArchiveBucket, source: string): Promise<void> {
  await bucket.create(probeKey(source), new Uint8Array(0));
  await bucket.remove([probeKey(source)]).catch(() => {});
}
