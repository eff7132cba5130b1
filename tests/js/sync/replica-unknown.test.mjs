// A replica calls an item absent only if it knows that.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as nextTask } from 'node:timers/promises';
import { DynamoDB } from '@aws-sdk/client-dynamodb';
import { connect } from 'snowglobe/connect';
import { CrashingStorage } from '../../support/storage.mjs';
import { offline, openClient, partition, startSite, TASKS, TableName, tableOf, task, verdicts } from './support.mjs';

const NOT_LOADED = { name: 'NotLoadedException' };
const SAVED = task('settings', { theme: 'dark', n: 1 });
const at = (id, more) => ({ TableName, Key: task(id, more) });
const IF_EXISTS = { ConditionExpression: 'attribute_exists(id)' };
const IF_ABSENT = { ConditionExpression: 'attribute_not_exists(id)' };
const INCREMENT = { UpdateExpression: 'ADD n :one', ExpressionAttributeValues: { ':one': 1 } };

/** Each call depends on the item, and resolves to something truthy only if that exists. */
const KEYED_CALLS = {
  get: async (doc, item) => (await doc.get(item)).Item,
  batchGet: async (doc, { Key }) =>
    (await doc.batchGet({ RequestItems: { [TableName]: { Keys: [Key] } } })).Responses[TableName][0],
  transactGet: async (doc, Get) => (await doc.transactGet({ TransactItems: [{ Get }] })).Responses[0].Item,
  update: async (doc, item) => (await doc.update({ ...item, ...INCREMENT, ReturnValues: 'ALL_NEW' })).Attributes.theme,
  'an update in a transaction': (doc, item) =>
    doc.transactWrite({ TransactItems: [{ Update: { ...item, ...INCREMENT, ...IF_EXISTS } }] }),
  'a condition check': (doc, item) => doc.transactWrite({ TransactItems: [{ ConditionCheck: { ...item, ...IF_EXISTS } }] }),
  'a conditional put': (doc, { Key }) => doc.put({ TableName, Item: { ...SAVED, ...Key }, ...IF_EXISTS }),
  'a conditional delete': (doc, item) => doc.delete({ ...item, ...IF_EXISTS }),
  'a delete that returns the old item': async (doc, item) =>
    (await doc.delete({ ...item, ReturnValues: 'ALL_OLD' })).Attributes,
};

async function siteWithSettings(t, options) {
  const site = await startSite(t, options);
  await site.doc.put({ TableName, Item: SAVED });
  return site;
}

/** A replica with `auto`, whose requests wait until `connect()`. */
async function openDelayed(t, site, options) {
  const { promise, resolve } = Promise.withResolvers();
  const client = await openClient(t, site, { auto: true, partitions: [], ...options });
  client.network.intercept = (text, deliver) => promise.then(() => deliver(text));
  await client.sync.subscribe(partition());
  return { ...client, connect: resolve };
}

function follow(t, doc, item) {
  const results = [];
  t.after(doc.live(item, ({ Item }) => results.push(Item)));
  return () => nextTask().then(() => results.splice(0));
}

for (const [name, call] of Object.entries(KEYED_CALLS)) {
  test(`${name} waits for the item, and fails without effect if it cannot be loaded`, async (t) => {
    const site = await siteWithSettings(t);
    const manual = await openClient(t, site);
    await assert.rejects(call(manual.doc, at('settings')), { ...NOT_LOADED, message: /call sync\.now\(\)/ });
    await assert.rejects(call(manual.doc, at('settings', { list: 'work' })), { name: 'NotSubscribedException' });

    const client = await openClient(t, site, { auto: true, partitions: [] });
    client.network.intercept = offline;
    await client.sync.subscribe(partition());
    await assert.rejects(call(client.doc, at('settings')), { ...NOT_LOADED, message: /offline/ });
    for (const { sync, items } of [manual, client]) assert.deepEqual([await sync.pending(), await items()], [[], []]);

    // It does not wait for the backoff of the failed round.
    client.network.intercept = undefined;
    assert.ok(await call(client.doc, at('settings')));
  });
}

test('get-or-create on a new device keeps the saved item, and creates one that is absent', async (t) => {
  const site = await siteWithSettings(t);
  const { doc, put, sync } = await openClient(t, site, { auto: true });
  for (const id of ['settings', 'new']) if (!(await doc.get(at(id))).Item) await put(id, { theme: 'light' });
  await sync.now();
  assert.deepEqual(await site.items(), [task('new', { theme: 'light' }), SAVED]);
});

test('a new device that is offline creates, reads, updates and deletes its own items, also after a restart', async (t) => {
  const [site, storage] = [await siteWithSettings(t), new CrashingStorage()];
  const first = await openClient(t, site, { storage });
  // None awaits the one before it.
  await Promise.all([first.put('a', { n: 1 }, IF_ABSENT), first.add('a'), first.put('b'), first.doc.delete(at('b'))]);
  await first.put('settings', { theme: 'light' }, IF_ABSENT);
  await first.db.close();

  const client = await openClient(t, site, { storage });
  await client.add('a');
  assert.deepEqual(
    [(await client.doc.get(at('a'))).Item, (await client.doc.get(at('b'))).Item],
    [task('a', { n: 3 }), undefined],
  );
  await assert.rejects(client.put('a', {}, IF_ABSENT), { name: 'ConditionalCheckFailedException' });
  assert.deepEqual(await client.ids(), ['a', 'settings']);
  await client.sync.now();
  assert.deepEqual(
    [await site.items(), await verdicts(client)],
    [[task('a', { n: 3 }), SAVED], ['ConditionalCheckFailedException']],
  );
});

test('puts and queries pass a waiting update, but calls on its item keep their order', async (t) => {
  const site = await siteWithSettings(t);
  const client = await openDelayed(t, site);
  const waiting = [client.add('settings'), client.doc.get(at('settings')), client.doc.delete(at('settings'))];
  await client.put('other');
  assert.deepEqual(await client.ids(), ['other']);
  client.connect();
  assert.deepEqual((await Promise.all(waiting))[1].Item, { ...SAVED, n: 2 });
  await client.sync.now();
  assert.deepEqual(await site.ids(), ['other']);
});

test('a waiting call ends with its abort signal, an unsubscription, or the database', async (t) => {
  const site = await siteWithSettings(t);
  const client = await openDelayed(t, site);
  const controller = new AbortController();
  const aborted = client.doc.update({ ...at('settings'), ...INCREMENT }, { abortSignal: controller.signal });
  await client.ids();
  controller.abort();
  await assert.rejects(aborted, { name: 'AbortError' });
  const unsubscribed = assert.rejects(client.doc.get(at('a')), { name: 'NotSubscribedException' });
  await client.sync.unsubscribe(partition());
  await unsubscribed;
  await client.sync.subscribe(partition());
  const closed = assert.rejects(client.doc.get(at('a')), { name: 'DatabaseClosedError' });
  await client.ids();
  await Promise.all([client.db.close(), closed]);
  assert.deepEqual(await site.items(), [SAVED]);
});

test('an invalid request gets the error of the engine', async (t) => {
  const { doc } = await openClient(t, await startSite(t));
  for (const Key of [{ list: 'home' }, { list: 1, id: 'a' }, {}, undefined])
    await assert.rejects(doc.get({ TableName, Key }), { name: 'ValidationException' });
  await assert.rejects(doc.get({ ...at('a'), TableName: 'Missing' }), { name: 'ResourceNotFoundException' });
});

test('a denied partition has no absent items, and a read asks the server again', async (t) => {
  let access = false;
  const site = await siteWithSettings(t, { authorize: () => access });
  const { doc, sync } = await openClient(t, site, { auto: true });
  await assert.rejects(doc.get(at('settings')), { ...NOT_LOADED, message: /denied access/ });
  const results = follow(t, doc, at('settings'));
  assert.deepEqual(await results(), []);
  access = 'write';
  assert.deepEqual([(await doc.get(at('settings'))).Item, await results()], [SAVED, [SAVED]]);
  access = false;
  await sync.now();
  assert.deepEqual(await results(), [undefined]);
});

test('a live get has no result until its item is known', async (t) => {
  const site = await siteWithSettings(t);
  const client = await openClient(t, site, { partitions: [] });
  const queries = ['settings', 'absent', 'own', 'deleted'].map((id) => follow(t, client.doc, at(id)));
  const results = () => Promise.all(queries.map((results) => results()));
  await client.sync.subscribe(partition());
  assert.deepEqual(await results(), [[], [], [], []]);
  await Promise.all([client.put('own'), client.doc.delete(at('deleted'))]);
  assert.deepEqual(await results(), [[], [], [task('own')], [undefined]]);
  await client.sync.now();
  assert.deepEqual(await results(), [[SAVED], [undefined], [], []]);
  await client.put('absent');
  await client.sync.now();
  await client.sync.unsubscribe(partition());
  assert.deepEqual(await results(), [[], [task('absent')], [], []]);
});

test('in an ordered load, the items that have arrived are known', async (t) => {
  const site = await startSite(t);
  for (let id = 100; id < 210; id++) await site.put(`${id}`, { n: 1 });
  const client = await openClient(t, site, { partitions: [{ ...partition(), loadOrder: 'ascending' }] });
  client.network.intercept = (text, deliver) => (client.network.log.length === 0 ? deliver(text) : offline());
  await assert.rejects(client.sync.now(), /offline/);
  await client.add('100');
  assert.deepEqual((await client.doc.get(at('100'))).Item, task('100', { n: 2 }));
  for (const call of Object.values(KEYED_CALLS)) await assert.rejects(call(client.doc, at('209')), NOT_LOADED);
});

test('a read waits for a load that is installed in steps', async (t) => {
  const site = await siteWithSettings(t);
  for (let id = 0; id < 8; id++) await site.put(`${id}`, { text: 'x'.repeat(300_000) });
  const { doc } = await openClient(t, site, { auto: true, storage: new CrashingStorage() });
  const items = await Promise.all(['settings', 'absent'].map(async (id) => (await doc.get(at(id))).Item));
  assert.deepEqual(items, [SAVED, undefined]);
});

test('a load that the storage has not stored makes no item absent', async (t) => {
  t.mock.method(console, 'error', () => {});
  t.mock.method(console, 'warn', () => {});
  const [site, storage] = [await siteWithSettings(t), new CrashingStorage()];
  const client = await openClient(t, site, { storage });
  const writes = ['put', 'append'].flatMap((name) => (storage[name] ? t.mock.method(storage, name, offline) : []));
  await assert.rejects(client.sync.now());
  await assert.rejects(client.doc.get(at('settings')), NOT_LOADED);
  for (const { mock } of writes) mock.restore();
  await client.db.flush();
  assert.deepEqual([(await client.doc.get(at('settings'))).Item, (await client.doc.get(at('a'))).Item], [SAVED, undefined]);
});

test('the rule holds for the AWS SDK, for a connection, and for binary and number keys', async (t) => {
  const template = [TASKS, tableOf('Files', { list: 'B', id: 'N' })];
  const site = await siteWithSettings(t, { template });
  const file = { TableName: 'Files', Key: { list: Uint8Array.of(0, 255), id: 1 } };
  await site.doc.put({ TableName: 'Files', Item: file.Key });
  const client = await openClient(t, site, { partitions: [partition(), { ...file, Key: { list: file.Key.list } }] });
  const { port1, port2 } = new MessageChannel();
  client.db.serve(port1);
  const connection = connect(port2);
  t.after(() => connection.close().finally(() => port1.close()));
  const sdk = new DynamoDB(client.db.clientConfig());
  const reads = [
    () => sdk.getItem({ ...file, Key: { list: { B: file.Key.list }, id: { N: '1.0' } } }),
    () => connection.documentClient().get(file),
    () => client.doc.get(file),
  ];
  for (const read of reads)
    await assert.rejects(read(), (error) => error.name === NOT_LOADED.name && error.$metadata.httpStatusCode === 400);
  await client.sync.now();
  for (const read of reads) assert.ok((await read()).Item);
});

test('an upgrade reads the loaded items, and does not wait for others', async (t) => {
  const [site, storage] = [await siteWithSettings(t), new CrashingStorage()];
  const first = await openClient(t, site, { storage, version: 1 });
  await first.sync.now();
  await first.sync.subscribe(partition('work'));
  await first.db.close();
  const seen = [];
  const upgrade = async (db) => {
    for (const list of ['home', 'work'])
      seen.push(
        await db
          .documentClient()
          .get(at('settings', { list }))
          .then(
            ({ Item }) => Item,
            ({ name }) => name,
          ),
      );
  };
  await openClient(t, site, { storage, version: 2, upgrade, auto: true });
  assert.deepEqual(seen, [SAVED, NOT_LOADED.name]);
});
