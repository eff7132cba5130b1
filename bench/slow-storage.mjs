// A database that is ten times its cache, on an adapter whose calls take 20 ms: the round trips of a request, and what a cached get waits for.

import { setTimeout as sleep } from 'node:timers/promises';
import { MemoryStorage, Snowglobe } from 'snowglobe';
import { latenciesOf, percentile, runClients, seededRandom } from './clients.mjs';
import { COLLECTION_SIZE, key } from './documents.mjs';
import { order } from './orders.mjs';
import { duration, printTable, printTarget } from './report.mjs';
import { orderSizes } from './sizes.mjs';
import { TABLE_DEFINITION, TABLE as TableName } from './snowglobe-subject.mjs';

const TRIP_MS = 20;
const CACHED_GETS = 100;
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

/**
 * It has a lock and reads ranges. `completed` counts the calls that were delayed. `trips` is the longest chain of them in which each began after
 * the previous one had ended.
 */
function slowStorage() {
  const memory = new MemoryStorage();
  const storage = { isExclusive: true, supportsGetRange: true, isSlow: false, completed: 0, trips: 0 };
  for (const name of ['get', 'getRange', 'put', 'delete', 'list', 'batch']) {
    storage[name] = async (...given) => {
      if (storage.isSlow) {
        const trip = storage.trips + 1;
        await sleep(TRIP_MS);
        storage.completed += 1;
        storage.trips = Math.max(storage.trips, trip);
      }
      return memory[name](...given);
    };
  }
  return storage;
}

/** Keys are uniformly random. Only `cachedGet` uses the first item collection. */
function requestsOf(doc, count) {
  const random = seededRandom();
  const any = () => COLLECTION_SIZE + Math.floor(random() * (count - COLLECTION_SIZE));
  const read = { TableName, ConsistentRead: true };
  let revision = 0;
  let ExclusiveStartKey;
  return {
    get: () => doc.get({ ...read, Key: key(any()) }),
    cachedGet: () => doc.get({ ...read, Key: key(0) }),
    overwrite: () => doc.put({ TableName, Item: order(any(), ++revision) }),
    query: () =>
      doc.query({
        ...read,
        KeyConditionExpression: 'pk = :pk',
        ExpressionAttributeValues: { ':pk': key(any()).pk },
        Limit: 20,
      }),
    batchGet() {
      const numbers = new Set();
      while (numbers.size < 100) numbers.add(any());
      return doc.batchGet({ RequestItems: { [TableName]: { Keys: [...numbers].map(key), ConsistentRead: true } } });
    },
    async scan() {
      ExclusiveStartKey = (await doc.scan({ ...read, ExclusiveStartKey })).LastEvaluatedKey;
    },
  };
}

async function measureRoundTrips(storage, { batchGet, scan, get, query, overwrite }) {
  const rows = [];
  for (const [name, request, count, inFlight, share, target] of [
    ['BatchGetItem of 100', batchGet, 7, 1, 0.5, 2],
    ['Scan page of 1 MB', scan, 11, 1, 0.5, 3],
    ['Get, 256 in flight', get, 10_000, 256, 0.5, 1.5],
    ['Query of 20 items, 32 in flight', query, 1_000, 32, 0.5, 1.5],
    ['Overwrite, 32 in flight, p99', overwrite, 6_000, 32, 0.99, 4],
  ]) {
    const trips = [];
    const counted = async () => {
      const before = storage.trips;
      await request();
      trips.push(storage.trips - before);
    };
    const ms = percentile(await latenciesOf(count, inFlight, counted), share);
    // The median of small integers would hide a second trip in almost half of the requests.
    const mean = trips.reduce((sum, one) => sum + one) / count;
    rows.push({ name, ms, trips: share === 0.5 ? mean : percentile(trips, share), target });
  }
  printTable('Round trips', [
    ['', 'Latency', `Latency / ${TRIP_MS} ms`, 'Serial round trips'],
    ...rows.map(({ name, ms, trips }) => [name, duration(ms * 1000), (ms / TRIP_MS).toFixed(1), trips.toFixed(1)]),
  ]);
  for (const { name, trips, target } of rows) printTarget(trips <= target, `${name}: target ${target}`);
}

async function measureCachedGets(db, storage, { cachedGet, get, overwrite, scan }) {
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
      const [start, before] = [performance.now(), storage.completed];
      await cachedGet();
      times.push(performance.now() - start);
      // A storage call completes in a timer, so none completes during a get that waits for nothing.
      if (storage.completed > before) waited += 1;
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
  for (const { name, waited } of rows) printTarget(waited === 0, `beside ${name}: waits for no storage call`);
}

export async function measureSlowStorage({ scale }) {
  const { count, cacheBytes } = orderSizes(200_000, scale);
  console.log(`\nSlow storage: ${count.toLocaleString('en')} items, ${TRIP_MS} ms per call`);
  const storage = slowStorage();
  const db = await Snowglobe.open({ storage, cacheBytes, durability: 'strict', template: TABLE_DEFINITION });
  const doc = db.documentClient();
  await runClients(count, 500, (n) => doc.put({ TableName, Item: order(n) }));
  const requests = requestsOf(doc, count);
  // Warms the compiler, and the cache with the segments' indexes.
  await runClients(count / 10, 32, requests.get);
  storage.isSlow = true;
  await measureRoundTrips(storage, requests);
  await measureCachedGets(db, storage, requests);
  storage.isSlow = false;
  await db.close();
}
