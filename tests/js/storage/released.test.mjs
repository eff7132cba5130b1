// What a release has stored opens in this one, whole.

import '../../support/tmpfs.mjs';
import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { cp, mkdtemp, readdir, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { MemoryStorage, Snowglobe } from 'snowglobe';
import {
  caller,
  ENCRYPTION_KEY,
  OPTIONS,
  REGION_OPTIONS,
  REGIONS,
  read,
  SCALING,
  STRONG_REGIONS,
  tuned,
} from '../../released/program.mjs';
import * as skippable from '../../released/skippable.mjs';

const FIXTURES = fileURLToPath(new URL('../../released/fixtures', import.meta.url));

/** The storage whose values are in a file. */
async function stored(file) {
  const storage = new MemoryStorage();
  for (const { key, value } of JSON.parse(await readFile(file, 'utf8'))) {
    await storage.put(key, Buffer.from(value, 'base64'));
  }
  return storage;
}

/** Unlike a scan, a read by key depends on the stored Bloom filters and on the encoding of keys. */
async function assertFoundByKey(db, tables) {
  for (const [TableName, { Table, rows }] of Object.entries(tables)) {
    for (const Item of rows.table) {
      const Key = Object.fromEntries(Table.KeySchema.map(({ AttributeName }) => [AttributeName, Item[AttributeName]]));
      assert.deepEqual(await caller(db)('GetItem', { TableName, Key }), { Item });
    }
  }
}

/** Opens and closes a database twice: the second time it is read from what this release has written. */
async function twice(storage, keys) {
  const seen = [];
  for (let life = 0; life < 2; life += 1) {
    const db = await Snowglobe.open({ ...OPTIONS, ...keys, storage });
    seen.push(await read(db));
    await assertFoundByKey(db, seen.at(-1).tables);
    assert.deepEqual(await db.verify(), []);
    // Changes what is there, so that it is stored, and leaves it as it was.
    await db.documentClient().put({ TableName: 'Readings', Item: { sensor: 7 } });
    await db.documentClient().delete({ TableName: 'Readings', Key: { sensor: 7 } });
    await db.close();
  }
  return seen;
}

for (const release of await readdir(FIXTURES)) {
  const place = join(FIXTURES, release);
  const { release: _, isEncrypted, ...expected } = JSON.parse(await readFile(join(place, 'expected.json'), 'utf8'));
  const keys = isEncrypted ? { encryptionKey: ENCRYPTION_KEY } : {};
  /** Older releases have no fixture for features that they lacked. */
  const testFixture = (file, title, body) => existsSync(join(place, file)) && test(title, body);

  test(`a folder of ${release}`, async (t) => {
    const directory = await mkdtemp(join(tmpdir(), 'snowglobe-'));
    t.after(() => rm(directory, { recursive: true, force: true }));
    await cp(join(place, 'folder'), directory, { recursive: true });
    const reader = await Snowglobe.open({ ...OPTIONS, ...keys, storage: { directory }, readOnly: true });
    assert.deepEqual(await read(reader).finally(() => reader.close()), expected);
    assert.deepEqual(await twice({ directory }, keys), [expected, expected]);
    // What was stored without a key is encrypted now.
    if (!isEncrypted) assert.deepEqual(await twice({ directory }, { encryptionKey: ENCRYPTION_KEY }), [expected, expected]);
  });

  test(`what IndexedDB holds of ${release}`, async () => {
    const storage = await stored(join(place, 'indexeddb.json'));
    assert.deepEqual(await twice(storage, keys), [expected, expected]);
    assert.deepEqual(await twice(storage, { ...keys, cacheBytes: 0 }), [expected, expected]);
  });

  testFixture('regions.json', `several regions of ${release}`, async () => {
    const storage = await stored(join(place, 'regions.json'));
    const regions = await Snowglobe.openRegions(REGIONS, { ...REGION_OPTIONS, storage });
    await regions.replicated();
    for (const db of regions) {
      const { Items } = await db.documentClient().scan({ TableName: 'Carts' });
      assert.deepEqual(
        Items.sort((one, other) => (one.id < other.id ? -1 : 1)),
        [{ id: 'new', from: 'America' }, { id: 'old' }],
      );
    }
    assert.deepEqual(await regions.get(REGIONS[0]).autoscale({ TableName: 'Scaled' }), SCALING);
    await regions.close();
  });

  testFixture('strong.json', `a table of ${release} that is strong in all regions`, async () => {
    const storage = await stored(join(place, 'strong.json'));
    const regions = await Snowglobe.openRegions(STRONG_REGIONS, { ...REGION_OPTIONS, storage });
    const get = { TableName: 'Stock', Key: { id: 'fig' }, ConsistentRead: true };
    const { Item } = await regions.get(STRONG_REGIONS[0]).documentClient().get(get);
    assert.deepEqual(Item, { id: 'fig', left: 2 });
    await regions.close();
  });

  testFixture('tuned.json', `indexes of ${release} with settings of their own`, async () => {
    const storage = await stored(join(place, 'tuned.json'));
    const regions = await Snowglobe.openRegions(REGIONS, { ...REGION_OPTIONS, storage });
    assert.deepEqual(await tuned(regions), [
      { reads: 5, override: 50, expiry: 'until' },
      { reads: 50, override: undefined, expiry: 'until' },
    ]);
    await regions.close();
  });

  testFixture('scaled-snapshot', `a snapshot of ${release} with autoscaling`, async () => {
    const db = await Snowglobe.restore(await readFile(join(place, 'scaled-snapshot')), { ...OPTIONS, storage: 'memory' });
    assert.deepEqual(await db.autoscale({ TableName: 'Scaled' }), SCALING);
    await db.close();
  });

  test(`a snapshot of ${release}`, async () => {
    const db = await Snowglobe.restore(await readFile(join(place, 'snapshot')), { ...OPTIONS, storage: 'memory' });
    const { remembered, ...held } = expected;
    assert.deepEqual(await read(db), held);
    await db.close();
  });
}

test('stored tokens, PITR seconds and subscription positions are read', async () => {
  const { FILE, PAYMENT, START } = skippable;
  const db = await Snowglobe.open({ name: 'shop', storage: await stored(FILE), clock: () => START + 60_000 });
  const read = async (from, id) => (await from.documentClient().get({ TableName: 'Orders', Key: { id } })).Item.v;
  await db.documentClient().transactWrite(PAYMENT);
  assert.equal(await read(db, 'total'), 10);
  // The last write was at second 6, and the clock was then set back to second 5.
  for (const [second, v] of Object.entries({ 3: 1, 4: 2, 5: 3 })) {
    const view = await db.at(START + second * 1000);
    assert.equal(await read(view, 'a'), v);
    await view.close();
  }
  const images = [];
  const handle = ({ Records }) => void images.push(...Records.map(({ dynamodb }) => dynamodb.NewImage.v.N));
  await db.streams.subscribe('Orders', handle, { name: 'search' }).drained();
  assert.deepEqual(images, ['1', '2', '3', '4']);
  await db.close();
});

test('what a witness has stored, and changes that a replica has missed, are read', async () => {
  const { FILE, FIRST, SECOND, WITNESS } = skippable;
  const options = { name: 'stock', storage: await stored(FILE), clock: 'virtual' };
  let regions = await Snowglobe.openRegions([SECOND, WITNESS], options);
  const get = { TableName: 'Stock', Key: { id: 'fig' }, ConsistentRead: true };
  assert.deepEqual((await regions.get(SECOND).documentClient().get(get)).Item, { id: 'fig', left: 2 });
  await regions.close();
  regions = await Snowglobe.openRegions([FIRST, SECOND, WITNESS], options);
  await regions.replicated();
  const { TimeToLiveDescription } = await regions.get(SECOND).describeTimeToLive({ TableName: 'Carts' });
  assert.equal(TimeToLiveDescription.AttributeName, 'until');
  await regions.close();
});
