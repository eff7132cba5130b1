// The number of storage calls that a request waits for, one after another.

import assert from 'node:assert/strict';
import { host } from '../model/host.mjs';
import { generator } from '../support/random.mjs';
import {
  COLLECTION_SIZE,
  itemOf,
  keyOf,
  NEW_INDEX,
  putAll,
  queryOf,
  range,
  TableName,
  TRIP_MS,
  testsOn,
} from './gated-database.mjs';

const ITEMS = 10_000;
const test = await testsOn(
  range(ITEMS).map((n) => itemOf(n)),
  { cacheBytes: 2 * 1024 * 1024 },
);

/** Items of different collections. */
const scattered = (count) => range(count).map((n) => n * 2 * COLLECTION_SIZE);
const get = (doc, n) => doc.get({ TableName, Key: keyOf(n), ConsistentRead: true });
const select = (n) => ({ Statement: `SELECT * FROM ${TableName} WHERE pk = '${keyOf(n).pk}' AND sk = ${keyOf(n).sk}` });
const itemsOf = ({ Responses }) => Responses.flatMap(({ Item }) => Item ?? []);
const allItems = async (pages) => (await Promise.all(pages)).flatMap(({ Item, Items }) => Items ?? Item ?? []);

async function tripsOf(request) {
  const start = host.elapsed;
  await request();
  return Math.round((host.elapsed - start) / TRIP_MS);
}

/** The most round trips, the number of items, and the request. A cold read takes one trip for a segment's head, and one for its block. */
const COLD_READS = {
  '100 concurrent gets': [2, 100, (doc) => allItems(scattered(100).map((n) => get(doc, n)))],
  'BatchGetItem of 100': [
    2,
    100,
    async (doc) =>
      (await doc.batchGet({ RequestItems: { [TableName]: { Keys: scattered(100).map(keyOf) } } })).Responses[TableName],
  ],
  'TransactGetItems of 100': [
    2,
    100,
    (doc) =>
      doc.transactGet({ TransactItems: scattered(100).map((n) => ({ Get: { TableName, Key: keyOf(n) } })) }).then(itemsOf),
  ],
  'BatchExecuteStatement of 25': [
    2,
    25,
    (doc) => doc.batchExecuteStatement({ Statements: scattered(25).map(select) }).then(itemsOf),
  ],
  'ExecuteTransaction of 25': [
    2,
    25,
    (doc) => doc.executeTransaction({ TransactStatements: scattered(25).map(select) }).then(itemsOf),
  ],
  'SELECT of 50 keys': [2, 50, (doc) => selectIn(doc, 50, 'AND sk = 0')],
  'SELECT of 20 item collections': [3, 20 * COLLECTION_SIZE, (doc) => selectIn(doc, 20)],
  '32 concurrent queries': [3, 32 * 50, (doc) => allItems(scattered(32).map((n) => doc.query({ ...queryOf(n), Limit: 50 })))],
  'a parallel Scan of 32 segments': [
    4,
    ITEMS,
    (doc) => allItems(range(32).map((Segment) => doc.scan({ TableName, Segment, TotalSegments: 32 }))),
  ],
};

function selectIn(doc, count, condition = '') {
  const values = scattered(count).map((n) => `'${keyOf(n).pk}'`);
  return allItems([doc.executeStatement({ Statement: `SELECT * FROM ${TableName} WHERE pk IN [${values}] ${condition}` })]);
}

for (const [name, [limit, count, read]] of Object.entries(COLD_READS)) {
  test(`${name}: at most ${limit} round trips`, async ({ doc, storage }) => {
    storage.delayMs = TRIP_MS;
    const trips = await tripsOf(async () => assert.equal((await read(doc)).length, count));
    assert.ok(trips > 0 && trips <= limit, `${trips} round trips`);
  });
}

const overwrites = (count) => scattered(count).map((n) => ({ TableName, Item: itemOf(n, 1) }));
const COLD_WRITES = {
  '100 concurrent puts': (doc) => Promise.all(overwrites(100).map((input) => doc.put(input))),
  'BatchWriteItem of 25': (doc) =>
    doc.batchWrite({ RequestItems: { [TableName]: overwrites(25).map(({ Item }) => ({ PutRequest: { Item } })) } }),
  'TransactWriteItems of 100': (doc) => doc.transactWrite({ TransactItems: overwrites(100).map((Put) => ({ Put })) }),
};

for (const [name, write] of Object.entries(COLD_WRITES)) {
  test(`${name}: two round trips to load, and at most two to commit`, async ({ doc, storage }) => {
    await doc.put({ TableName: 'Other', Item: keyOf(0) });
    storage.delayMs = TRIP_MS;
    const trips = await tripsOf(() => write(doc));
    assert.ok(trips <= 4, `${trips} round trips`);
  });
}

test('each page of a Scan: at most 3 round trips', async ({ doc, storage }) => {
  storage.delayMs = TRIP_MS;
  const pages = [];
  const trips = [];
  const next = async () => pages.push(await doc.scan({ TableName, ExclusiveStartKey: pages.at(-1)?.LastEvaluatedKey }));
  do trips.push(await tripsOf(next));
  while (pages.at(-1).LastEvaluatedKey);
  assert.equal((await allItems(pages)).length, ITEMS);
  assert.ok(Math.max(...trips) <= 3, `${trips} round trips`);
});

test('a Scan page reads all runs ahead to the same key, however uneven they are', async ({ db, doc, storage }) => {
  const { Items, LastEvaluatedKey } = await doc.scan({ TableName, Limit: 600 });
  await putAll(
    doc,
    Items.map((item) => ({ ...item, version: 1 })),
  );
  // It evicts their blocks, and loads all heads.
  for (let ExclusiveStartKey = LastEvaluatedKey; ExclusiveStartKey; await host.sleep(1_000))
    ExclusiveStartKey = (await doc.scan({ TableName, ExclusiveStartKey, Limit: 300, Select: 'COUNT' })).LastEvaluatedKey;
  assert.equal((await db.storageStats()).runs, 2);
  storage.delayMs = TRIP_MS;
  assert.ok((await tripsOf(() => doc.scan({ TableName }))) <= 2);
});

/** Closed-loop clients on random items outside the first collection. They start at different times. Returns the trips of each request. */
async function runClients(inFlight, each, request) {
  const { below, next } = generator(1);
  const trips = [];
  const client = async () => {
    await host.sleep(next() * TRIP_MS);
    for (const _ of range(each)) trips.push(await tripsOf(() => request(COLLECTION_SIZE + below(ITEMS - COLLECTION_SIZE))));
  };
  await Promise.all(range(inFlight).map(client));
  return trips;
}

const overwrite = (doc, n) => doc.put({ TableName, Item: itemOf(n, host.now) });

for (const [name, inFlight, request] of [
  ['gets', 256, get],
  ['queries', 32, (doc, n) => doc.query({ ...queryOf(n), Limit: 20 })],
]) {
  test(`${inFlight} ${name} in flight: at most 1.5 round trips on average`, async ({ doc, storage }) => {
    storage.delayMs = TRIP_MS;
    const trips = await runClients(inFlight, 4, (n) => request(doc, n));
    const mean = trips.reduce((sum, one) => sum + one) / trips.length;
    assert.ok(mean > 0.5 && mean <= 1.5, `${mean} round trips`);
  });
}

test('32 overwrites in flight, through checkpoints and merges: at most 4 round trips at p99', async ({ doc, storage }) => {
  await Promise.all([overwrite(doc, 0), ...scattered(100).map((n) => get(doc, n))]);
  storage.delayMs = TRIP_MS;
  const trips = (await runClients(32, 100, (n) => overwrite(doc, n))).sort((a, b) => a - b);
  const p99 = trips[Math.floor(trips.length * 0.99)];
  assert.ok(p99 <= 4, `${p99} round trips`);
});

const OTHER_WORK = {
  misses: ({ doc }) => runClients(32, 4, (n) => get(doc, n)),
  overwrites: ({ doc }) => runClients(32, 4, (n) => overwrite(doc, n)),
  'a scan': ({ doc }) => runClients(1, 4, (n) => doc.scan({ TableName, ExclusiveStartKey: keyOf(n), Select: 'COUNT' })),
  'a backfill': () => host.sleep(15 * TRIP_MS),
};

for (const [name, work] of Object.entries(OTHER_WORK)) {
  test(`a cached get beside ${name} waits for no storage call`, async ({ db, doc, storage }) => {
    await get(doc, 0);
    storage.delayMs = TRIP_MS;
    if (name === 'a backfill') await db.updateTable(NEW_INDEX);
    const { reads } = storage;
    const done = work({ doc }).then(() => true);
    while (!(await Promise.race([done, host.sleep(TRIP_MS / 7)]))) {
      const start = host.elapsed;
      assert.deepEqual((await get(doc, 0)).Item, itemOf(0));
      assert.equal(host.elapsed - start, 0);
    }
    assert.ok(storage.reads > reads);
  });
}
