// A replica and its storage: who may open it, the atomicity of a large rebase, a full quota, and its stored format.
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { Snowglobe } from 'snowglobe';
import { Snowglobe as Core } from 'snowglobe/core';
import { REPLICA } from '../../released/replica.mjs';
import { ALL, attribute, key } from '../../support/definitions.mjs';
import { incompressibleString } from '../../support/incompressible.mjs';
import { scaled } from '../../support/scale.mjs';
import { Store } from '../shared/store.mjs';
import { LAYOUTS } from '../support/layouts.mjs';
import { isFull, MB, QuotaStorage, range } from '../support/quota-storage.mjs';
import { openClient, partition, startSite, TASKS, TableName, task, tasksOf, verdicts } from './support.mjs';

const INDEXED = {
  ...TASKS,
  AttributeDefinitions: [...TASKS.AttributeDefinitions, attribute('tag', 'S')],
  GlobalSecondaryIndexes: [{ IndexName: 'Global', KeySchema: [key('tag')], Projection: ALL }],
  LocalSecondaryIndexes: [{ IndexName: 'Local', KeySchema: [key('list'), key('tag', 'RANGE')], Projection: ALL }],
};

for (const [layout, storageOf] of Object.entries(LAYOUTS)) {
  test(`${layout}: only its user opens a replica for writing, and only as a replica`, async (t) => {
    const [site, store] = [await startSite(t), new Store()];
    const open = (options) => openClient(t, site, { storage: storageOf(store), ...options });
    const first = await open();
    await first.put('a');
    await first.db.close();
    for (const encryptionKey of [undefined, new Uint8Array(32)])
      await assert.rejects(open({ user: 'bob', encryptionKey }), { name: 'UnauthorizedException' });
    for (const entry of [Snowglobe, Core]) await assert.rejects(entry.open({ storage: storageOf(store) }), /openReplica/);
    const reader = await Snowglobe.open({ storage: storageOf(store), readOnly: true });
    assert.deepEqual(await tasksOf(reader).ids(), ['a']);
    await reader.close();
    await Snowglobe.salvage({ storage: storageOf(store) }, { name: 'copy' });
    for (const name of ['snowglobe', 'copy']) assert.equal((await (await open({ name })).sync.pending()).length, 1);
    await (await Snowglobe.open({ name: 'plain', storage: storageOf(store), template: TASKS })).close();
    await assert.rejects(open({ name: 'plain' }), /not a replica|shared/);
  });
}

for (const [name, clock] of Object.entries({ real: 'real', virtual: 'virtual', custom: () => Date.now() })) {
  const count = name === 'real' ? 2000 : scaled(600, 2000);

  test(`on a ${name} clock and a cold cache, a large rebase is one commit and one live update`, async (t) => {
    const storage = new QuotaStorage();
    const options = { storage, clock, cacheBytes: 0, template: [INDEXED] };
    const [before, after] = [await startSite(t, { hasStream: false }), await startSite(t, { hasStream: false })];
    for (const id of range(count)) await before.put(`${id}`, { tag: 'before', text: incompressibleString(700) });
    for (const id of range(count, 500)) await after.put(`${id}`, { tag: 'after', text: incompressibleString(700) });
    const client = await openClient(t, before, options);
    await client.sync.now();
    await client.db.compact();
    const summary = (items) => `${items.length} ${[...new Set(items.map(({ tag }) => tag))]}`;
    const [updates, crashes] = [[], []];
    await new Promise((resolve) =>
      client.doc.live({ TableName, IndexName: 'Global', ProjectionExpression: 'tag' }, ({ Items }) =>
        resolve(updates.push(summary(Items))),
      ),
    );
    storage.onChange = ([{ key }]) => key.includes('reserve') || crashes.push(storage.copy());
    client.network.site = after;
    await client.sync.now();
    await client.db.compact();
    storage.onChange = () => {};
    assert.deepEqual([updates, await client.db.verify()], [[`${count} before`, `${count} after`], []]);
    const states = new Set();
    for (const crashed of [...crashes.slice(0, 4), ...crashes.slice(-2)])
      states.add(summary(await (await openClient(t, after, { ...options, storage: crashed })).items()));
    assert.deepEqual([...states], updates);
    await Promise.all([
      ...range(50).map((id) => client.add(`${500 + (count / 50) * id}`)),
      client.sync.now(),
      client.add('500'),
    ]);
    await client.sync.now();
    assert.deepEqual(await client.items(), await after.items());
  });
}

test("the server's items arrive even if they do not fit the replica's indexes, and never expire there", async (t) => {
  const [site, storage] = [await startSite(t), new QuotaStorage()];
  const template = [{ ...INDEXED, TimeToLiveSpecification: { Enabled: true, AttributeName: 'ttl' } }];
  const client = await openClient(t, site, { storage, template, clock: 'virtual' });
  for (const [id, tag] of ['fits', 1, '', 'x'.repeat(3000)].entries())
    await site.put(`${id}`, { tag, ttl: Math.floor(Date.now() / 1000) });
  await client.sync.now();
  assert.equal((await client.db.describeTimeToLive({ TableName })).TimeToLiveDescription.TimeToLiveStatus, 'DISABLED');
  for (const { db, doc, ids } of [client, await openClient(t, site, { storage: storage.copy(), template })]) {
    await db.compact();
    assert.deepEqual([await ids(), await db.verify()], [[...'0123'], []]);
    for (const IndexName of ['Global', 'Local']) assert.equal((await doc.scan({ TableName, IndexName })).Count, 1);
  }
});

for (const [quota, bytes] of [
  [MB / 2, 100],
  [2 * MB, 2000],
  [12 * MB, 100_000],
]) {
  test(`an outbox of ${bytes}-byte writes that has filled the storage drains after a crash, and frees its space`, async (t) => {
    const [site, storage] = [await startSite(t), new QuotaStorage(quota)];
    const first = await openClient(t, site, { storage });
    first.db.on('storage', () => {});
    let count = 0;
    await assert.rejects(async () => {
      for (; ; count++) await first.put(`${count}`, { text: incompressibleString(bytes) });
    }, isFull);
    const client = await openClient(t, site, { storage: new QuotaStorage(quota, true, new Map(storage.entries)) });
    client.db.on('storage', () => {});
    await site.put('remote');
    for (const { sync } of [first, client]) await sync.now();
    assert.deepEqual([(await site.ids()).length, await client.sync.pending()], [count + 1, []]);
    await client.put('more', { text: incompressibleString(bytes) });
  });
}

test('a pull that does not fit changes nothing, and writes still reach the server', async (t) => {
  const site = await startSite(t, { hasStream: false });
  const client = await openClient(t, site, { storage: new QuotaStorage(MB), partitions: ['home', 'large'].map(partition) });
  client.db.on('storage', () => {});
  for (const id of range(20)) await site.put(`${id}`, { list: 'large', text: incompressibleString(100_000) });
  await client.put('a');
  await assert.rejects(client.sync.now(), isFull);
  assert.deepEqual([await client.ids(), (await site.ids()).length, await client.sync.pending()], [['a'], 21, []]);
  await client.sync.unsubscribe(partition('large'));
  await client.sync.now();
  assert.deepEqual(await client.ids(), ['a']);
});

test('the stored replica of the first release opens, and continues its round', async (t) => {
  const site = await startSite(t);
  const store = new Store();
  for (const { key, value } of JSON.parse(readFileSync(REPLICA))) store.values.set(key, Buffer.from(value, 'base64'));
  const client = await openClient(t, site, { storage: LAYOUTS.fenced(store), version: 3 });
  const { subscriptions, ...counts } = await client.sync.status();
  assert.deepEqual(counts, { pending: 4, rejected: 1, error: undefined });
  assert.deepEqual(
    subscriptions.map(({ Key, state }) => `${Key.list} ${state}`),
    ['home loaded', 'secret denied', 'new loading'],
  );
  assert.deepEqual(await client.ids(), ['accepted', 'counter', 'doomed', 'last']);
  // A pull without changes shows the stored images.
  const unchanged = ({ id, pull }) =>
    JSON.stringify({ id, pull: { pages: pull.map(() => ({ cursor: '' })), state: 'complete', receipts: [] } });
  client.network.intercept = (text, deliver) => {
    const message = JSON.parse(text);
    // This server never had the accepted write, so it must not check for it.
    return message.push
      ? deliver(JSON.stringify({ ...message, push: { ...message.push, after: undefined } }))
      : unchanged(message);
  };
  await client.sync.now();
  assert.deepEqual([await client.items(), await site.ids()], [[task('counter', { n: 1 })], ['counter', 'last']]);
  assert.deepEqual(await verdicts(client), ['ValidationException', 'ValidationException']);
});

test('a deletion by either entry closes an open replica', async (t) => {
  for (const entry of [Snowglobe, Core]) {
    const storage = new QuotaStorage();
    const client = await openClient(t, await startSite(t), { storage });
    await entry.delete({ storage });
    await assert.rejects(client.put('a'), { name: 'DatabaseClosedError' });
  }
});

test('the status is available while a storage write hangs', async (t) => {
  const storage = new QuotaStorage();
  const client = await openClient(t, await startSite(t), { storage });
  let release;
  const released = new Promise((resolve) => (release = resolve));
  storage.batch = (operations) => released.then(() => QuotaStorage.prototype.batch.call(storage, operations));
  const put = client.put('a').then();
  assert.equal((await client.sync.status()).pending, 1);
  release();
  await put;
});

test('a round ends although writes are always waiting for blocks', async (t) => {
  const [site, storage] = [await startSite(t, { hasStream: false }), new QuotaStorage()];
  for (const id of range(400)) await site.put(`${id}`, { text: incompressibleString(10_000) });
  const client = await openClient(t, site, { storage, cacheBytes: 0 });
  await client.sync.now();
  await client.db.compact();
  const writes = [];
  let isDone = false;
  // A write starts in every turn, and a read takes three.
  storage.get = async (key) => {
    for (const _ of range(3)) await setImmediate();
    return storage.entries.get(key);
  };
  void (async () => {
    for (; !isDone && writes.length < 399; await setImmediate()) writes.push(client.add(`${(writes.length * 37) % 400}`));
  })();
  await client.sync.now();
  isDone = true;
  assert.ok(writes.length > 2 && writes.length < 399, String(writes.length));
  await Promise.all(writes);
  await client.sync.now();
  assert.equal((await site.items()).filter(({ n }) => n === 1).length, writes.length);
});
