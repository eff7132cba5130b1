// Each checkpoint of a shared store has a fixed size, and merges still keep up. The model has instances that are killed.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { defineTable } from 'snowglobe/schema';
import { incompressibleString } from '../../support/incompressible.mjs';
import { scaled } from '../../support/scale.mjs';
import { Store, TableName } from './store.mjs';

const MB = 2 ** 20;
const HOUR_MS = 3_600_000;
const ITEM_BYTES = 10_000;
const PLAIN = defineTable(TableName, { key: ['id'] });
const INDEXED = defineTable(TableName, { key: ['id'], indexes: { ByA: ['a'], ByB: ['b'] } });

const range = (length) => Array.from({ length }, (_, at) => at);
const itemOf = (id) => ({ id: `${id}`, a: `a${id}`, b: `b${id}`, text: incompressibleString(ITEM_BYTES) });
const write = (doc, first, count) => Promise.all(range(count).map((at) => doc.put({ Item: itemOf(first + at) })));
const problemsOf = async (db) => (await db.status()).problems.map(({ code, message }) => `${code}: ${message}`).join();

/** Its clock stands still, and it counts the bytes that each attempt at a checkpoint writes. */
class MeteredStore extends Store {
  now = Date.UTC(2027, 0, 1);
  written = new Map();

  constructor(t, template) {
    super();
    Object.assign(this, { t, template });
    const set = this.values.set.bind(this.values);
    this.values.set = (key, value) => {
      const [part] = /segment\/\w+-\w+|reserve/.exec(key) ?? [];
      if (part) this.written.set(part, (this.written.get(part) ?? 0) + value.length);
      return set(key, value);
    };
  }

  /** The sizes of the checkpoints since the last call. */
  takeSteps() {
    this.written.delete('reserve');
    const steps = [...this.written.values()];
    this.written.clear();
    return steps;
  }

  async instance(before) {
    const storage = Object.assign(this.adapter(), { before });
    const opened = await this.open(this.t, { storage, template: this.template, clock: () => this.now, cacheBytes: MB });
    opened.db.on('storage', () => {});
    return opened;
  }

  /** An instance that ends with its response. */
  async visit(use = () => {}, before = undefined) {
    const opened = await this.instance(before);
    const result = await use(opened);
    opened.storage.before = () => Promise.reject(new Error('the instance has ended'));
    await opened.db.close().catch(() => {});
    return result;
  }

  async fill(count) {
    const { db, doc } = await this.instance();
    await write(doc, 0, count);
    await db.compact();
    await db.close();
    this.takeSteps();
  }

  has(text) {
    return [...this.values.values()].some((value) => Buffer.from(value.buffer, value.byteOffset, value.length).includes(text));
  }
}

for (const batch of scaled([20, 400], [5, 100, 400])) {
  test(`merges keep up with commits of ${batch} items to three trees`, async (t) => {
    const store = new MeteredStore(t, INDEXED);
    const { db, doc } = await store.instance();
    const [total, keys] = [scaled(2_400, 12_000), scaled(800, 1_200)];
    const peak = { runs: 0, storedBytes: 0 };
    for (let first = 0; first < total; first += batch) {
      await write(doc, first % keys, batch);
      const stats = await db.storageStats();
      for (const name in peak) peak[name] = Math.max(peak[name], stats[name]);
    }
    const [steps, flushBytes] = [store.takeSteps(), 3 * batch * ITEM_BYTES];
    t.diagnostic(
      JSON.stringify({ ...peak, steps: steps.length, largest: Math.max(...steps), written: steps.reduce((a, b) => a + b) }),
    );
    // A commit during a checkpoint is flushed together with the next one.
    assert.ok(Math.max(...steps) < Math.max(4 * MB, 2 * flushBytes) + MB);
    assert.ok(peak.runs <= 60 && peak.storedBytes < 4 * (3 * keys * ITEM_BYTES));
  });
}

test('compact() ends beside a writer that never pauses', async (t) => {
  const store = new MeteredStore(t, INDEXED);
  await store.fill(500);
  const { db, doc } = await store.instance();
  let [isDone, commits] = [false, 0];
  const compacted = db.compact().then(() => (isDone = true));
  for (; !isDone && commits < 200; commits += 1) await write(doc, (commits % 10) * 50, 50);
  await compacted;
  assert.ok(commits < 200);
});

test('an oversized log is a warning, and its checkpoint merges nothing', async (t) => {
  const store = new MeteredStore(t, PLAIN);
  await store.fill(300);
  const interrupt = (_, key) => /\/draft\//.test(key) && Promise.reject(new Error('the instance was killed'));
  await store.visit(({ doc }) => write(doc, 0, 110), interrupt);
  assert.match(await store.visit(({ db }) => problemsOf(db)), /^maintenanceLag: .* 4 times its limit$/);
  await store.visit(({ doc }) => write(doc, 110, 30));
  const steps = store.takeSteps();
  assert.ok(steps.length === 1 && steps[0] < 150 * ITEM_BYTES, `${steps}`);
  assert.equal(await store.visit(({ db }) => problemsOf(db)), '');
});

/** Three trees of 6 MB, and the text of an item that was just deleted. */
async function withDeletion(t) {
  const store = new MeteredStore(t, INDEXED);
  await store.fill(600);
  const { Attributes } = await store.visit(({ doc }) => doc.delete({ Key: { id: '0' }, ReturnValues: 'ALL_OLD' }));
  return [store, Attributes.text.slice(100, 130)];
}

test('each opening continues a cleanup at once, and one that takes hours is a warning', async (t) => {
  const [store, text] = await withDeletion(t);
  store.now += 20 * HOUR_MS;
  assert.equal(await store.visit(({ db }) => problemsOf(db)), '');
  store.now += 5 * HOUR_MS;
  assert.match(await store.visit(({ db }) => problemsOf(db)), /^maintenanceLag: A cleanup began 5 hours ago/);
  assert.equal(store.has(text), true);
  for (const _ of range(8)) await store.visit();
  assert.ok(Math.max(...store.takeSteps()) < 5 * MB);
  assert.deepEqual([store.has(text), await store.visit(({ db }) => problemsOf(db))], [false, '']);
});

test('a database that is opened once an hour erases within a day', async (t) => {
  const [store, text] = await withDeletion(t);
  for (const _ of range(23)) {
    store.now += HOUR_MS;
    await store.visit();
  }
  assert.equal(store.has(text), false);
});

test('with 120 small trees, merges keep up, and hourly openings erase within a day', async (t) => {
  const names = range(60).map((at) => `Table${at}`);
  const store = new MeteredStore(
    t,
    names.map((name) => defineTable(name, { key: ['id'], indexes: { ByA: ['a'] } })),
  );
  const textOf = (round, name) => incompressibleString(2_000, `${round} ${name}`);
  const writeAll = (doc, id, round) =>
    Promise.all(names.map((name) => doc.put({ TableName: name, Item: { id, a: id, text: textOf(round, name) } })));
  const runs = await store.visit(async ({ db, doc }) => {
    for (const round of range(40)) await writeAll(doc, `${round}`, round);
    const stats = await db.storageStats();
    await db.compact();
    await writeAll(doc, '0', 'last');
    return stats.runs;
  });
  assert.ok(runs <= 7 * 120, `${runs} runs`);
  store.template = undefined;
  for (const _ of range(24)) {
    store.now += HOUR_MS;
    await store.visit();
  }
  assert.deepEqual(
    names.filter((name) => store.has(textOf(0, name).slice(100, 130))),
    [],
  );
});

test('an interrupted step keeps other openings from repeating it for an hour', async (t) => {
  const [store] = await withDeletion(t);
  store.now += 20 * HOUR_MS;
  let isKilled = false;
  const kill = (_, key) => {
    isKilled ||= key.includes('/draft/');
    if (isKilled) throw new Error('the instance was killed');
  };
  await store.visit(undefined, kill).catch(() => {});
  for (const steps of [0, 1]) {
    store.now += 0.6 * HOUR_MS;
    await store.visit();
    assert.equal(store.takeSteps().length, steps);
  }
});

test('several instances rebuild a missing reserve, and none starts over', async (t) => {
  const store = new MeteredStore(t, PLAIN);
  await store.fill(2_000);
  for (const key of store.keys('reserve')) store.values.delete(key);
  const added = [];
  for (const id of range(4)) {
    await store.visit(({ doc }) => doc.put({ Item: { id: `small ${id}` } }));
    added.push(store.written.get('reserve') ?? 0);
    store.takeSteps();
  }
  assert.ok(added[1] > 0 && added[3] === 0 && Math.max(...added) < 2.6 * MB, `${added}`);
});

test('a merge reads little more than it writes, and few times more often if it mostly deletes', async (t) => {
  const store = new MeteredStore(t, PLAIN);
  const { db, doc } = await store.instance();
  for (const part of range(3)) await write(doc, 600 * part, 600);
  const compact = async () => {
    const before = await db.storageStats();
    store.takeSteps();
    await db.compact();
    const { readBytes, cacheMisses } = await db.storageStats();
    return [readBytes - before.readBytes, store.takeSteps().reduce((a, b) => a + b), cacheMisses - before.cacheMisses];
  };
  const [read, written] = await compact();
  t.diagnostic(`bytes read for each merged byte: ${read / written}`);
  assert.ok(read > 15 * MB && read / written < 1.35);
  await Promise.all(range(1_700).map((id) => doc.delete({ Key: { id: `${id}` } })));
  const [, , reads] = await compact();
  assert.ok(reads < 120, `${reads} reads`);
});
