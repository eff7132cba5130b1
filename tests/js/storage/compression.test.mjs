// Compressed blocks and commit batches: their sizes, their conversion, and damage to them.

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { describe, test } from 'node:test';
import { Snowglobe } from 'snowglobe';
import { COMPRESSED, WRITES, WRITTEN_AT } from '../../released/compressed.mjs';
import { FIXTURE, ITEMS } from '../../released/shared.mjs';
import { incompressibleString } from '../../support/incompressible.mjs';
import { ID_TABLE, until } from '../../support/storage.mjs';
import { Store } from '../shared/store.mjs';
import { corrupt, encryptionKey, flipBit, keysIn, LAYOUTS, range, TableName, withDatabase } from '../support/layouts.mjs';
import { isFull, MB, openOn, QuotaStorage } from '../support/quota-storage.mjs';

const MARKER = 'plaintext';
/** Each item has a block of its own. */
const itemsOf = (textOf) => range(12).map((id) => ({ id, text: textOf(id) }));
const REPEATED = itemsOf(() => MARKER.padEnd(4_000, 'x'));
const NOISE = itemsOf((id) => incompressibleString(4_000, id));
const MIXED = itemsOf((id) => `${MARKER}${incompressibleString(500, id)}`.padEnd(4_000, 'x'));

const bytesIn = (store, ...kinds) =>
  kinds.flatMap((kind) => keysIn(store, kind)).reduce((sum, key) => sum + store.values.get(key).length, 0);
const contains = (store, text) => [...store.values.values()].some((value) => Buffer.from(value).includes(text));
const largestSegment = (store) =>
  keysIn(store, 'segment').sort((a, b) => store.values.get(b).length - store.values.get(a).length)[0];
const byId = (items) => items.sort((a, b) => (a.id < b.id ? -1 : 1));
const scan = async (db, IndexName) => byId((await db.documentClient().scan({ TableName, IndexName })).Items);

async function putAll(db, items) {
  for (const Item of items) await db.documentClient().put({ TableName, Item });
}

const write = (options, items) => withDatabase({ template: ID_TABLE, ...options }, (db) => putAll(db, items));
const compact = (options) => withDatabase(options, (db) => db.compact());
const assertIntact = (options, items) =>
  withDatabase(options, async (db) => assert.deepEqual([await scan(db), await db.verify()], [items, []]));

function released(file) {
  const entries = JSON.parse(readFileSync(file));
  return new Store(new Map(entries.map(({ key, value }) => [key, new Uint8Array(Buffer.from(value, 'base64'))])));
}

for (const layout of ['locked', 'shared']) {
  const adapterOf = LAYOUTS[layout];

  /** The stored size of the items in commit batches, and then in segments. */
  async function sizesOf(items, settings) {
    const store = new Store();
    const options = { storage: adapterOf(store), ...settings };
    await write(options, items);
    const batches = bytesIn(store, 'journal', 'slot');
    await compact(options);
    await assertIntact(options, items);
    return [batches, bytesIn(store, 'segment')];
  }

  /** Checksums and random ids are encoded with variable lengths. Compressing one item would save 4 KB. */
  function assertSameSizes(actual, expected) {
    assert.ok(
      actual.every((bytes, at) => Math.abs(bytes - expected[at]) < 300),
      `${actual}, expected ${expected}`,
    );
  }

  async function compacted() {
    const store = new Store();
    const options = { storage: adapterOf(store) };
    await write(options, MIXED);
    await compact(options);
    return { store, options };
  }

  describe(layout, () => {
    test('repetitive data shrinks, and random data does not grow', async () => {
      const [plain, small] = [await sizesOf(NOISE, { compression: false }), await sizesOf(REPEATED)];
      assert.ok(
        small.every((bytes, at) => bytes < plain[at] / 10),
        `${small} of ${plain}`,
      );
      assertSameSizes(await sizesOf(NOISE), plain);
    });

    test('with encryption or without compression, sizes do not depend on the content', async () => {
      for (const settings of [{ compression: false }, { encryptionKey, compression: true }])
        assertSameSizes(await sizesOf(REPEATED, settings), await sizesOf(NOISE, settings));
    });

    test('a restore and a salvage follow their options', async () => {
      const { options } = await compacted();
      const snapshot = await withDatabase(options, (db) => db.snapshot());
      const restore = async (target) => (await Snowglobe.restore(snapshot, target)).close();
      const salvage = ({ storage, compression }) => Snowglobe.salvage({ ...options, compression }, { storage });
      const plain = { compression: false };
      for (const [copy, settings] of [[restore], [restore, plain], [restore, { encryptionKey }], [salvage], [salvage, plain]]) {
        const store = new Store();
        const target = { storage: adapterOf(store), ...settings };
        await copy(target);
        assert.equal(bytesIn(store, 'segment') < 4_000 * MIXED.length, settings === undefined);
        await assertIntact(target, MIXED);
      }
    });

    test('a damaged block fails only its items, and salvage copies the others', async () => {
      const { store, options } = await compacted();
      corrupt(store, largestSegment(store));
      const readable = await withDatabase(options, async (db) => {
        assert.equal((await db.verify()).length, 1);
        const reads = await Promise.allSettled(MIXED.map(({ id }) => db.documentClient().get({ TableName, Key: { id } })));
        assert.deepEqual(
          reads.flatMap(({ reason }) => reason?.cause.reason ?? []),
          ['damaged'],
        );
        return MIXED.filter((_, at) => reads[at].status === 'fulfilled');
      });
      const { losses } = await Snowglobe.salvage(options, { name: 'copy' });
      assert.deepEqual(
        losses.map(({ missing }) => missing),
        [1],
      );
      await assertIntact({ ...options, name: 'copy' }, readable);
    });

    test('salvage repairs a flipped bit in the head of a compressed segment', async () => {
      const { store, options } = await compacted();
      const key = largestSegment(store);
      flipBit(store, key, 40);
      assert.deepEqual((await Snowglobe.salvage(options, { name: 'copy' })).repaired, [key]);
      await assertIntact({ ...options, name: 'copy' }, MIXED);
    });

    test('a damaged batch is reported, and salvage keeps those before it', async () => {
      const store = new Store();
      const options = { storage: adapterOf(store) };
      // No later slot has a copy of the last one.
      await write(options, MIXED.slice(0, 2));
      const text = MIXED[1].text.slice(100, 120);
      const [key, value] = [...store.values].find(([, value]) => Buffer.from(value).includes(text));
      for (const bit of [0, 1]) flipBit(store, key, Buffer.from(value).indexOf(text), bit);
      await assert.rejects(Snowglobe.open(options), { reason: 'damaged' });
      assert.equal((await Snowglobe.salvage(options, { name: 'copy' })).damagedJournal, key);
      await assertIntact({ ...options, name: 'copy' }, MIXED.slice(0, 1));
    });

    for (const cacheBytes of [0, Number.POSITIVE_INFINITY]) {
      test(`a compressed database is encrypted with a cache of ${cacheBytes} bytes`, async () => {
        for (const journaled of [[], [{ ...MIXED[0], id: MIXED.length }]]) {
          const { store, options } = await compacted();
          await write(options, journaled);
          assert.ok(contains(store, MARKER));
          for (const _ of range(2)) await assertIntact({ ...options, cacheBytes, encryptionKey }, [...MIXED, ...journaled]);
          assert.ok(!contains(store, MARKER));
        }
      });

      test(`a damaged block stops that encryption until it is repaired, with a cache of ${cacheBytes} bytes`, async (t) => {
        const [warn] = ['warn', 'error'].map((level) => t.mock.method(console, level, () => {}));
        const { store, options } = await compacted();
        const [key, encrypted] = [largestSegment(store), { ...options, cacheBytes, encryptionKey }];
        const intact = store.values.get(key);
        corrupt(store, key);
        assert.equal((await withDatabase(encrypted, (db) => db.verify())).length, 1);
        assert.match(`${warn.mock.calls.map((call) => call.arguments)}`, /only partly encrypted/);
        store.values.set(key, intact);
        await assertIntact(encrypted, MIXED);
        assert.ok(!contains(store, MARKER));
      });
    }
  });
}

test('merges convert the data of an earlier release, unless compression is off', async () => {
  const store = released(FIXTURE);
  for (const compression of [false, true]) {
    const options = { storage: store.adapter(), compression };
    await withDatabase(options, async (db) => {
      for (const Item of [{ ...ITEMS[0], isChanged: true }, ITEMS[0]]) await putAll(db, [Item]).then(() => db.compact());
    });
    assert.equal(contains(store, 'x'.repeat(500)), !compression);
    await assertIntact(options, ITEMS);
  }
});

for (const [name, settings] of Object.entries({
  'compression is off': { compression: false },
  'it is encrypted': { encryptionKey },
})) {
  test(`a full storage is reclaimed without expanding its data after ${name}`, async (t) => {
    const storage = new QuotaStorage();
    const items = itemsOf(() => 'x'.repeat(200_000));
    await write({ storage }, items);
    await compact({ storage });
    const { fill, put, remove } = await openOn(t, storage, settings);
    storage.quota = storage.bytes() + MB;
    const end = await fill(TableName, items.length, 50_000);
    for (const id of range(end).slice(items.length)) await remove(TableName, id);
    await until(() => put(TableName, end, 50_000).catch((error) => assert.ok(isFull(error), error)));
  });
}

test('a full storage is encrypted in place', async (t) => {
  const storage = new QuotaStorage(6 * MB);
  const plain = await openOn(t, storage);
  await plain.create(TableName);
  const end = await plain.fill(TableName, 0, 20_000, { text: MARKER });
  await plain.db.close();
  assert.ok(storage.contains(MARKER));

  const { db, ids } = await openOn(t, storage, { encryptionKey });
  assert.deepEqual([storage.contains(MARKER), await ids(TableName), await db.verify()], [false, range(end), []]);
});

test('the compressed fixture opens whole', async (t) => {
  t.mock.method(Date, 'now', () => WRITTEN_AT + 600_000);
  const itemsAfter = (minutes) => [
    ...new Map(
      WRITES.slice(0, minutes)
        .flat()
        .map((item) => [item.id, item]),
    ).values(),
  ];
  for (const cacheBytes of [0, Number.POSITIVE_INFINITY]) {
    await withDatabase({ storage: LAYOUTS.fenced(released(COMPRESSED)), cacheBytes, compression: false }, async (db) => {
      const items = itemsAfter(3);
      assert.deepEqual([await scan(db), await scan(db, 'byId'), await db.verify()], [items, items, []]);
      for (const Item of items)
        assert.deepEqual((await db.documentClient().get({ TableName, Key: { id: Item.id } })).Item, Item);

      const past = await db.at(new Date(WRITTEN_AT + 30_000));
      assert.deepEqual(await scan(past).finally(() => past.close()), itemsAfter(1));

      const [{ StreamArn }] = (await db.listStreams({ TableName })).Streams;
      const texts = [];
      for (const { ShardId } of (await db.describeStream({ StreamArn })).StreamDescription.Shards) {
        const { ShardIterator } = await db.getShardIterator({ StreamArn, ShardId, ShardIteratorType: 'TRIM_HORIZON' });
        texts.push(...(await db.getRecords({ ShardIterator })).Records.map(({ dynamodb }) => dynamodb.NewImage.text.S));
      }
      assert.deepEqual(
        texts.sort(),
        WRITES.flat()
          .map(({ text }) => text)
          .sort(),
      );
    });
  }
});

test('the option must be a boolean', async () => {
  await assert.rejects(Snowglobe.open({ storage: 'memory', compression: 'lz4' }), {
    name: 'TypeError',
    message: /compression/,
  });
});

test('deleting compressible items from a full storage rewrites little, and writes resume after other deletions', async (t) => {
  const storage = new QuotaStorage(3 * MB);
  const { create, put, fill, remove } = await openOn(t, storage);
  await create(TableName);
  for (const id of range(400)) await put(TableName, id, 0, { text: 'a'.repeat(50_000) });
  const end = await fill(TableName, 400);
  let roots = 0;
  storage.onChange = ([{ key, value }]) => (roots += Number(value !== undefined && key.includes('/manifest/')));
  for (const id of range(20)) await remove(TableName, id);
  assert.ok(roots < 40, `${roots} checkpoints`);
  for (const id of range(20)) await remove(TableName, end - 1 - id);
  await put(TableName, end);
});
