// `snowglobe/kv` on `PostgresStorage`, beside an upsert into a plain table. Both use `pg` and a local server that flushes each commit.

import { PostgresStorage } from 'snowglobe';
import { openKv } from 'snowglobe/kv';
import { missingPostgres, pg, startPostgres } from '../tests/support/postgres-server.mjs';
import { item } from './documents.mjs';
import { printTable, ratio } from './report.mjs';
import { rotated, summary } from './rounds.mjs';

const KEYS = 1_000;
const ROUND_MS = 1_000;
/** Instances, and writes in flight in each. */
const LOADS = [
  [1, 1],
  [1, 32],
  [4, 1],
  [4, 32],
];
const UPSERT = 'INSERT INTO plain VALUES ($1, $2) ON CONFLICT (key) DO UPDATE SET value = excluded.value';

async function writesPerSecond(stores, inFlight) {
  let writes = 0;
  const start = performance.now();
  const client = async (store) => {
    while (performance.now() < start + ROUND_MS) await store.set(`items/${++writes % KEYS}`, { ...item(writes), start });
  };
  await Promise.all(stores.flatMap((store) => Array.from({ length: inFlight }, () => client(store))));
  return (writes * 1000) / (performance.now() - start);
}

async function measureLoad(url, [instances, inFlight], rounds) {
  const name = `${instances} × ${inFlight}`;
  const pools = Array.from({ length: instances }, () => new pg.Pool({ connectionString: url }).on('error', () => {}));
  const tables = pools.map((pool) => ({ set: (key, value) => pool.query(UPSERT, [key, JSON.stringify(value)]) }));
  const kvs = pools.map((pool) => openKv({ name, storage: new PostgresStorage(pool) }));
  const subjects = [tables, kvs].map((stores) => ({ stores, rates: [] }));
  for (let round = 0; round <= rounds; round += 1) {
    for (const { stores, rates } of rotated(subjects, round)) rates.push(await writesPerSecond(stores, inFlight));
  }
  await Promise.all(kvs.map((kv) => kv.close()));
  await Promise.all(pools.map((pool) => pool.end()));
  // The first round is warm-up.
  const [plain, own] = subjects.map(({ rates }) => summary(rates.slice(1)).median);
  return [name, plain.toFixed(0), `${own.toFixed(0)} (${ratio(plain / own)})`];
}

export async function measurePostgres({ rounds }) {
  if (missingPostgres) return console.log(`  skipped postgres: ${missingPostgres}`);
  const server = await startPostgres({ fsync: true });
  try {
    await server.sql('CREATE TABLE plain (key text PRIMARY KEY, value jsonb NOT NULL)');
    const rows = [];
    for (const load of LOADS) rows.push(await measureLoad(server.url(), load, rounds));
    printTable('PostgreSQL', [['Instances × in flight', 'Plain upsert', 'snowglobe/kv'], ...rows]);
  } finally {
    await server.stop();
  }
}
