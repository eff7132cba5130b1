// A database that is ten times its cache, on a custom adapter: its reads and writes, the round trips of a request, and the latency of a cached get.

import { setTimeout as sleep } from 'node:timers/promises';
import { percentile } from '../clients.mjs';
import { duration, printTable, printTarget } from '../report.mjs';
import { orderSizes } from '../sizes.mjs';
import { TABLE as TableName } from '../snowglobe-subject.mjs';
import { COUNTS, loadOrders, measureCounts, measureRoundTrips, ROUND_TRIPS } from './counts.mjs';

const TRIP_MS = 20;
const CACHED_GETS = 100;
const CACHED_GET_MS_MAX = 1;
const NEW_INDEX = {
  TableName,
  AttributeDefinitions: [{ AttributeName: 'name', AttributeType: 'S' }],
  GlobalSecondaryIndexUpdates: [
    {
      Create: {
        IndexName: 'byName',
        KeySchema: [{ AttributeName: 'name', KeyType: 'HASH' }],
        Projection: { ProjectionType: 'KEYS_ONLY' },
      },
    },
  ],
};

async function reportCounts(loaded) {
  const counts = await measureCounts(loaded);
  const rows = Object.entries(COUNTS).map(([name, row]) => ({ ...row, value: counts[name] }));
  printTable('Reads, writes and space', [
    ['', 'Measured', 'Target'],
    ...rows.map(({ title, value, target }) => [title, value.toFixed(2), `${target}`]),
  ]);
  for (const { title, value, target } of rows) printTarget(value <= target, `${title}: target ${target}`);
}

async function reportRoundTrips(loaded) {
  const rows = [];
  for (const row of ROUND_TRIPS) rows.push({ ...row, ...(await measureRoundTrips(loaded, row)) });
  printTable('Round trips', [
    ['', 'Latency', 'Serial round trips', 'Target'],
    ...rows.map(({ title, ms, trips, target }) => [title, duration(ms * 1000), trips.toFixed(2), `${target}`]),
  ]);
  for (const { title, trips, target } of rows) printTarget(trips <= target, `${title}: target ${target}`);
}

async function reportCachedGets({ db, storage, requests: { getItem, get, overwrite, scan } }) {
  const cachedGet = () => getItem(0);
  /** `request` returns false if its work has ended. */
  const beside = async (name, inFlight, request) => {
    const times = [];
    let waited = 0;
    let hasEnded = false;
    const isMeasuring = () => !hasEnded && times.length < CACHED_GETS;
    const client = async () => {
      while (isMeasuring()) hasEnded = (await request()) === false;
    };
    await cachedGet();
    const clients = Array.from({ length: inFlight }, client);
    while (isMeasuring()) {
      await sleep(2);
      const [start, before] = [performance.now(), storage.counts.calls];
      await cachedGet();
      times.push(performance.now() - start);
      // A storage call completes in a timer, so none completes during a get that waits for nothing.
      if (storage.counts.calls > before) waited += 1;
    }
    await Promise.all(clients);
    return { name, times, waited };
  };
  const rows = [
    await beside('32 gets that miss', 32, get),
    await beside('32 overwrites', 32, overwrite),
    await beside('a scan', 1, scan),
  ];
  await db.updateTable(NEW_INDEX);
  const isBackfilling = async () =>
    (await db.describeTable({ TableName })).Table.GlobalSecondaryIndexes[0].IndexStatus !== 'ACTIVE';
  rows.push(await beside('a backfill', 1, () => sleep(TRIP_MS).then(isBackfilling)));
  printTable('A cached get', [
    ['Beside', 'Median', 'Longest', 'Waited for storage'],
    ...rows.map(({ name, times, waited }) => [
      name,
      ...[0.5, 1].map((share) => duration(percentile(times, share) * 1000)),
      `${waited} of ${times.length}`,
    ]),
  ]);
  for (const { name, times, waited } of rows) {
    const isMet = waited === 0 && percentile(times, 0.5) <= CACHED_GET_MS_MAX;
    printTarget(isMet, `beside ${name}: target ${CACHED_GET_MS_MAX} ms, and no wait for a storage call`);
  }
}

export async function measureSlowStorage({ scale }) {
  const sizes = orderSizes(200_000, scale);
  console.log(`\nSlow storage: ${sizes.count.toLocaleString('en')} items, ${TRIP_MS} ms per call`);
  const loaded = await loadOrders(sizes);
  await reportCounts(loaded);
  loaded.storage.delayMs = TRIP_MS;
  await reportRoundTrips(loaded);
  await reportCachedGets(loaded);
  loaded.storage.delayMs = 0;
  await loaded.db.close();
}
