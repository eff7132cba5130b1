// Programs that work since 6413c3ba: on an adapter without a lock, a process that only reads does not become the owner, even when a
// cleanup is overdue. They use only the public API, so they run on any release.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as nextTurn, setTimeout } from 'node:timers/promises';
import { ID_TABLE } from './storage.mjs';

const { TableName } = ID_TABLE;
const DAY_MS = 86_400_000;
const ITEMS = 2_000;

const put = (db, id, text) => db.documentClient().put({ TableName, Item: { id, text } });
const get = async (db, id) => (await db.documentClient().get({ TableName, Key: { id }, ConsistentRead: true })).Item?.text;

/** `writes` lists the keys that it was asked to change. */
function adapterOf(values, mayWrite = true) {
  const writes = [];
  const change = (key, value) => {
    writes.push(key);
    if (!mayWrite) throw new Error('access denied');
    if (value === undefined) values.delete(key);
    else values.set(key, value.slice());
  };
  return {
    writes,
    get: async (key) => values.get(key)?.slice(),
    list: async (prefix) => [...values.keys()].filter((key) => key.startsWith(prefix)).sort(),
    put: async (key, value) => change(key, value),
    delete: async (key) => change(key),
    async batch(operations) {
      for (const { key, value } of operations) change(key, value);
    },
  };
}

/** Background work gets its turns between the reads. */
async function read(db) {
  for (let id = 2; id < 50; id += 1) {
    assert.equal(await get(db, id), 'first');
    await nextTurn();
  }
  assert.deepEqual([await get(db, 0), await get(db, 1)], ['second', undefined]);
}

/** Both arguments get the test and the options, and open a database until the test ends. */
export function readerOwnershipTests(openWriter, openReader) {
  /** A database with an overwritten and a deleted item, two days later. A writer that stays open is idle, as if it were frozen. */
  async function afterTwoDays(t, { closesWriter }) {
    const [values, { now }] = [new Map(), Date];
    let offsetMs = 0;
    Date.now = () => now() + offsetMs;
    t.after(() => Object.assign(Date, { now }));
    const writer = await openWriter(t, { storage: adapterOf(values), template: ID_TABLE });
    await Promise.all(Array.from({ length: ITEMS }, (_, id) => put(writer, id, 'first')));
    await put(writer, 0, 'second');
    await writer.documentClient().delete({ TableName, Key: { id: 1 } });
    if (closesWriter) await writer.close();
    offsetMs = 2 * DAY_MS;
    return { values, writer };
  }

  test('two readers do not fence each other', async (t) => {
    const { values } = await afterTwoDays(t, { closesWriter: true });
    const adapters = [adapterOf(values), adapterOf(values)];
    const readers = await Promise.all(adapters.map((storage) => openReader(t, { storage })));
    for (const db of [...readers, ...readers]) await read(db);
    for (const db of readers) await db.close();
    for (const { writes } of adapters) assert.deepEqual(writes, []);
  });

  test('a reader does not fence an idle writer', async (t) => {
    const { values, writer } = await afterTwoDays(t, { closesWriter: false });
    const reader = await openReader(t, { storage: adapterOf(values) });
    await read(reader);
    await reader.close();
    await put(writer, 0, 'third');
    await writer.close();
    assert.equal(await get(await openReader(t, { storage: adapterOf(values) }), 0), 'third');
  });

  test('an opening alone does not fence the writer for an expired item', async (t) => {
    const values = new Map();
    const writer = await openWriter(t, { storage: adapterOf(values), template: ID_TABLE });
    await writer.updateTimeToLive({ TableName, TimeToLiveSpecification: { Enabled: true, AttributeName: 'text' } });
    await put(writer, 0, Math.floor((Date.now() + DAY_MS) / 1000));
    const storage = adapterOf(values);
    const reader = await openReader(t, { storage, clock: () => Date.now() + 2 * DAY_MS });
    // A sweep would have set an earlier timer.
    await setTimeout(20);
    await reader.close();
    assert.deepEqual(storage.writes, []);
    await put(writer, 0, 'second');
  });

  test('a reader without write access stays healthy', async (t) => {
    const { values } = await afterTwoDays(t, { closesWriter: true });
    const [storage, events] = [adapterOf(values, false), []];
    const reader = await openReader(t, { storage });
    reader.on('storage', (event) => events.push(event));
    await read(reader);
    // 6413c3ba has no health checks.
    if ('status' in reader) {
      assert.equal((await reader.fetch('http://db.invalid/ready')).status, 200);
      assert.deepEqual((await reader.status()).problems, []);
    }
    await reader.close();
    assert.deepEqual([events, storage.writes], [[], []]);
  });
}
