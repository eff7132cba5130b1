// A sync server follows the tables of a Snowglobe database by itself. acceptance-restore.test.mjs has restores from the archive.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Snowglobe } from 'snowglobe';
import { connect } from 'snowglobe/connect';
import { defineTable } from 'snowglobe/schema';
import { createSyncServer, syncTable } from 'snowglobe/sync/server';
import { readJson } from '../../released/values.mjs';
import { CrashingStorage } from '../../support/storage.mjs';
import { drainSync, openClient, partition, startSite, TASKS, TableName, task } from './support.mjs';

const DAY_MS = 86_400_000;
/** It declares no stream. */
const PLAIN = defineTable(TableName, { key: ['list', 'id'] });
const open = (options) => Snowglobe.open({ storage: 'memory', template: [PLAIN, syncTable], ...options });
const siteOn = async (t, db) => startSite(t, { db: await db, template: [PLAIN] });

async function syncWith(client, site) {
  await site.drained();
  Object.assign(client.network, { site, log: [] });
  await client.sync.now();
  return [
    await client.ids(),
    client.network.log.some(({ response }) => response.includes('"isReset":true')) ? 'reloaded' : 'continued',
  ];
}

/** The replica has loaded the items `a` and `b`. */
async function loaded(t, db = open()) {
  const site = await siteOn(t, db);
  for (const id of ['a', 'b']) await site.put(id);
  const client = await openClient(t, site);
  await syncWith(client, site);
  return { site, client };
}

const remove = ({ doc }, id) => doc.delete({ TableName, Key: task(id) });

test('a direct write arrives without any wiring, and loaded items are not sent again', async (t) => {
  const { site, client } = await loaded(t);
  await remove(site, 'a');
  assert.deepEqual(await syncWith(client, site), [['b'], 'continued']);
  assert.deepEqual(JSON.parse(client.network.log[0].response).pull.pages[0].items, []);
  const { Table } = await site.db.describeTable({ TableName });
  assert.deepEqual(Table.StreamSpecification, { StreamEnabled: true, StreamViewType: 'KEYS_ONLY' });
});

test('a stream with images, and a subscription that is wired by hand, keep working', async (t) => {
  const StreamSpecification = { StreamEnabled: true, StreamViewType: 'NEW_IMAGE' };
  const { site, client } = await loaded(t, open({ template: [{ ...PLAIN, StreamSpecification }, syncTable] }));
  const own = site.db.streams.subscribe(TableName, site.server.onStream, { name: 'sync', onGap: site.server.onGap });
  await remove(site, 'a');
  await own.drained();
  assert.deepEqual(await syncWith(client, site), [['b'], 'continued']);
  assert.deepEqual((await site.db.describeTable({ TableName })).Table.StreamSpecification, StreamSpecification);
});

test('further servers share the subscription, and the one that serves pulls reports the changes', async (t) => {
  const { site, client } = await loaded(t);
  const changes = [];
  site.server.onChange((partitions) => changes.push(...partitions));
  for (let count = 0; count < 3; count++) createSyncServer({ db: site.db, template: [PLAIN], authorize: () => false });
  await remove(site, 'a');
  assert.deepEqual([await syncWith(client, site), changes], [[['b'], 'continued'], [partition()]]);
  assert.deepEqual(await site.db.streams.listSubscriptions(TableName), ['snowglobe:sync']);
});

for (const [pause, pauseMs, outcome] of [
  ['a restart', 0, 'continued'],
  ['two days', 2 * DAY_MS, 'reloaded'],
]) {
  test(`a write without a server arrives after ${pause}`, async (t) => {
    t.mock.method(console, 'warn', () => {});
    let now = Date.now();
    const options = { storage: new CrashingStorage(), clock: () => now };
    const { site, client } = await loaded(t, open(options));
    await site.close();
    const script = await open(options);
    await remove({ doc: script.documentClient() }, 'a');
    await script.close();
    now += pauseMs;
    assert.deepEqual(await syncWith(client, await siteOn(t, open(options))), [['b'], outcome]);
  });

  test(`a write that a snapshot has, but its log lacks, arrives after ${pause}`, async (t) => {
    let now = Date.now();
    const { site, client } = await loaded(t, open({ clock: () => now }));
    site.db.streams.close();
    await remove(site, 'a');
    const snapshot = await site.db.snapshot();
    now += pauseMs;
    const restored = await siteOn(t, Snowglobe.restore(snapshot, { storage: 'memory', clock: () => now }));
    assert.deepEqual(await syncWith(client, restored), [['b'], 'reloaded']);
  });
}

const disableStream = ({ db }) => db.updateTable({ TableName, StreamSpecification: { StreamEnabled: false } });

for (const [what, change] of Object.entries({
  'is created again': async (site) => {
    await site.db.deleteTable({ TableName });
    await site.db.createTable(PLAIN);
    await site.put('b');
  },
  'loses its stream': (site) => disableStream(site).then(() => remove(site, 'a')),
  'gets another stream': async (site) => {
    await disableStream(site);
    await remove(site, 'a');
    await site.db.updateTable({ TableName, StreamSpecification: TASKS.StreamSpecification });
  },
})) {
  test(`replicas reload a table that ${what}, once`, async (t) => {
    const { site, client } = await loaded(t);
    await change(site);
    assert.deepEqual(await syncWith(client, site), [['b'], 'reloaded']);
    await site.put('c');
    assert.deepEqual(await syncWith(client, site), [['b', 'c'], 'continued']);
  });
}

test('a missing table fails only its partitions, until it is created', async (t) => {
  t.mock.method(console, 'error', () => {});
  const later = { ...PLAIN, TableName: 'Later' };
  const site = await startSite(t, { db: await open(), template: [PLAIN, later] });
  await site.put('a');
  const client = await openClient(t, site, { partitions: [partition(), { ...partition(), TableName: 'Later' }] });
  await assert.rejects(client.sync.now(), { name: 'ResourceNotFoundException' });
  assert.deepEqual(await client.ids(), ['a']);
  await site.db.createTable(later);
  await client.sync.now();
  await site.put('b', {}, { TableName: 'Later' });
  await syncWith(client, site);
  assert.deepEqual((await client.doc.scan({ TableName: 'Later' })).Items, [task('b')]);
});

test('a lazy handle stays closed until the first pull', async (t) => {
  const storage = new CrashingStorage();
  const site = await siteOn(t, Snowglobe.lazy({ storage, template: [PLAIN, syncTable] }));
  const client = await openClient(t, site);
  assert.deepEqual(await storage.list(''), []);
  await syncWith(client, site);
  await site.put('a');
  assert.deepEqual(await syncWith(client, site), [['a'], 'continued']);
});

test('a connection cannot follow a table, and warns if nothing else does', async (t) => {
  const warn = t.mock.method(console, 'warn', () => {});
  const [db, { port1, port2 }] = [await open(), new MessageChannel()];
  db.serve(port1);
  t.after(() => db.close().finally(() => port1.close()));
  const site = await siteOn(t, connect(port2));
  const client = await openClient(t, site);
  await syncWith(client, site);
  assert.match(warn.mock.calls[0].arguments[1], /Replicas miss direct writes to Tasks/);

  createSyncServer({ db, template: [PLAIN], authorize: () => false });
  await drainSync(db);
  await syncWith(client, site);
  await site.put('a');
  await drainSync(db);
  assert.deepEqual([await syncWith(client, site), warn.mock.callCount()], [[['a'], 'continued'], 1]);
});

test('the stream record of tests/released/sync-stream.json keeps the cursors valid', async (t) => {
  const { createdAt, items, pull } = readJson('sync-stream');
  const db = await open({ clock: () => createdAt, template: [TASKS, syncTable] });
  const site = await siteOn(t, db);
  await site.drained();
  for (const Item of items) await db.putItem({ TableName: syncTable.TableName, Item });
  const response = await site.server.handle(pull, { id: 'ada' });
  assert.deepEqual(JSON.parse(response).pull.pages, [null]);
});
