// How much a database in a Durable Object reads when it wakes.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { incompressibleString } from '../../support/incompressible.mjs';
import { ID_TABLE, isRoot } from '../../support/storage.mjs';
import { load } from '../support/compiled.mjs';

const { DurableObjectStorage, Snowglobe } = await load('entries/node.js');
const { ObjectHost } = await load('integrations/cloudflare/object/host.js');
const { TableName } = ID_TABLE;

/** A `ctx.storage` over `data` that records the journal values that it returns. */
function hostStorage(data) {
  const journalReads = [];
  const read = (key) => {
    if (key.includes('/journal/')) journalReads.push(key);
    return data.get(key);
  };
  const host = {
    journalReads,
    kv: { get: (key) => data.get(key) },
    get: async (key) => read(key),
    put: async (key, value) => void data.set(key, value),
    delete: async (key) => data.delete(key),
    transaction: (work) => work(host),
    getAlarm: async () => null,
    setAlarm: async () => {},
    async list({ prefix, startAfter = '', limit }) {
      const keys = [...data.keys()].filter((key) => key.startsWith(prefix) && key > startAfter).sort();
      return new Map(keys.slice(0, limit).map((key) => [key, read(key)]));
    },
  };
  return host;
}

const journalKeys = (data) => [...data.keys()].filter((key) => key.includes('/journal/')).sort();
const count = async (db) => (await db.describeTable({ TableName })).Table.ItemCount;

async function fill(storage, items, bytes) {
  const db = await Snowglobe.open({ storage });
  await db.createTable(ID_TABLE);
  const doc = db.documentClient();
  for (let id = 0; id < items; id += 1) await doc.put({ TableName, Item: { id, text: incompressibleString(bytes) } });
  await db.close();
}

async function wake(storage, items) {
  const db = await Snowglobe.open({ storage });
  assert.equal(await count(db), items);
  await db.close();
}

test('a wake reads each journal value once', async () => {
  const data = new Map();
  await fill(new DurableObjectStorage(hostStorage(data)), 100, 3_000);
  const host = hostStorage(data);
  await wake(new DurableObjectStorage(host), 100);
  assert.ok(journalKeys(data).length >= 100);
  assert.deepEqual(host.journalReads, journalKeys(data));
});

test('a wake reads no segment but the catalog, and no journal value twice', async () => {
  const data = new Map();
  await fill(new DurableObjectStorage(hostStorage(data)), 70, 100_000);
  const host = hostStorage(data);
  const { get } = host;
  const segments = [];
  host.get = (key) => {
    if (key.includes('/segment/')) segments.push(key);
    return get(key);
  };
  await wake(new DurableObjectStorage(host), 70);
  assert.equal(segments.length, 1);
  assert.deepEqual(host.journalReads, journalKeys(data));
});

test('a subclass that transforms values reads them through its own get()', async () => {
  const inverted = (value) => value?.map((byte) => ~byte);
  class Inverting extends DurableObjectStorage {
    get = async (key) => inverted(await super.get(key));
    put = (key, value) => super.put(key, inverted(value));
  }
  const data = new Map();
  await fill(new Inverting(hostStorage(data)), 5, 3_000);
  await wake(new Inverting(hostStorage(data)), 5);
});

/** Wakes a SnowglobeObject, and overwrites one item. */
async function writeInObject(data, puts, bytes) {
  const application = { options: {}, template: { Tables: [ID_TABLE] }, stream: {}, initialised: Promise.resolve() };
  const host = await ObjectHost.start({ storage: hostStorage(data), getWebSockets: () => [] }, application);
  const { db, doc } = host.instance;
  for (let put = 0; put < puts; put += 1) await doc.put({ TableName, Item: { id: 1, put, text: incompressibleString(bytes) } });
  await db.close();
}

test('a small SnowglobeObject keeps a short journal', async () => {
  const data = new Map();
  await writeInObject(data, 1_000, 3_000);
  const bytes = journalKeys(data).reduce((sum, key) => sum + data.get(key).length, 0);
  // The journal of the previous checkpoint is retained, too.
  assert.ok(bytes < 2 * 520 * 1024, `${bytes} bytes`);
});

for (const [values, hasCheckpoint] of [
  [240, false],
  [260, true],
]) {
  test(`a SnowglobeObject with ${values} small journal values makes ${hasCheckpoint ? 'a' : 'no'} checkpoint`, async () => {
    const data = new Map();
    // Each write gets a value of its own, as after a wake.
    await fill(Object.assign(new DurableObjectStorage(hostStorage(data)), { maxAppendedBytes: 1 }), values, 1);
    await writeInObject(data, 1, 1);
    assert.equal([...data.keys()].some(isRoot), hasCheckpoint);
  });
}

test('a closed database that has lost the end of its journal is damaged, and can be salvaged in its object', async () => {
  const data = new Map();
  const storage = new DurableObjectStorage(hostStorage(data));
  const db = await Snowglobe.open({ storage, template: ID_TABLE });
  for (const id of [1, 2]) await db.documentClient().put({ TableName, Item: { id } });
  await db.close();
  const key = journalKeys(data).at(-1);
  data.set(key, data.get(key).slice(0, -1));
  await assert.rejects(Snowglobe.open({ storage }), { reason: 'damaged' });
  assert.equal((await Snowglobe.salvage({ storage }, { name: 'copy' })).damagedJournal, key);
  const copy = await Snowglobe.open({ storage, name: 'copy' });
  assert.deepEqual([(await copy.documentClient().scan({ TableName })).Items, await copy.verify()], [[{ id: 1 }], []]);
  await copy.close();
});
