// The table of `PostgresStorage`, as `pg_dump` prints it. `node tests/released/postgres.mjs` wrote postgres.sql, which is never written again.

import { writeFile } from 'node:fs/promises';
import { fileURLToPath } from 'node:url';
import { PostgresStorage } from 'snowglobe';
import { openKv } from 'snowglobe/kv';
import { postgres, startPostgres } from '../support/postgres-server.mjs';

export const DUMP = fileURLToPath(new URL('postgres.sql', import.meta.url));
/** Its keys need encoding. */
export const NAME = 'tenants/.Zoë 🌨';
export const VALUES = { text: 'kept', bytes: Uint8Array.of(0, 92, 255) };

if (process.argv[1] === fileURLToPath(import.meta.url)) {
  const server = await startPostgres();
  const sql = postgres(server.url());
  const kv = openKv({ name: NAME, storage: new PostgresStorage(sql) });
  for (const [key, value] of Object.entries(VALUES)) await kv.set(key, value);
  await kv.close();
  // The reserve is only padding.
  await sql`DELETE FROM snowglobe.storage WHERE key LIKE '%/reserve/%'`;
  await sql.end();
  const { stdout } = await server.run('pg_dump', '--schema=snowglobe', '--inserts', '--no-owner', server.url());
  await writeFile(DUMP, stdout.replace(/^(?:(?:--|\\|SET |SELECT ).*)?\n/gm, ''), { flag: 'wx' }).finally(server.stop);
}
