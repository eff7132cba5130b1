// Replicas of a server with `restoreIfEmpty`, whose `epoch` never changes.

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { DirectoryStorage, Snowglobe } from 'snowglobe';
import { syncTable } from 'snowglobe/sync/server';
import { createInArchive, withOwnLease } from '../../support/disposable.mjs';
import { scanAll } from '../../support/ledger.mjs';
import { MemoryBucket } from '../../support/memory-bucket.mjs';
import { newDirectory } from '../archive/restore-support.mjs';
import { openClient, partition, startSite, TASKS, TableName } from './support.mjs';

async function start(t, bucket, storage = newDirectory(), more = {}) {
  const archive = { storage: withOwnLease(bucket), restoreIfEmpty: true, intervalMs: 3_600_000 };
  return startSite(t, {
    db: await Snowglobe.open({ storage, archive, template: [TASKS, syncTable], ...more }),
    hasStream: false,
  });
}

async function logStream({ db, server }) {
  const subscription = db.streams.subscribe(TableName, server.onStream, { name: 'sync' });
  await subscription.drained();
  subscription.close();
}

async function setUp(t, { isSubscribed = true } = {}) {
  t.mock.method(console, 'warn', () => {});
  const [bucket, directory] = [new MemoryBucket(), newDirectory()];
  await createInArchive(Snowglobe, { archive: { storage: bucket } });
  const site = await start(t, bucket, directory);
  const client = await openClient(t, site);
  await client.put('first');
  await client.sync.now();
  if (isSubscribed) await logStream(site);
  return { bucket, directory, site, client };
}

async function syncWith(client, site) {
  Object.assign(client.network, { site, log: [] });
  await client.sync.now();
  return {
    ids: await client.ids(),
    hasReloaded: client.network.log.some(({ response }) => response.includes('"isReset":true')),
  };
}

test('a cancelled rollout is no rival, although it has invalidated its cursors', async (t) => {
  const { bucket, site, client } = await setUp(t);
  await site.db.flushArchive();
  const cancelled = await start(t, bucket);
  await logStream(cancelled);
  await cancelled.close();
  await client.put('second');
  await client.sync.now();
  await logStream(site);
  await site.close();
  assert.deepEqual(await syncWith(client, await start(t, bucket)), { ids: ['first', 'second'], hasReloaded: false });
});

test('a server that follows its tables reloads nothing after clean restarts, unless a table was created again', async (t) => {
  t.mock.method(console, 'warn', () => {});
  const bucket = new MemoryBucket();
  await createInArchive(Snowglobe, { archive: { storage: bucket } });
  const restart = async (site) => {
    await site?.close();
    const archive = { storage: bucket, restoreIfEmpty: true, intervalMs: 3_600_000 };
    return startSite(t, { db: await Snowglobe.open({ storage: newDirectory(), archive, template: [TASKS, syncTable] }) });
  };
  let site = await restart();
  const client = await openClient(t, site);
  await client.sync.now();
  const ids = [];
  for (const id of ['a', 'b']) {
    await site.put(id);
    ids.push(id);
    site = await restart(site);
    assert.deepEqual(await syncWith(client, site), { ids, hasReloaded: false });
  }
  await site.db.deleteTable({ TableName });
  await site.db.createTable(TASKS);
  assert.deepEqual(await syncWith(client, await restart(site)), { ids: [], hasReloaded: true });
});

test('clean restarts reload nothing', async (t) => {
  let { bucket, site, client } = await setUp(t);
  for (let round = 0; round < 2; round += 1) {
    await site.close();
    site = await start(t, bucket);
    assert.deepEqual(await syncWith(client, site), { ids: ['first'], hasReloaded: false });
  }
});

for (const [ending, isSubscribed] of [
  ['flushArchive', true],
  ['close', true],
  ['close', false],
]) {
  test(`an unlogged direct write arrives after ${ending}(), ${isSubscribed ? 'with' : 'without'} a named subscription`, async (t) => {
    const { bucket, site, client } = await setUp(t, { isSubscribed });
    await site.put('unlogged');
    await site.db[ending]();
    await client.put('pending');
    const restored = await start(t, bucket.copy(), undefined, { cluster: { network: { latencyMs: [0, 1] } } });
    assert.deepEqual(await syncWith(client, restored), { ids: ['first', 'pending', 'unlogged'], hasReloaded: true });
  });
}

test('a restore gives each head a new token of its own', async (t) => {
  const { bucket, site, client } = await setUp(t);
  await client.sync.subscribe(partition('work'));
  await client.sync.now();
  // A page of the scan for the heads then ends between the two.
  const { pk } = (await scanAll(site.doc, syncTable.TableName)).find(({ sk }) => sk === -1);
  for (const sk of [1e6, 2e6, 3e6])
    await site.doc.put({ TableName: syncTable.TableName, Item: { pk, sk, text: 'x'.repeat(390_000) } });
  await site.db.flushArchive();
  const tokensOf = async ({ doc }) =>
    (await scanAll(doc, syncTable.TableName)).flatMap(({ sk, token }) => (sk === -1 ? token : []));
  const tokens = [...(await tokensOf(site)), ...(await tokensOf(await start(t, bucket.copy())))];
  assert.deepEqual([tokens.length, new Set(tokens).size], [4, 4]);
});

for (const bucketState of ['up', 'down']) {
  test(`a lost direct write leaves the replica, after a reopening while the bucket is ${bucketState}`, async (t) => {
    const { bucket, directory, site } = await setUp(t);
    await site.close();
    if (bucketState === 'down') bucket.create = () => Promise.reject(new Error('offline'));
    const reopened = await start(t, bucket, directory);
    const archived = bucket.copy();
    await reopened.put('lost');
    const client = await openClient(t, reopened);
    assert.deepEqual((await syncWith(client, reopened)).ids, ['first', 'lost']);
    assert.deepEqual((await syncWith(client, await start(t, archived))).ids, ['first']);
  });
}

test('the frozen states of tests/released/disposable.mjs continue', async (t) => {
  t.mock.method(console, 'warn', () => {});
  const fixture = JSON.parse(readFileSync(new URL('../../released/disposable.json', import.meta.url)));
  const decoded = (values) => Object.entries(values).map(([key, value]) => [key, new Uint8Array(Buffer.from(value, 'base64'))]);
  for (const [state, values] of Object.entries({ empty: {}, ...fixture.directories })) {
    const [bucket, storage] = [
      new MemoryBucket(decoded(fixture.bucket)),
      await DirectoryStorage.open(newDirectory().directory),
    ];
    for (const [key, value] of decoded(values)) await storage.put(key, value);
    const isDown = ['closed', 'reopened'].includes(state);
    if (isDown) bucket.create = () => Promise.reject(new Error('offline'));
    const { doc } = await start(t, bucket, storage);
    const { Items } = await doc.scan({ TableName: syncTable.TableName });
    assert.equal(Items[0].token === 'first', !isDown, state);
  }
});
