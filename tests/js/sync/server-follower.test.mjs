// A sync server follows the tables of a Snowglobe database by itself. acceptance-restore.test.mjs has restores from the archive.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Snowglobe } from 'snowglobe';
import { connect } from 'snowglobe/connect';
import { defineTable } from 'snowglobe/schema';
import { createSyncServer, syncTable } from 'snowglobe/sync/server';
import { readJson } from '../../released/values.mjs';
import { MemoryBucket } from '../../support/memory-bucket.mjs';
import { CrashingStorage } from '../../support/storage.mjs';
import { sharedDirectory } from '../followers/support.mjs';
import { Store } from '../shared/store.mjs';
import { load } from '../support/compiled.mjs';
import { drainSync, offline, openClient, partition, startSite, TASKS, TableName, task } from './support.mjs';

const { SingleFlight } = await load('integrations/sync/server/single-flight.js');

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
    // A stream's label is a time, and a Worker's clock stands still.
    const now = Date.now();
    const { site, client } = await loaded(t, open({ clock: () => now }));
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

test('a database from Snowglobe.connect(), which has no locks, follows its tables', async (t) => {
  const [db, { port1, port2 }] = [await open(), new MessageChannel()];
  db.serve(port1);
  const { site, client } = await loaded(t, Snowglobe.connect(port2));
  t.after(() => db.close().finally(() => port1.close()));
  await remove(site, 'a');
  assert.deepEqual(await syncWith(client, site), [['b'], 'continued']);
});

test('the servers of followers continue through a failover', async (t) => {
  const directory = sharedDirectory(t);
  const start = () => siteOn(t, directory.open({ template: [PLAIN, syncTable] }));
  const { site: owner, client } = await loaded(t, directory.open({ template: [PLAIN, syncTable] }));
  const followers = [await start(), await start()];
  await remove(followers[0], 'a');
  assert.deepEqual(await syncWith(client, followers[1]), [['b'], 'continued']);
  // The owner leaves a backlog.
  owner.db.streams.close();
  await Promise.all([owner.put('c').then(() => owner.db.close()), followers[0].put('d')]);
  for (const site of followers) assert.deepEqual(await syncWith(client, site), [['b', 'c', 'd'], 'continued']);
  await Promise.all(followers.map((site) => site.close()));
});

test('an archive that is unreachable delays nothing', async (t) => {
  for (const level of ['error', 'warn']) t.mock.method(console, level, () => {});
  const bucket = new MemoryBucket();
  const options = { name: 'tasks', storage: { directory: sharedDirectory(t).directory }, archive: { storage: bucket } };
  const { site, client } = await loaded(t, open(options));
  await site.close();
  const outages = ['get', 'list', 'put', 'create'].map((name) => t.mock.method(bucket, name, offline));
  const restarted = await siteOn(t, open(options));
  await remove(restarted, 'a');
  assert.deepEqual(await syncWith(client, restarted), [['b'], 'continued']);
  for (const { mock } of outages) mock.restore();
  await restarted.close();
});

test('a server that starts in an outage of a shared store follows its tables afterwards', async (t) => {
  for (const level of ['error', 'warn']) t.mock.method(console, level, () => {});
  const store = new Store();
  const { site, client } = await loaded(t, open({ storage: store.adapter() }));
  await site.close();
  const storage = store.adapter();
  const db = await open({ storage });
  await remove({ doc: db.documentClient() }, 'a');
  storage.before = offline;
  const restarted = await siteOn(t, db);
  await assert.rejects(syncWith(client, restarted), { name: 'ServiceUnavailable' });
  storage.before = undefined;
  await syncWith(client, restarted);
  assert.deepEqual(await syncWith(client, restarted), [['b'], 'continued']);
});

test('after a restore, only the first instance of a shared store makes replicas reload', async (t) => {
  const { site, client } = await loaded(t);
  const store = new Store();
  const first = await siteOn(t, Snowglobe.restore(await site.db.snapshot(), { storage: store.adapter() }));
  assert.deepEqual(await syncWith(client, first), [['a', 'b'], 'reloaded']);
  // The host ends an instance without closing its database.
  const second = await siteOn(t, open({ storage: new Store(new Map(store.values)).adapter() }));
  assert.deepEqual(await syncWith(client, second), [['a', 'b'], 'continued']);
});

test('one transaction makes a hundred partitions reload', async (t) => {
  const site = await siteOn(t, open());
  const lists = Array.from({ length: 150 }, (_, at) => `${at}`);
  const partitions = lists.map(partition);
  const clients = [0, 75].map((at) => openClient(t, site, { partitions: partitions.slice(at, at + 75), isLoaded: true }));
  const [first, second] = await Promise.all(clients);
  const { mock } = t.mock.method(site.db, 'transactWriteItems');
  await site.server.onGap({ TableName });
  assert.equal(mock.callCount(), 2);
  for (const client of [first, second]) await client.sync.now();
  const log = [first, second].flatMap(({ network }) => network.log.map(({ response }) => response));
  assert.equal(log.join().match(/"isReset":true/g).length, lists.length);
});

test('a pull takes over the setup of a request that was cancelled, and waits only once for a backlog', async (t) => {
  const never = t.mock.fn(() => new Promise(() => {}));
  const [setup, backlog] = [new SingleFlight(1), new SingleFlight(1)];
  let isDone = false;
  void setup.ensure(() => isDone, never);
  await setup.ensure(
    () => isDone,
    async () => (isDone = true),
  );
  assert.deepEqual([isDone, never.mock.callCount()], [true, 1]);

  while (backlog.current === undefined || backlog.current.expiry > performance.now()) await backlog.attempt(never);
  const { mock } = t.mock.method(backlog.current.done, 'finally');
  await backlog.attempt(never);
  assert.deepEqual([mock.callCount(), never.mock.callCount()], [0, 2]);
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
