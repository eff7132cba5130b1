// A spread database through its life cycle, in workerd: conversion, resets, alarms, streams, sockets, deployments and deletion.
// tests/js/cloudflare/spread.test.mjs has the same rules under injected faults.

import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { isDeepStrictEqual } from 'node:util';
import { DynamoDB } from '@aws-sdk/client-dynamodb';
import { followLive } from 'snowglobe/live';
import { ALL, attribute, key } from '../support/definitions.mjs';
import { bundle, here, startWorkerd, worker } from './connect/workers.mjs';

const TableName = 'Orders';
const IndexName = 'ByGroup';
const SPREAD = { splitBytes: 6_000 };
const TIMEOUT_MS = 150_000;
const PLAIN = {
  TableName,
  BillingMode: 'PAY_PER_REQUEST',
  AttributeDefinitions: [attribute('id', 'N')],
  KeySchema: [key('id')],
  StreamSpecification: { StreamEnabled: true, StreamViewType: 'NEW_IMAGE' },
  TimeToLiveSpecification: { Enabled: true, AttributeName: 'ttl' },
};
const INDEXED = {
  ...PLAIN,
  AttributeDefinitions: [attribute('id', 'N'), attribute('group', 'N')],
  GlobalSecondaryIndexes: [{ IndexName, KeySchema: [key('group')], Projection: ALL }],
};

const range = (from, to) => Array.from({ length: to - from }, (_, n) => from + n);
const itemOf = (id, more) => ({ id, group: id % 7, text: 'x'.repeat(300), version: 1, ...more });
const IDS = range(0, 48);
const itemsOf = (more) => IDS.map((id) => itemOf(id, more));

const classes = [...'ABCDEFGHI'];
let workerd;
let origin;
before(async () => {
  workerd = startWorkerd(worker(await bundle({ entryPoints: [here('../workerd/spread-tenant.mjs')] }), classes));
  origin = (await workerd.ready).origin;
});
after(() => workerd.dispose());

async function until(read, expected = true) {
  const deadline = Date.now() + TIMEOUT_MS;
  while (!isDeepStrictEqual(await read(), expected) && Date.now() < deadline) await sleep(300);
  assert.deepEqual(await read(), expected);
}

let used = 0;

/** A new database, by default in a class of its own. */
async function shopOf(config, binding = classes[used++], tenant = 'shop') {
  const url = `${origin}/${binding}/${tenant}`;
  const send = async (method, ...args) => {
    const response = await workerd.dispatchFetch(`${url}/${method}`, { method: 'POST', body: JSON.stringify(args) });
    const { result, error } = await response.json();
    if (error !== undefined) throw Object.assign(new Error(), error);
    return result;
  };
  const doc = (method, input) => send('doc', method, { TableName, ...input });
  await send('configure', { template: PLAIN, ...config });
  const shop = {
    binding,
    url,
    send,
    doc,
    db: (method, input = { TableName }) => send('db', method, input),
    async put(items) {
      for (let requests = items.map((Item) => ({ PutRequest: { Item } })); requests.length > 0;) {
        const { UnprocessedItems } = await send('doc', 'batchWrite', { RequestItems: { [TableName]: requests.slice(0, 25) } });
        requests = [...(UnprocessedItems?.[TableName] ?? []), ...requests.slice(25)];
      }
    },
    items: async (input) => (await doc('scan', input)).Items.sort((a, b) => a.id - b.id),
    events: async (name) => (await send('log')).filter(({ event }) => event === name),
    stored: async () => Promise.all((await send('ids')).map((id) => send('call', 'stored', id))),
    async untilSplit(count = 3) {
      const isSettled = (shards) => shards.length >= count && shards.every(({ isIdle }) => isIdle);
      await until(async () => isSettled(await send('shards')));
    },
  };
  return shop;
}

describe('static spread', { concurrency: true }, () => {
  test('an existing database splits while it serves, and keeps its index, stream order and TTL', async () => {
    const shop = await shopOf({ template: INDEXED, hasHandler: true });
    await shop.db('listTables', {});
    const [root] = await shop.send('ids');
    // The root's handler falls behind, so the children have to wait for it.
    await shop.send('configure', { heldObject: root });
    await shop.put(itemsOf());
    await shop.send('deploy', SPREAD);
    for (const Item of itemsOf({ version: 2 })) {
      await shop.doc('put', { Item });
      assert.deepEqual((await shop.doc('get', { Key: { id: Item.id }, ConsistentRead: true })).Item, Item);
    }
    await shop.untilSplit(5);
    await shop.put(itemsOf({ version: 3 }));
    assert.deepEqual(await shop.items(), itemsOf({ version: 3 }));
    await until(() => shop.items({ IndexName }), itemsOf({ version: 3 }));
    assert.deepEqual(await shop.events('change'), []);

    await shop.send('configure', { heldObject: null });
    const versions = async () => {
      const changes = await shop.events('change');
      return IDS.map((id) => [...new Set(changes.filter((change) => change.id === id).map(({ version }) => version))]);
    };
    await until(async () => (await versions()).flat().length, 3 * IDS.length);
    assert.deepEqual(await versions(), Array(IDS.length).fill([1, 2, 3]));
    assert.ok(new Set((await shop.events('change')).map(({ object }) => object)).size >= 3);
  });

  test('alarms expire the items of every shard', async () => {
    const shop = await shopOf({ ...SPREAD, template: INDEXED, hasHandler: true });
    await shop.put(itemsOf());
    await shop.untilSplit();
    await shop.put(itemsOf({ ttl: Math.floor(Date.now() / 1000) + 2 }));
    const removed = async () => (await shop.events('change')).filter(({ eventName }) => eventName === 'REMOVE');
    await until(async () => new Set((await removed()).map(({ id }) => id)).size, IDS.length);
    assert.deepEqual(await shop.items(), []);
    await until(() => shop.items({ IndexName }), []);
  });

  test('the alarm resumes a split after a reset, and then only a cleanup is left', async () => {
    const shop = await shopOf({ ...SPREAD, isCut: true });
    await shop.put(itemsOf());
    await until(async () => (await shop.events('rejected')).length > 0);
    const [root] = await shop.send('ids');
    await shop.send('deploy', { isCut: false });
    // No request wakes an object meanwhile.
    const isLast = ({ object, next }) => object === root && (next === null || next > Date.now() + 12 * 3_600_000);
    await until(async () => (await shop.events('alarm')).some(isLast));
    assert.ok((await shop.send('shards')).length >= 2);
    await shop.untilSplit();
    assert.deepEqual(await shop.items(), itemsOf());
    // The child of the interrupted split is erased.
    const { length } = await shop.send('shards');
    await until(async () => (await shop.stored()).filter(({ keys }) => keys > 0).length, length);
  });

  test('live queries follow their keys to other shards', async (t) => {
    const shop = await shopOf({ ...SPREAD, template: INDEXED });
    const errors = [];
    const follow = (query) => {
      const client = {};
      const url = `${shop.url}/live?${new URLSearchParams({ query: JSON.stringify({ TableName, ...query }) })}`;
      t.after(
        followLive(
          url,
          (result) => Object.assign(client, result),
          (error) => errors.push(error),
        ),
      );
      return client;
    };
    const ids = range(0, 8);
    await shop.put(ids.map((id) => itemOf(id)));
    const gets = ids.map((id) => follow({ Key: { id } }));
    const inGroup = { KeyConditionExpression: '#g = :g', ExpressionAttributeNames: { '#g': 'group' } };
    const group = follow({ IndexName, ...inGroup, ExpressionAttributeValues: { ':g': 3 } });
    const untilVersion = (version) => until(() => gets.map(({ Item }) => Item?.version), Array(ids.length).fill(version));
    await untilVersion(1);
    await shop.put(itemsOf({ version: 2 }));
    await shop.untilSplit();
    await shop.put(itemsOf({ version: 3 }));
    await untilVersion(3);
    await until(() => group.Count, IDS.filter((id) => id % 7 === 3).length);
    assert.ok((await shop.stored()).slice(1).some(({ sockets }) => sockets > 0));

    await shop.send('deploy', {});
    await shop.put(itemsOf({ version: 4 }));
    await untilVersion(4);
    assert.deepEqual(errors, []);

    follow({});
    await until(() => errors.map(({ name }) => name), ['ValidationException']);
    assert.deepEqual(await shop.send('fetch', 'https://shop.example/'), [200, 'the application']);
    assert.equal((await shop.send('fetch', `https://snowglobe.invalid/live/${crypto.randomUUID()}`))[0], 404);

    await shop.send('call', 'destroy');
    await until(() => errors.slice(1).map(({ name }) => name), Array(ids.length + 1).fill('ResourceNotFoundException'));
  });

  test('a template adds a table and an index, although the constructor uses the database', async () => {
    const shop = await shopOf({ ...SPREAD, readsEarly: true });
    const tables = (first, ...names) => ({ Tables: [first, ...names.map((name) => ({ ...PLAIN, TableName: name }))] });
    await shop.put([itemOf(0)]);
    await shop.send('deploy', { template: tables(PLAIN, 'Audit') });
    await shop.put(itemsOf());
    assert.deepEqual((await shop.events('constructor'))[1].tables, ['Audit', TableName]);
    await shop.untilSplit();
    await shop.send('deploy', { template: tables(INDEXED, 'Audit', 'Bills') });
    await until(async () => (await shop.db('listTables', {})).TableNames, ['Audit', 'Bills', TableName]);
    await until(async () => (await shop.db('describeTable')).Table.GlobalSecondaryIndexes?.[0].IndexStatus, 'ACTIVE');
    assert.deepEqual(await shop.items({ IndexName }), itemsOf());
  });

  test('spread can be removed before the first split, but not after it', async () => {
    const shop = await shopOf(SPREAD);
    await shop.put([itemOf(0)]);
    await shop.send('deploy', { splitBytes: null });
    assert.deepEqual(await shop.items(), [itemOf(0)]);
    await shop.send('deploy', { ...SPREAD, binding: classes.find((name) => name !== shop.binding) });
    await assert.rejects(shop.items(), /the namespace of another class/);
    await shop.send('deploy', { binding: null });
    await shop.put(itemsOf());
    await shop.untilSplit();
    await shop.send('deploy', { splitBytes: null });
    await assert.rejects(shop.items(), { name: 'InternalServerError', message: /spread/ });
    await assert.rejects(shop.doc('put', { Item: itemOf(1, { version: 2 }) }), /spread/);
    await assert.rejects(shop.send('call', 'destroy'), /spread/);
    await shop.send('deploy', SPREAD);
    assert.deepEqual(await shop.items(), itemsOf());
  });

  test('a database with a backup keeps serving, and splits once that is deleted', async () => {
    const shop = await shopOf({});
    await shop.put(itemsOf());
    const { BackupArn } = (await shop.db('createBackup', { TableName, BackupName: 'before' })).BackupDetails;
    await shop.send('deploy', SPREAD);
    assert.deepEqual(await shop.items(), itemsOf());
    await until(async () => /backup/i.test(await shop.send('messages')));
    assert.equal((await shop.send('ids')).length, 1);
    await shop.send('deploy', { splitBytes: null });
    await shop.db('restoreTableFromBackup', { TargetTableName: 'Restored', BackupArn });
    await until(() => shop.items({ TableName: 'Restored' }).catch(({ name }) => name), itemsOf());
    await shop.send('deploy', SPREAD);
    await shop.db('deleteBackup', { BackupArn });
    await shop.put(itemsOf());
    await shop.untilSplit();
    assert.deepEqual(await shop.items(), itemsOf());
  });

  test("all shards get their tenant's key and credentials through rootId", async (t) => {
    const shop = await shopOf({ ...SPREAD, hasSecrets: true, hasHandler: true });
    const other = await shopOf({}, shop.binding, 'other');
    const items = IDS.slice(0, 30).map((id) => itemOf(id));
    for (const one of [shop, other]) await one.put(items);
    for (const one of [shop, other]) await one.untilSplit(2);
    await shop.send('deploy', {});
    assert.ok((await shop.stored()).every(({ hasPlaintext }) => !hasPlaintext));
    const sdk = ({ url }, secretAccessKey) => {
      const credentials = { accessKeyId: 'admin', secretAccessKey };
      const client = new DynamoDB({ endpoint: `${url}/http`, region: 'local-1', credentials });
      t.after(() => client.destroy());
      return client;
    };
    const [admin, otherAdmin, stranger] = [sdk(shop, 'shop'), sdk(other, 'other'), sdk(shop, 'other')];
    for (const id of range(0, 6)) {
      const Item = { id: { N: `${id}` }, version: { N: '2' } };
      for (const client of [admin, otherAdmin]) await client.putItem({ TableName, Item });
      await assert.rejects(stranger.putItem({ TableName, Item }), { name: 'InvalidSignatureException' });
    }
    const changes = async () => (await shop.events('change')).filter(({ version }) => version === 2);
    await until(async () => new Set((await changes()).map(({ tenant, id }) => `${tenant} ${id}`)).size, 12);
    assert.deepEqual(new Set((await changes()).map(({ tenant }) => tenant)), new Set(['shop', 'other']));
    assert.ok(new Set((await changes()).map(({ object }) => object)).size > 2);
  });

  test('destroy() in a child erases every shard', async () => {
    const shop = await shopOf({ ...SPREAD, hasHandler: true });
    await shop.put(itemsOf());
    await shop.untilSplit();
    assert.deepEqual(await shop.items(), itemsOf());
    await shop.send('call', 'destroy', (await shop.send('ids')).at(-1));
    for (const { keys, alarm } of await shop.stored()) assert.deepEqual([keys, alarm], [0, null]);
    // The client's map is stale.
    for (const id of range(0, 8)) assert.equal((await shop.doc('get', { Key: { id } })).Item, undefined);
    assert.equal((await shop.stored()).filter(({ keys }) => keys > 0).length, 1);
  });
});
