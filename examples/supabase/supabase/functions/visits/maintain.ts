// Work that can exceed a function's CPU limit. Run it on your own machine, also before you deploy a new index or an upgrade.
import { db, sql } from './database.ts';

try {
  // The first call opens the database, which applies the template and waits for its backfills.
  await db.compact();
  console.log((await db.status()).state);
} finally {
  await db.close().finally(() => sql.end());
}
