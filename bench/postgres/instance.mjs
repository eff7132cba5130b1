// An instance of the `postgres` section. For each message, it sends requests for a round, and responds with the wait of each.

import { setTimeout as sleep } from 'node:timers/promises';
import { item } from '../documents.mjs';
import { newClient, openStore } from './clients.mjs';

const KEYS = 1_000;
const UPSERT = 'INSERT INTO plain VALUES ($1, $2) ON CONFLICT (key) DO UPDATE SET value = excluded.value';

/** `clients` has a `kind` of request for each loop, and its `pauseMs`. */
const { url, name, subjects, clients, latencyMs = 0, isSingle } = JSON.parse(process.argv[2]);
const link = { latencyMs: 0, trips: 0 };
const pool = newClient(url, link, isSingle);
const stores = { plain: { set: (key, value) => pool.query(UPSERT, [key, JSON.stringify(value)]) } };
const usesStore = clients.some(({ kind }) => kind !== 'sql');
for (const build of subjects.filter((subject) => usesStore && subject !== 'plain')) {
  stores[build] = await openStore(build, name, pool);
  await stores[build].get('items/0');
}
link.latencyMs = latencyMs;

const randomKey = () => Math.floor(Math.random() * KEYS);
const REQUESTS = {
  write: (store, number = randomKey()) => store.set(`items/${number}`, { ...item(number), at: performance.now() }),
  read: (store) => store.get(`items/${randomKey()}`),
  sql: () => pool.query('SELECT 1'),
};

async function runRound({ subject, ms }) {
  const [start, trips, waitsMs] = [performance.now(), link.trips, { write: [], read: [], sql: [] }];
  let throttled = 0;
  async function client({ kind, pauseMs }) {
    for (let sentAt = performance.now(); sentAt < start + ms; sentAt = performance.now()) {
      try {
        await REQUESTS[kind](stores[subject]);
      } catch (error) {
        if (error.name !== 'ThrottlingException') throw error;
        throttled += 1;
      }
      waitsMs[kind].push(performance.now() - sentAt);
      if (pauseMs) await sleep(pauseMs * (0.5 + Math.random()));
    }
  }
  await Promise.all(clients.map(client));
  return { waitsMs, throttled, trips: link.trips - trips, elapsedMs: performance.now() - start };
}

process.on('message', async (message) => {
  if (!message.closes) return process.send(await runRound(message));
  await Promise.all(Object.values(stores).map((store) => store.close?.()));
  await pool.end();
  process.disconnect();
});
process.send('ready');
