// Work that can exceed a function's CPU limit. Run it on your own machine before you deploy a changed template, and daily if requests are rare.
import { db, pool } from './database.ts';

try {
  // The first call applies the template and waits for its indexes, but not for the backfill that enables TTL.
  const isBackfilling = async () =>
    (await db.storageStats()).jobs?.some((job) => job.kind === 'backfill' && job.state !== 'failed');
  while (await isBackfilling()) await new Promise((resolve) => setTimeout(resolve, 1000));
  await db.compact();
  console.log((await db.status()).state);
} finally {
  await db.close().finally(() => pool.end());
}
