// Pulls of many pages: their progress is kept, they become visible in one step, and they delay nothing else.
import assert from 'node:assert/strict';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { gunzipSync, gzipSync } from 'node:zlib';
import { ALL, attribute, key } from '../../support/definitions.mjs';
import { incompressibleString } from '../../support/incompressible.mjs';
import { scaled } from '../../support/scale.mjs';
import { isFull, MB, QuotaStorage, range } from '../support/quota-storage.mjs';
import { offline, openClient, partition, startSite, TASKS, TableName, verdicts } from './support.mjs';

const INDEXED = {
  ...TASKS,
  AttributeDefinitions: [...TASKS.AttributeDefinitions, attribute('tag', 'S')],
  GlobalSecondaryIndexes: [{ IndexName: 'Global', KeySchema: [key('tag')], Projection: ALL }],
};
const BOTH = ['big', 'home'].map(partition);

async function siteWith(t, count, { bytes = 10_000, tag = 'old', text = incompressibleString, ...options } = {}) {
  const site = await startSite(t, { template: [INDEXED], ...options });
  for (const id of range(count)) await site.put(`${id}`, { list: 'big', tag, text: text(bytes) });
  await site.drained();
  return site;
}

const queryOf = (list) => ({
  TableName,
  KeyConditionExpression: '#l = :l',
  ExpressionAttributeNames: { '#l': 'list' },
  ExpressionAttributeValues: { ':l': list },
});
const summary = (items) => `${items.length} ${[...new Set(items.map(({ tag }) => tag))]}`;
const bigItems = async (client) => (await client.items()).filter(({ list }) => list === 'big');
const statusOf = async ({ sync }, list = 'big') => (await sync.status()).subscriptions.find(({ Key }) => Key.list === list);
const downloaded = ({ network }) => network.log.reduce((sum, { response }) => sum + response.length, 0);
const quiet = (client) => client.db.on('storage', () => {}) && client;

/** Calls `before` ahead of each pull, with its number. */
function onPull(client, before) {
  let count = 0;
  client.network.intercept = async (text, deliver) => {
    if (JSON.parse(text).pull) await before(count++);
    return deliver(text);
  };
}

/** Runs `during` once, in the middle of an installation. The storage waits for it. */
function onInstall(storage, during) {
  const { batch } = storage;
  let steps = 0;
  storage.batch = async (operations) => {
    const isStep = operations.some(
      ({ key, value }) => key.includes('journal') && Buffer.from(value ?? []).includes('"isInstalling"'),
    );
    if (isStep && ++steps === 5) await during();
    return batch.call(storage, operations);
  };
}

test('more than 32 MB load, over restarts that repeat no page', async (t) => {
  let written = 0;
  const site = await siteWith(t, 110, {
    bytes: 320_000,
    // ASCII is several times faster to encode and decode.
    text: (bytes) => (written++ % scaled(40, 1) === 0 ? '❄𝄞'.repeat(bytes / 8) + '"'.repeat(bytes / 8) : 'x'.repeat(bytes)),
    hasStream: false,
  });
  let [storage, bytes, items] = [new QuotaStorage(), 0, 0];
  for (const _ of range(scaled(2, 3))) {
    const client = await openClient(t, site, { storage, partitions: BOTH });
    onPull(client, (count) => count > 5 && offline());
    await assert.rejects(client.sync.now(), /offline/);
    const { state, progress } = await statusOf(client);
    assert.ok(state === 'loading' && progress.items > items && progress.bytes > 0);
    assert.deepEqual([await client.ids(), (await client.db.listTables({})).TableNames], [[], [TableName]]);
    [storage, bytes, items] = [storage.copy(), bytes + downloaded(client), progress.items];
  }
  const client = await openClient(t, site, { storage });
  await client.sync.now();
  const expected = await site.items();
  assert.deepEqual([await client.items(), await statusOf(client)], [expected, { ...BOTH[0], state: 'loaded' }]);
  assert.ok(bytes + downloaded(client) < JSON.stringify(expected).length + MB / 10);
  await assert.rejects(client.db.describeTable({ TableName: 'snowglobe.sync.pages' }), { name: 'ResourceNotFoundException' });
});

test('a small partition loads, pushes and pulls while a large one is loading', async (t) => {
  const site = await siteWith(t, 900);
  await site.put('first');
  const client = await openClient(t, site, { partitions: BOTH });
  const seen = [];
  onPull(client, async (count) => {
    if (count === 3) await Promise.all([client.put('local'), site.put('remote').then(site.drained)]);
    if (count === 3 || count === 7) seen.push(await client.ids(), await client.sync.pending().then(({ length }) => length));
  });
  await client.sync.now();
  assert.deepEqual(seen, [['first', 'local'], 1, ['first', 'local', 'remote'], 0]);
  assert.equal((await client.ids()).length, 903);
});

test('during an installation, only the calls that would see it wait, and keep their order', async (t) => {
  const [site, storage] = [await siteWith(t, 400), new QuotaStorage()];
  const client = await openClient(t, site, { storage, partitions: BOTH, durability: 'relaxed' });
  const [updates, order, calls] = [[], [], []];
  client.doc.live({ TableName, IndexName: 'Global', ProjectionExpression: 'tag' }, ({ Items }) => updates.push(summary(Items)));
  onInstall(storage, async () => {
    const track = (name, call) => calls.push(call.then((result) => order.push(name) && result));
    const Key = { list: 'big', id: '399' };
    track('read', client.doc.get({ TableName, Key }));
    track('unrelated', client.put('a'));
    track('write', client.doc.delete({ TableName, Key, ConditionExpression: 'attribute_exists(tag)' }));
    track('later write', client.put('b'));
    track(
      'unrelated read',
      client.doc.get({ TableName, Key: { list: 'home', id: 'a' } }).then(({ Item }) => Item.id),
    );
    track('fork', client.db.fork());
    for (const _ of range(3)) await setImmediate();
    order.push('installed');
  });
  await client.sync.now();
  const [{ Item }, , , , , fork] = await Promise.all(calls);
  t.after(() => fork.close());
  assert.ok(
    order.indexOf('installed') < Math.min(...['read', 'write', 'later write', 'fork'].map((name) => order.indexOf(name))),
  );
  assert.deepEqual([Item.tag, (await fork.describeTable({ TableName })).Table.ItemCount], ['old', 401]);
  const pending = (await client.sync.pending()).map(({ TransactItems: [{ Put, Delete }] }) => (Put?.Item ?? Delete.Key).id);
  assert.deepEqual(pending, ['a', '399', 'b']);
  assert.ok(
    updates.every((update) => ['0 ', '400 old', '399 old'].includes(update)) && updates.at(-1) === '399 old',
    `${updates}`,
  );
});

test('a loaded partition can be read between any two commits of an installation', async (t) => {
  const client = await openClient(t, await siteWith(t, 400), { storage: new QuotaStorage(), partitions: BOTH });
  let [isDone, hiddenReads] = [false, 0];
  const round = client.sync.now().finally(() => (isDone = true));
  for (; !isDone; await setImmediate()) {
    let isWaiting = true;
    const hidden = client.doc.query({ ...queryOf('big'), Limit: 1 }).finally(() => (isWaiting = false));
    await client.doc.query(queryOf('home'));
    hiddenReads += Number(isWaiting);
    await hidden;
  }
  await round;
  assert.ok(hiddenReads > 0);
});

test('a crash at any point of a reload leaves the old items or the new ones, with the pending writes, and needs no network', async (t) => {
  const [before, after] = [await siteWith(t, 250), await siteWith(t, 230, { tag: 'new' })];
  const storage = new QuotaStorage();
  const client = await openClient(t, before, { storage, partitions: BOTH });
  await client.sync.now();
  const add = (id) =>
    client.doc.update({
      TableName,
      Key: { list: 'big', id },
      UpdateExpression: 'ADD n :n',
      ExpressionAttributeValues: { ':n': 1 },
    });
  await add('1');
  onPull(client, (count) => count === 2 && add('229'));
  const crashes = [];
  storage.onChange = ([{ key }]) => key.includes('journal') && crashes.push(storage.copy());
  client.network.site = after;
  await client.sync.now();
  const states = new Set();
  for (const crashed of crashes.filter((crash, at) => at % scaled(3, 1) === 0 || crash === crashes.at(-1))) {
    const reopened = await openClient(t, after, { storage: crashed, partitions: [] });
    const items = await bigItems(reopened);
    states.add(`${summary(items)} ${items.flatMap(({ n }) => n ?? [])}`);
    await reopened.db.close();
  }
  assert.deepEqual([...states], ['250 old 1', '250 old 1,1', '230 new 1,1']);
});

test('an outage during an installation shows no part of it', async (t) => {
  const [site, storage] = [await siteWith(t, 400), new QuotaStorage()];
  const client = quiet(await openClient(t, site, { storage, partitions: BOTH }));
  let resume;
  onInstall(storage, () => {
    resume = storage.batch;
    storage.batch = offline;
    return offline();
  });
  await assert.rejects(client.sync.now(), /offline/);
  await assert.rejects(client.items(), { name: 'ServiceUnavailable' });
  assert.equal((await client.doc.query(queryOf('home'))).Count, 0);
  storage.batch = resume;
  await client.db.flush();
  assert.equal((await client.ids()).length, 400);
});

test('a large partition is revoked and unsubscribed in one step', async (t) => {
  let access = 'write';
  const site = await siteWith(t, 300, { authorize: () => access });
  const client = await openClient(t, site, { storage: new QuotaStorage(), partitions: BOTH });
  const updates = [];
  client.doc.live({ ...queryOf('big'), ProjectionExpression: 'tag' }, ({ Items }) => updates.push(Items.length));
  for (access of ['write', false, 'read']) await client.sync.now();
  assert.deepEqual(await statusOf(client), { ...BOTH[0], state: 'loaded', isReadOnly: true });
  await client.items();
  await client.sync.unsubscribe(BOTH[0]);
  assert.deepEqual([await client.ids(), await verdicts(client)], [[], []]);
  await setImmediate();
  assert.deepEqual(updates, [0, 300, 0, 300, 0]);
});

test('a load of 20 MB writes at most 9 times its data, and a reload rewrites no unchanged item', async (t) => {
  const options = { template: [TASKS], hasStream: false };
  const site = await siteWith(t, 2000, options);
  const storage = new QuotaStorage();
  const client = await openClient(t, site, { storage, partitions: BOTH });
  async function assertAmplification(max) {
    let bytes = 0;
    storage.onChange = (operations) => (bytes += operations.reduce((sum, { value }) => sum + (value?.length ?? 0), 0));
    await client.sync.now();
    assert.ok(bytes <= max * 20e6, `${bytes / 20e6} times the data`);
    assert.deepEqual(await client.items(), await site.items());
  }
  await assertAmplification(9);
  await site.put('new', { list: 'big' });
  await site.put('7', { list: 'big', tag: 'changed' });
  await site.doc.delete({ TableName, Key: { list: 'big', id: '1500' } });
  client.network.site = await startSite(t, { ...options, db: site.db, epoch: 'next' });
  await assertAmplification(5);
});

test('a crash or a full storage late in a reload leaves all items, and no pages', async (t) => {
  const options = { template: [TASKS], hasStream: false };
  const [before, after] = [await siteWith(t, 150, options), await siteWith(t, 600, { ...options, tag: 'new' })];
  const storage = new QuotaStorage(12 * MB);
  const client = await openClient(t, before, { storage, partitions: BOTH });
  await client.sync.now();
  let crashed;
  storage.batch = (operations) =>
    QuotaStorage.prototype.batch.call(storage, operations).catch((error) => {
      crashed = storage.copy();
      throw error;
    });
  client.network.site = after;
  await client.sync.now();
  assert.ok(crashed, 'the quota was reached');
  for (const { db, items, put } of [client, quiet(await openClient(t, after, { storage: crashed, partitions: [] }))]) {
    assert.deepEqual(await items(), await after.items());
    await assert.rejects(db.describeTable({ TableName: 'snowglobe.sync.pages' }), { name: 'ResourceNotFoundException' });
    await put('local');
  }
});

test('a partition that fills most of the storage loads, and reloads', async (t) => {
  const [count, quota] = scaled([650, 10 * MB], [1300, 20 * MB]);
  const template = [TASKS];
  const client = quiet(
    await openClient(t, await siteWith(t, count, { template }), { storage: new QuotaStorage(quota), partitions: BOTH }),
  );
  await client.sync.now();
  client.network.site = await siteWith(t, count - 10, { template, tag: 'new' });
  const views = new Set();
  onPull(client, async () => {
    const { state } = await statusOf(client);
    views.add(state === 'loaded' ? summary(await client.items()) : state);
  });
  await client.sync.now();
  assert.deepEqual([...views], [`${count} old`, 'loading'], 'only a loading partition is replaced page by page');
  assert.deepEqual(
    [summary(await client.items()), await statusOf(client)],
    [`${count - 10} new`, { ...BOTH[0], state: 'loaded' }],
  );
});

for (const [quota, what] of [
  [6, 'pages'],
  [13, 'index entries'],
]) {
  test(`a partition whose ${what} do not fit shows nothing, and leaves the space to the others`, async (t) => {
    const [site, storage] = [await siteWith(t, 700), new QuotaStorage(quota * MB)];
    const client = quiet(await openClient(t, site, { storage, partitions: BOTH }));
    await site.put('remote');
    await assert.rejects(client.sync.now(), isFull);
    const { state, error, progress } = await statusOf(client);
    assert.deepEqual([state, error.name, progress], ['loading', 'ServiceUnavailable', undefined]);
    await client.put('local', { text: incompressibleString(100_000) });
    assert.deepEqual([await client.ids(), (await statusOf(client, 'home')).state], [['local', 'remote'], 'loaded']);
  });
}

test('automatic rounds do not repeat a download that does not fit, but notice its revocation', async (t) => {
  let isMember = true;
  const site = await siteWith(t, 1, { authorize: ({ Key }) => (isMember || Key.list === 'home') && 'write' });
  const client = quiet(await openClient(t, site, { storage: new QuotaStorage(6 * MB), partitions: BOTH, auto: true }));
  await client.sync.now();
  const until = (isReached) => new Promise((resolve) => client.db.on('sync', (status) => isReached(status) && resolve()));
  for (const id of range(700, 1)) await site.put(`${id}`, { list: 'big', text: incompressibleString(10_000) });
  await site.drained();
  await assert.rejects(client.sync.now(), isFull);
  assert.deepEqual([await client.ids(), (await statusOf(client)).isStale], [['0'], true]);
  const bytes = downloaded(client);
  for (const id of 'abc') await Promise.all([until(({ pending }) => pending === 0), client.put(id)]);
  isMember = false;
  await Promise.all([until(({ subscriptions: [{ state }] }) => state === 'denied'), client.put('d')]);
  assert.deepEqual([await client.ids(), downloaded(client) - bytes < MB / 10], [[...'abcd'], true]);
});

test('the stored download of the first release that has one is installed', async (t) => {
  const path = new URL('fixtures/download-1.json.gz', import.meta.url);
  const site = await siteWith(t, 400, { text: (bytes) => 'x'.repeat(bytes) });
  if (!existsSync(path) && process.env.WRITE_FIXTURE) {
    const storage = new QuotaStorage();
    const client = await openClient(t, site, { storage, partitions: BOTH });
    onInstall(storage, async () => {
      const entries = [...storage.entries].filter(([key]) => !key.includes('reserve'));
      writeFileSync(
        path,
        gzipSync(JSON.stringify(entries.map(([key, value]) => [key, Buffer.from(value).toString('base64')]))),
      );
    });
    onPull(client, (count) => count === 2 && client.put('0', { list: 'big', tag: 'local' }));
    await client.sync.now();
  }
  const entries = JSON.parse(gunzipSync(readFileSync(path))).map(([key, value]) => [key, Buffer.from(value, 'base64')]);
  const client = await openClient(t, site, { storage: new QuotaStorage(undefined, true, new Map(entries)), partitions: [] });
  const items = await bigItems(client);
  assert.deepEqual([items.length, items.filter(({ tag }) => tag === 'local').length], [400, 1]);
  assert.deepEqual(await statusOf(client), { ...BOTH[0], state: 'loaded', isStale: true });
});
