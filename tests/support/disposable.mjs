// For tests of `restoreIfEmpty`.

import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { MemoryBucket } from './memory-bucket.mjs';

/** The first start, which must not have the option. Its directory is lost. */
export async function createInArchive(Snowglobe, { archive, ...options }) {
  const directory = await mkdtemp(join(tmpdir(), 'snowglobe-'));
  const db = await Snowglobe.open({ ...options, storage: { directory }, archive: { ...archive, restoreIfEmpty: false } });
  await db.close();
  await rm(directory, { recursive: true });
}

/** A view of a bucket with a lease of its own. Its server overlaps with others, as one of 0.8.0 does, and does not wait after a crash. */
export function withOwnLease(bucket) {
  const own = new MemoryBucket();
  const targetOf = (key) => (key.includes('/lease/') ? own : bucket);
  const forward = (method) => [method, (key, value) => targetOf(key)[method](key, value)];
  return {
    ...Object.fromEntries(['get', 'list', 'put', 'create', 'delete'].map(forward)),
    batch: (operations) => targetOf(operations[0].key).batch(operations),
  };
}
