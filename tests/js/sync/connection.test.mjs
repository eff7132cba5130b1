// A replica beside its other users in one process: a connection through a port, and an opening that is rejected.
import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { connect, NumberValue } from 'snowglobe/connect';
import { Snowglobe } from 'snowglobe/core';
import { QuotaStorage } from '../support/quota-storage.mjs';
import { openClient, startSite, TableName, tableOf } from './support.mjs';

function connectTo(t, served) {
  const { port1, port2 } = new MessageChannel();
  served.serve(port1);
  const db = connect(port2);
  t.after(() => db.close().finally(() => port1.close()));
  return db;
}

for (const [type, list] of [
  ['B', Uint8Array.of(0, 255)],
  ['N', 2n ** 70n],
  ['N', new NumberValue('0.12345678901234567890123')],
]) {
  test(`a connection has db.sync and its events, with a ${list.constructor.name} key`, async (t) => {
    const site = await startSite(t, { template: [tableOf(TableName, { list: type })], validate: () => 'No' });
    const replica = await openClient(t, site, { partitions: [] });
    const db = connectTo(t, replica.db);
    assert.deepEqual(Object.keys(db.sync), Object.keys(replica.sync));
    const [expected, events] = [[], []];
    replica.db.on('sync', (status) => expected.push(structuredClone(status)));
    db.on('sync', (status) => events.push(status));
    db.on('sync', assert.fail)();
    await db.sync.subscribe({ TableName, Key: { list } });
    db.on('sync', assert.fail)();
    await db.documentClient().put({ TableName, Item: { list, tags: new Set(['a']) } });
    const [write] = await db.sync.pending();
    assert.deepEqual(write.TransactItems[0].Put.Item.tags, new Set(['a']));
    await db.sync.now();
    assert.deepEqual(await db.sync.rejected(), [{ ...write, error: { name: 'ValidationException', message: 'No' } }]);
    await db.sync.dismiss(write.id);
    await db.sync.unsubscribe((await db.sync.status()).subscriptions[0]);
    await assert.rejects(db.sync.subscribe('Tasks'), TypeError);
    const { pulledAt } = await replica.sync.status();
    assert.deepEqual(await db.sync.status(), { pending: 0, rejected: 0, error: undefined, subscriptions: [], pulledAt });
    assert.deepEqual([events.length, events], [5, expected]);
    await db.close();
    await assert.rejects(db.sync.now(), { name: 'DatabaseClosedError' });
  });
}

test('signOut() of a connection resolves after the deletion, and the other connections get versionchange', async (t) => {
  const [site, storage] = [await startSite(t), new QuotaStorage()];
  const replica = await openClient(t, site, { storage, version: 3 });
  const [db, other] = [connectTo(t, replica.db), connectTo(t, replica.db)];
  db.on('versionchange', assert.fail);
  const event = new Promise((resolve) => other.on('versionchange', resolve));
  await Promise.all([other.ready(), replica.put('a')]);
  await db.sync.signOut();
  assert.deepEqual([await site.ids(), await storage.list('')], [['a'], []]);
  await assert.rejects(db.sync.status(), { name: 'DatabaseClosedError' });
  assert.deepEqual(await event, { oldVersion: 3, newVersion: null });
});

test('db.sync of a connection to another database is rejected', async (t) => {
  const db = connectTo(t, (await startSite(t)).db);
  db.on('sync', assert.fail);
  assert.throws(() => db.on('sync'), /handler/);
  await assert.rejects(db.sync.status(), { name: 'TypeError', message: 'The database is not a replica' });
  assert.throws(() => Snowglobe.lazy({ storage: 'memory' }).on('sync', assert.fail), /Unknown event/);
});

test('only an upgrade by its user closes a replica', async (t) => {
  const [site, directory] = [await startSite(t), mkdtempSync(join(tmpdir(), 'snowglobe-replica-'))];
  t.after(() => rmSync(directory, { recursive: true }));
  for (const storage of [new QuotaStorage(), { directory }]) {
    const first = await openClient(t, site, { storage, version: 1 });
    await assert.rejects(
      openClient(t, site, { storage, version: 2, user: 'bob' }),
      storage.directory ? /already open/ : /another user/,
    );
    await assert.rejects(Snowglobe.open({ storage, version: 2 }), storage.directory ? /already open/ : /openReplica/);
    await first.put('a');
    const second = await openClient(t, site, { storage, version: 2 });
    await assert.rejects(first.put('b'), { name: 'DatabaseClosedError' });
    assert.equal((await second.sync.pending()).length, 1);
    await second.db.close();
  }
});

test('errors list the options of a replica, and do not print its template', async (t) => {
  const site = await startSite(t);
  await assert.rejects(openClient(t, site, { pollMS: 1 }), /Unknown option 'pollMS'.*storage.*pollMs/);
  await assert.rejects(openClient(t, site, { template: site.template[0] }), /template must be[^{]*$/);
});
