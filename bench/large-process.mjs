// One step of large.mjs, in a process of its own: `node large-process.mjs STEP PLAN`. Prints the result as JSON.

import assert from 'node:assert/strict';
import { writeSync } from 'node:fs';
import { Snowglobe } from 'snowglobe';
import { incompressibleString } from '../tests/support/incompressible.mjs';
import { runClients, seededRandom } from './clients.mjs';
import { countingStorage } from './counting-storage.mjs';
import { COLLECTION_SIZE, key, item as smallItem } from './documents.mjs';
import { SNOWGLOBE_OPTIONS } from './sizes.mjs';
import { TABLE_DEFINITION, TABLE as TableName } from './snowglobe-subject.mjs';

const BATCH = 25;
const BATCHES_IN_FLIGHT = 8;
const RANDOM_GETS = 20_000;
const INDEXES = {
  byAge: { keys: { age: 'N', price: 'N' }, projection: 'ALL' },
  byAgeKeys: { keys: { age: 'N', price: 'N' }, projection: 'KEYS_ONLY' },
  byName: { keys: { name: 'S' }, projection: 'KEYS_ONLY' },
};

const {
  directory,
  items,
  indexes,
  memoryLimitBytes,
  paddingBytes,
  isKilled,
  archive,
  killAt,
  options = SNOWGLOBE_OPTIONS,
} = JSON.parse(process.argv[3]);
const paddings = Array.from({ length: 257 }, (_, seed) => incompressibleString(paddingBytes ?? 0, seed));
const item = paddingBytes === undefined ? smallItem : (n) => ({ ...smallItem(n), padding: paddings[n % paddings.length] });
const open = (storage = { directory }) => Snowglobe.open({ ...options, storage, memoryLimitBytes, archive });

const cpuMs = () => (process.cpuUsage().user + process.cpuUsage().system) / 1000;

function definition() {
  const attributes = indexes.flatMap((name) => Object.entries(INDEXES[name].keys));
  return {
    ...TABLE_DEFINITION,
    AttributeDefinitions: [
      ...TABLE_DEFINITION.AttributeDefinitions,
      ...attributes.map(([AttributeName, AttributeType]) => ({ AttributeName, AttributeType })),
    ],
    GlobalSecondaryIndexes: indexes.map((IndexName) => ({
      IndexName,
      KeySchema: Object.keys(INDEXES[IndexName].keys).map((AttributeName, at) => ({
        AttributeName,
        KeyType: at ? 'RANGE' : 'HASH',
      })),
      Projection: { ProjectionType: INDEXES[IndexName].projection },
    })),
  };
}

async function scanPages(doc, IndexName, onPage) {
  let ExclusiveStartKey;
  do {
    const page = await doc.scan({ TableName, IndexName, ExclusiveStartKey });
    onPage?.(page.Items);
    ExclusiveStartKey = page.LastEvaluatedKey;
  } while (ExclusiveStartKey !== undefined);
}

/** Counts the loaded items that a scan returns intact. */
async function countIntact(doc, IndexName) {
  const isSeen = new Uint8Array(items);
  await scanPages(doc, IndexName, (page) => {
    for (const found of page) {
      const n = Number(found.pk.split('#')[1]) * COLLECTION_SIZE + Number(found.sk.split('#')[1]);
      if (INDEXES[IndexName]?.projection !== 'KEYS_ONLY') assert.deepEqual(found, item(n));
      isSeen[n] = 1;
    }
  });
  return isSeen.reduce((sum, seen) => sum + seen, 0);
}

/** Each returns its open database, and its figures. */
const STEPS = {
  async load() {
    const db = await open();
    await db.createTable(definition());
    const doc = db.documentClient();
    await runClients(items / BATCH, BATCHES_IN_FLIGHT, async (batch) => {
      const requests = Array.from({ length: BATCH }, (_, at) => ({ PutRequest: { Item: item(batch * BATCH + at) } }));
      const { UnprocessedItems } = await doc.batchWrite({ RequestItems: { [TableName]: requests } });
      assert.deepEqual(UnprocessedItems, {});
    });
    return { db, bytes: (await db.describeTable({ TableName })).Table.TableSizeBytes };
  },

  async upload() {
    const db = await open();
    await db.flushArchive();
    return { db };
  },

  async restore() {
    const reports = [];
    const onProgress = ({ progress }) => {
      reports.push(progress);
      if (progress >= killAt) finish({ reports, wasmBytes: wasmMemoryBytes() });
    };
    const { wasmMemoryBytes } = await import('../tests/js/support/wasm-memory.mjs');
    const db = await Snowglobe.restore({ archive, onProgress }, { ...options, storage: { directory }, memoryLimitBytes });
    return { db, reports };
  },

  async write() {
    const db = await open();
    await db.documentClient().put({ TableName, Item: { ...item(0), revision: 1 } });
    return { db };
  },

  async read() {
    const began = performance.now();
    const storage = await countingStorage(directory);
    const db = await open(storage);
    const doc = db.documentClient();
    const { Item } = await doc.get({ TableName, Key: key(items / 2) });
    const { Count } = await doc.query({
      TableName,
      IndexName: indexes[0],
      KeyConditionExpression: 'age = :age',
      ExpressionAttributeValues: { ':age': 30 },
      Limit: 20,
    });
    const ms = performance.now() - began;
    assert.deepEqual([Item, Count], [item(items / 2), 20]);
    return { db, ms, bytesRead: storage.counted.read };
  },

  async scan() {
    const db = await open();
    for (const index of [undefined, indexes[0]]) await scanPages(db.documentClient(), index);
    return { db };
  },

  async verify() {
    const db = await open();
    const doc = db.documentClient();
    return { db, inTable: await countIntact(doc), inIndex: await countIntact(doc, indexes[0]) };
  },

  async getRandomly() {
    const db = await open();
    const [doc, random] = [db.documentClient(), seededRandom()];
    const run = () => runClients(RANDOM_GETS, 1, () => doc.get({ TableName, Key: key(Math.floor(random() * items)) }));
    await run();
    const began = cpuMs();
    await run();
    return { db, cpuMs: (cpuMs() - began) / RANDOM_GETS };
  },
};

/** Prints the figures. Without a database, or with `isKilled`, it kills the process. */
function finish({ db, ...figures }) {
  const memory = { peakBytes: process.resourceUsage().maxRSS * 1024, wasmBytes: db?.session.module.memory.buffer.byteLength };
  writeSync(1, JSON.stringify({ cpuMs: cpuMs() - began, elapsedMs: performance.now(), ...memory, ...figures }));
  return isKilled || db === undefined ? process.kill(process.pid, 'SIGKILL') : db.close();
}

const began = cpuMs();
await finish(await STEPS[process.argv[2]]().catch(({ name, message }) => ({ error: `${name}: ${message}` })));
