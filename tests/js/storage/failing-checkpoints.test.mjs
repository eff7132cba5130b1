// The memory budget while a database's journal works and its checkpoints fail.

import assert from 'node:assert/strict';
import { test as nodeTest } from 'node:test';
import { Snowglobe } from 'snowglobe';
import { incompressibleBytes } from '../../support/incompressible.mjs';
import { scaled } from '../../support/scale.mjs';
import { ID_TABLE, until } from '../../support/storage.mjs';
import { Store } from '../shared/store.mjs';
import { clientOf, LAYOUTS, range, TableName, withDatabase } from '../support/layouts.mjs';

const MB = 2 ** 20;
const LIMIT_BYTES = 64 * MB;
const ITEM_BYTES = 50_000;
const DATA = incompressibleBytes(ITEM_BYTES, 1);

const put = (db, id, version = 0) => clientOf(db).put({ TableName, Item: { id, version, data: DATA } });
const get = async (db, id) => (await clientOf(db).get({ TableName, Key: { id }, ConsistentRead: true })).Item;
const problemsOf = async (db) => (await db.status()).problems.map(({ code }) => code);

/** Wasm memory never shrinks, so a measurement needs a new instance, as after a trap. */
const renewMemory = () => withDatabase({ storage: 'memory' }, (db) => db.session.module.traps.noteTrap());
const memoryBytes = () => withDatabase({ storage: 'memory' }, (db) => db.session.module.memory.buffer.byteLength);

/** A disk with a table, on which writes of segments fail while `isBroken`. */
async function brokenDisk(layout, options) {
  const store = new Store();
  await withDatabase({ storage: LAYOUTS[layout](store), template: ID_TABLE, ...options }, () => {});
  const before = (method, target) => {
    const keys = method === 'batch' ? target.filter(({ value }) => value).map(({ key }) => key) : [target];
    if (disk.isBroken && ['put', 'create', 'batch'].includes(method) && keys.some((key) => key.includes('/segment/')))
      throw new Error('the segment cannot be written');
  };
  const disk = { isBroken: true, connect: () => Object.assign(LAYOUTS[layout](store), { before, maxValueBytes: 8 * MB }) };
  return disk;
}

function test(name, run) {
  nodeTest(name, async (t) => {
    await renewMemory();
    t.mock.method(console, 'error', () => {});
    await run(async (storage, options) => {
      const db = await Snowglobe.open({ storage, template: ID_TABLE, memoryLimitBytes: LIMIT_BYTES, ...options });
      t.after(() => db.close());
      return db;
    });
    const bytes = await memoryBytes();
    t.diagnostic(`${bytes / MB} MB`);
    assert.ok(bytes <= LIMIT_BYTES, `${bytes / MB} MB`);
  });
}

for (const layout of scaled(['locked', 'shared'], ['locked', 'fenced', 'shared'])) {
  test(`${layout}: only the database that cannot flush rejects writes, until a checkpoint succeeds`, async (open) => {
    const disk = await brokenDisk(layout);
    const [failing, healthy] = [await open(disk.connect()), await open(LAYOUTS.locked(new Store()))];
    let count = 0;
    await assert.rejects(
      async () => {
        for (; count < 700; count += 1) await put(failing, count);
      },
      { name: 'ServiceUnavailable', message: /^Not enough memory .* the checkpoints of this database are failing/ },
    );
    assert.ok(count > 300, `${count} items`);
    for (const id of range(100)) await put(healthy, id);
    assert.deepEqual(await problemsOf(healthy), []);
    assert.deepEqual((await problemsOf(failing)).sort(), ['checkpointFailing', 'memoryFull']);
    await failing.documentClient().delete({ TableName, Key: { id: 0 } });
    assert.deepEqual([await get(failing, 0), await get(failing, count)], [undefined, undefined]);

    disk.isBroken = false;
    const isAccepted = () => put(failing, count, 1).then(Boolean, () => false);
    await until(async () => (await isAccepted()) && (await problemsOf(failing)).length === 0);
    for (const id of [1, count - 1, count]) assert.equal((await get(failing, id)).data.length, ITEM_BYTES);
  });
}

/** Overwrites 20 items while checkpoints fail, and opens the repaired storage in a new memory. Returns the growth of that memory. */
async function reopenAfter(open, layout, writes, options) {
  const disk = await brokenDisk(layout, options);
  const writer = await open(disk.connect(), options);
  for (const n of range(writes)) await put(writer, n % 20, n);
  await writer.close();
  disk.isBroken = false;
  await renewMemory();
  const before = await memoryBytes();
  const db = await open(disk.connect(), options);
  const grownBytes = (await memoryBytes()) - before;
  for (const id of range(20)) assert.equal((await get(db, id)).version, writes - 20 + id);
  return { db, grownBytes };
}

for (const [layout, writes] of Object.entries({ locked: 1_600, fenced: 240, shared: 240 })) {
  test(`${layout}: a journal of ${writes} overwrites is replayed in a few MB`, async (open) => {
    const { db, grownBytes } = await reopenAfter(open, layout, writes);
    assert.ok(grownBytes < 8 * MB, `${grownBytes / MB} MB`);
    await put(db, 0);
    await db.compact();
    assert.deepEqual(await problemsOf(db), []);
  });
}

test('the replay keeps one version of an item per second of PITR history', async (open) => {
  const { grownBytes } = await reopenAfter(open, 'locked', 240, { history: 1, clock: 'virtual' });
  assert.ok(grownBytes < 8 * MB, `${grownBytes / MB} MB`);
});

test('replayed stream records share their images', async (open) => {
  const template = { ...ID_TABLE, StreamSpecification: { StreamEnabled: true, StreamViewType: 'NEW_AND_OLD_IMAGES' } };
  const { grownBytes } = await reopenAfter(open, 'locked', 240, { template });
  assert.ok(grownBytes < 1.6 * 240 * ITEM_BYTES, `${grownBytes / MB} MB`);
});
