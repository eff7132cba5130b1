// Shards that are restored from a bookmark, and `verify()` across shards.

import assert from 'node:assert/strict';
import { beforeEach, test } from 'node:test';
import { loadFixture } from '../../released/spread.mjs';
import { load } from '../support/compiled.mjs';
import { INDEXED, itemOf, PLAIN, range, Shop, SPLIT_BYTES, TableName } from './spread-support.mjs';

const { successFrame } = await load('integrations/cloudflare/protocol.js');

const IDS = range(0, 30);
const verify = (shop, object = shop.root) => shop.inside(object, ({ instance }) => instance.db.verify());
const rolledBack = ({ id }) => ({ name: 'ServiceUnavailable', message: new RegExp(`${id}.*rolled back`) });
const versions = (version) => IDS.map((id) => itemOf(id, { version }));

let warn;
beforeEach((t) => {
  warn = t.mock.method(console, 'warn', () => {});
});

/** Returns the last shard, which has the item `lastId`. The root has `firstId`. */
async function spreadShop(template) {
  const shop = new Shop({ template });
  await shop.put(IDS, { version: 1 });
  const last = shop.object((await shop.settledShards()).at(-1).name);
  const { Items } = await shop.wait(shop.doc.scan({ TableName }));
  const get = async (id) => (await shop.wait(shop.doc.get({ TableName, Key: { id } }))).Item;
  return { shop, last, get, firstId: Items[0].id, lastId: Items.at(-1).id };
}

/** Restores an object to before the writes of version 2. Returns the bookmark that undoes it. */
async function rollBack(shop, object) {
  const bookmark = object.bookmark();
  await shop.put(IDS, { version: 2 });
  await shop.untilAsleep();
  const undo = object.bookmark();
  object.restore(bookmark);
  return undo;
}

for (const [name, template] of Object.entries({ with: INDEXED, without: PLAIN })) {
  test(`a shard that was rolled back serves nothing until the restore is undone, ${name} a GSI`, async () => {
    const { shop, last, get, firstId, lastId } = await spreadShop(template);
    const undo = await rollBack(shop, last);
    await assert.rejects(get(lastId), rolledBack(last));
    await assert.rejects(shop.put([lastId]), rolledBack(last));
    await assert.rejects(shop.items(), rolledBack(last));
    assert.ok(warn.mock.calls.some((call) => rolledBack(last).message.test(call.arguments[0])));
    assert.equal((await get(firstId)).version, 2);
    const problems = await verify(shop);
    assert.deepEqual(
      problems.map(({ part }) => part),
      template === PLAIN ? ['items'] : ['items', 'index ByGroup'],
    );
    assert.match(problems[0].message, rolledBack(last).message);

    // It remembers that without the other shards.
    await shop.deploy();
    shop.fault = (operation) => (operation === '#peer' ? 'lose request' : undefined);
    await assert.rejects(get(lastId), rolledBack(last));
    shop.fault = () => undefined;

    last.restore(undo);
    assert.deepEqual(await shop.items(), versions(2));
    assert.deepEqual(await verify(shop), []);
  });
}

test('a live query ends with the rollback of its shard', async () => {
  const { shop, last, lastId } = await spreadShop(PLAIN);
  await rollBack(shop, last);
  const follow = ({ instance }) =>
    new Promise((_, onError) => instance.db.documentClient().live({ TableName, Key: { id: lastId } }, () => {}, onError));
  await assert.rejects(shop.inside(last, follow), rolledBack(last));
});

test('a rollback is detected however much the shard writes while no other responds', async () => {
  const { shop, last, get, lastId } = await spreadShop(PLAIN);
  await rollBack(shop, last);
  shop.fault = (operation) => (operation === '#peer' ? 'lose request' : undefined);
  for (const version of range(3, 100)) await shop.put([lastId], { version });
  await shop.untilAsleep();
  shop.fault = () => undefined;
  await assert.rejects(get(lastId), rolledBack(last));
});

test('requests of other shards to a shard that was rolled back do not prevent the undo', async () => {
  const shop = new Shop({ splitBytes: 3_000 });
  await shop.put(IDS, { version: 1 });
  const [, other, ...rest] = (await shop.settledShards()).map(({ name }) => name && shop.object(name));
  const last = rest.at(-1);
  const { Items } = await shop.wait(shop.doc.scan({ TableName }));
  const Key = { id: Items.at(-1).id };
  const get = (object) => shop.inside(object, ({ instance }) => instance.db.documentClient().get({ TableName, Key }));
  const undo = await rollBack(shop, last);
  shop.fault = (operation) => (operation === '#peer' ? 'lose request' : undefined);
  await shop.put([Key.id], { version: 3 });
  shop.fault = () => undefined;
  await assert.rejects(get(shop.root), rolledBack(last));
  await assert.rejects(get(other), rolledBack(last));
  last.restore(undo);
  assert.equal((await get(other)).Item.version, 2);
});

test('a root that was rolled back to before a split returns no incomplete Scan', async () => {
  const { shop } = await spreadShop(PLAIN);
  const [bookmark, [before]] = [shop.root.bookmark(), await shop.shards()];
  await shop.put(range(30, 90));
  assert.notEqual((await shop.settledShards())[0].to, before.to);
  shop.root.restore(bookmark);
  await assert.rejects(shop.items(), rolledBack(shop.root));
});

test('the shards of a root that was rolled back to before its first split accept no writes', async () => {
  const shop = new Shop();
  await shop.put([0]);
  const bookmark = shop.root.bookmark();
  await shop.put(IDS);
  await shop.settledShards();
  const { Items } = await shop.wait(shop.doc.scan({ TableName }));
  await shop.untilAsleep();
  shop.root.restore(bookmark);
  await assert.rejects(shop.put([Items.at(-1).id]), rolledBack(shop.root));
});

test('a shard that was rolled back to before it existed is named', async () => {
  const { shop, last, get, lastId } = await spreadShop(PLAIN);
  const undo = last.bookmark();
  last.restore(shop.object('empty').bookmark());
  await assert.rejects(get(lastId), rolledBack(last));
  last.restore(undo);
  assert.deepEqual(await shop.items(), versions(1));
});

test('idle shards can be restored together, and one alone if it has not changed', async () => {
  const { shop, last } = await spreadShop(INDEXED);
  await shop.untilAsleep();
  const bookmarks = new Map(shop.stored.map((object) => [object, object.bookmark()]));
  await shop.items();
  last.restore(bookmarks.get(last));
  await shop.put(IDS, { version: 2 });
  await shop.untilAsleep();
  for (const [object, bookmark] of bookmarks) object.restore(bookmark);
  assert.deepEqual(await shop.items(), versions(1));
  await shop.put(IDS, { version: 3 });
  await shop.untilAsleep();
  assert.deepEqual(await shop.items({ IndexName: 'ByGroup' }), versions(3));
});

test('with salvage, a shard that was rolled back can be read but not written, and destroy() deletes it', async () => {
  const { shop, last, get, lastId } = await spreadShop(INDEXED);
  await rollBack(shop, last);
  await shop.deploy({ spread: { binding: 'SHOP', splitBytes: SPLIT_BYTES, salvage: true } });
  assert.equal((await get(lastId)).version, 1);
  assert.equal((await shop.items()).length, IDS.length);
  await assert.rejects(shop.put([lastId]), rolledBack(last));
  await shop.inside(shop.root, (host) => host.destroy());
  await shop.untilAsleep();
  assert.deepEqual(shop.stored, []);
});

for (const which of ['root', 'last shard']) {
  test(`with salvage, a Scan includes the shards that have split from the ${which} since its bookmark`, async () => {
    const { shop, last } = await spreadShop(INDEXED);
    const object = which === 'root' ? shop.root : last;
    const bookmark = object.bookmark();
    await shop.put(range(30, 90));
    const ranges = (shards) => shards.map(({ from, to }) => [from, to]);
    const before = ranges(await shop.settledShards());
    await shop.items();
    object.restore(bookmark);
    await shop.deploy({ spread: { binding: 'SHOP', splitBytes: SPLIT_BYTES, salvage: true } });
    assert.deepEqual(ranges(await shop.shards()), before);
    const readable = await shop.wait(Promise.all(range(0, 90).map((id) => shop.doc.get({ TableName, Key: { id } }))));
    assert.deepEqual(
      await shop.items(),
      readable.flatMap(({ Item }) => Item ?? []),
    );
    // Index changes for it cannot be delivered.
    await shop.wait(Promise.allSettled(IDS.map((id) => shop.doc.put({ TableName, Item: itemOf(id, { group: id }) }))));
    assert.match((await verify(shop))[0].message, /rolled back/);
  });
}

test('the first stored revisions, rollbacks and transitions keep their meaning', async () => {
  const shop = new Shop();
  await loadFixture(shop, 'spread-revisions');
  const [, known, unknown] = shop.stored;
  shop.fault = (_, callee, caller) => ([callee, caller].includes(known) ? 'lose request' : undefined);
  for (const object of [known, unknown]) {
    await assert.rejects(
      shop.inside(object, ({ instance }) => instance.db.scan({ TableName })),
      rolledBack(object),
    );
  }
  assert.equal((await shop.wait(shop.db.describeTable({ TableName: 'Other' }))).Table.TableStatus, 'CREATING');
});

test('verify() reports a GSI that has missed changes on another shard', async (t) => {
  const { shop, last } = await spreadShop(INDEXED);
  // Messages between shards have no hint. They are acknowledged without being delivered.
  const get = shop.get.bind(shop);
  const acknowledging = t.mock.method(shop, 'get', (id) => ({
    snowglobe: async (frame, hint) => (hint === undefined ? successFrame(Uint8Array.of(0)) : get(id).snowglobe(frame, hint)),
  }));
  await shop.put(IDS, { version: 2 });
  await shop.untilAsleep();
  acknowledging.mock.restore();
  const problem = { table: TableName, part: 'index ByGroup', message: 'the index does not match its table' };
  assert.deepEqual([await verify(shop), await verify(shop, last)], [[problem], [problem]]);
  await shop.put(IDS, { version: 3 });
  assert.deepEqual(await verify(shop), []);
});

test('concurrent calls of verify() report nothing beside writes, splits and reordered attributes', async () => {
  const { shop, last } = await spreadShop(INDEXED);
  let isWriting = true;
  const write = async () => {
    for (const n of range(0, 150)) {
      const attributes = Object.entries(itemOf(n % 50, { version: 1, tags: new Set(n < 100 ? ['a', 'b'] : ['b', 'a']) }));
      await shop.doc.put({ TableName, Item: Object.fromEntries(n < 50 ? attributes : attributes.reverse()) });
    }
    isWriting = false;
  };
  const keepVerifying = async (object) => {
    while (isWriting) assert.deepEqual(await object.callUntilReset(({ instance }) => instance.db.verify()), []);
  };
  await shop.wait(Promise.all([write(), keepVerifying(shop.root), keepVerifying(last)]));
  assert.deepEqual(await verify(shop), []);
  await shop.settledShards();
});
