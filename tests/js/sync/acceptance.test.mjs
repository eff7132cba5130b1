// Failures that users of other sync engines have reported.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MemoryStorage, Snowglobe } from 'snowglobe';
import { syncTable } from 'snowglobe/sync/server';
import { ALL, attribute, key } from '../../support/definitions.mjs';
import { AppendingStorage, until } from '../../support/storage.mjs';
import { loseResponse, openClient, partition, startSite, TASKS, TableName, tableOf, task, verdicts } from './support.mjs';

const DAY_MS = 86_400_000;
const IF_NEW = { ConditionExpression: 'attribute_not_exists(id)' };

async function startVirtualSite(t) {
  return startSite(t, { db: await Snowglobe.open({ storage: 'memory', clock: 'virtual', template: [TASKS, syncTable] }) });
}

test('writes wait while the login is expired', async (t) => {
  const site = await startSite(t);
  const client = await openClient(t, site, { isLoaded: true });
  await client.add('a');
  client.network.user = undefined;
  await assert.rejects(client.sync.now(), { name: 'UnauthorizedException' });
  await client.add('a');
  const { pending, rejected, error } = await client.sync.status();
  assert.deepEqual([pending, rejected, error.name], [2, 0, 'UnauthorizedException']);
  assert.deepEqual([await client.items(), await site.items()], [[task('a', { n: 2 })], []]);

  client.network.user = { id: 'ada' };
  await client.sync.now();
  assert.deepEqual(await site.items(), [task('a', { n: 2 })]);
  assert.equal((await client.sync.status()).error, undefined);
});

test('a failed create and the update after it are both reported', async (t) => {
  const site = await startSite(t);
  const client = await openClient(t, site);
  await site.put('a', { n: 10 });
  await client.put('a', { n: 0 }, IF_NEW);
  await client.add('a');
  await client.put('unrelated');
  await client.sync.now();
  assert.deepEqual(await verdicts(client), ['ConditionalCheckFailedException', 'DependencyRejectedException']);
  for (const side of [site, client]) assert.deepEqual(await side.items(), [task('a', { n: 10 }), task('unrelated')]);
});

test('consecutive updates all apply in order, also those made during a round', async (t) => {
  const site = await startSite(t);
  const client = await openClient(t, site);
  const steps = [];
  const append = () =>
    client.doc.update({
      TableName,
      Key: task('a'),
      UpdateExpression: 'SET steps = list_append(steps, :step)',
      ExpressionAttributeValues: { ':step': [steps.push(steps.length + 1)] },
    });
  await client.put('a', { steps: [] });
  await Promise.all(Array.from({ length: 20 }, append));
  client.network.intercept = async (text, deliver) => {
    if (steps.length < 25) await append();
    return deliver(text);
  };
  while ((await client.sync.status()).pending > 0) {
    await client.sync.now();
    assert.deepEqual(await client.items(), [task('a', { steps })]);
  }
  assert.equal(steps.length, 25);
  assert.deepEqual(await site.items(), [task('a', { steps })]);
});

test('direct and TTL deletions arrive', async (t) => {
  const site = await startVirtualSite(t);
  await site.db.updateTimeToLive({ TableName, TimeToLiveSpecification: { Enabled: true, AttributeName: 'expires' } });
  const client = await openClient(t, site);
  await client.put('deleted');
  await client.put('expired', { expires: Math.floor(Date.now() / 1000) + 3600 });
  await client.put('kept');
  await client.sync.now();
  await site.drained();
  await client.sync.now();
  assert.deepEqual(await client.ids(), ['deleted', 'expired', 'kept']);

  await site.doc.delete({ TableName, Key: task('deleted') });
  site.db.cluster.advance(2 * 3_600_000);
  await site.drained();
  await client.sync.now();
  assert.deepEqual(await client.ids(), ['kept']);
});

test('after 50 idle days, the pull is incremental and a resent write applies once', async (t) => {
  const site = await startVirtualSite(t);
  await site.put('unchanged');
  await site.drained();
  const client = await openClient(t, site, { clock: 'virtual' });
  await client.sync.now();
  await client.add('resent');
  client.network.intercept = loseResponse;
  await assert.rejects(client.sync.now(), /offline/);
  await site.put('changed');
  await site.drained();

  for (const { db } of [site, client]) db.cluster.advance(50 * DAY_MS);
  Object.assign(client.network, { intercept: undefined, log: [] });
  await client.sync.now();
  assert.deepEqual(await client.items(), [task('changed'), task('resent', { n: 1 }), task('unchanged')]);
  assert.doesNotMatch(JSON.stringify(client.network.log), /unchanged/);
});

test('the outbox survives a schema change, and each write keeps its version', async (t) => {
  const indexed = {
    ...TASKS,
    AttributeDefinitions: [...TASKS.AttributeDefinitions, attribute('title')],
    GlobalSecondaryIndexes: [{ IndexName: 'ByTitle', KeySchema: [key('title')], Projection: ALL }],
  };
  const versions = {};
  const site = await startSite(t, {
    template: [indexed, tableOf('Notes', { id: 'S' })],
    minVersion: 2,
    validate({ version, changes }) {
      for (const { newItem } of changes) versions[newItem.id] = version;
      return true;
    },
  });
  const storage = new MemoryStorage();
  const old = await openClient(t, site, { storage, version: 1, template: [TASKS] });
  await old.put('old', { title: 'Milk' });
  const pending = await old.sync.pending();
  await assert.rejects(old.sync.now(), { name: 'UpgradeRequiredException' });
  await old.db.close();

  const client = await openClient(t, site, { storage, version: 2, partitions: [] });
  assert.deepEqual(await client.sync.pending(), pending);
  await client.put('new');
  await client.sync.now();
  assert.deepEqual(versions, { old: 1, new: 2 });
  for (const { doc } of [site, client]) {
    assert.deepEqual((await doc.scan({ TableName, IndexName: 'ByTitle' })).Items, [task('old', { title: 'Milk' })]);
  }
});

test('another user can neither push nor open a replica, and sign-out deletes it', async (t) => {
  const site = await startSite(t);
  const storage = new MemoryStorage();
  const ada = await openClient(t, site, { storage });
  await ada.put('private');
  ada.network.user = { id: 'bob' };
  await assert.rejects(ada.sync.now(), { name: 'UnauthorizedException' });
  await ada.db.close();
  await assert.rejects(openClient(t, site, { storage, user: 'bob' }), { name: 'UnauthorizedException' });
  await assert.rejects(Snowglobe.open({ storage }), /replica/i);

  await Snowglobe.delete({ storage });
  const bob = await openClient(t, site, { storage, user: 'bob' });
  await bob.sync.now();
  assert.deepEqual([await bob.items(), await site.items()], [[], []]);
});

test('unsubscribing and revocation remove the items', async (t) => {
  const allowed = new Set(['home', 'left', 'revoked']);
  const site = await startSite(t, { authorize: ({ Key }) => allowed.has(Key.list) && 'write' });
  for (const list of allowed) await site.put(list, { list });
  const client = await openClient(t, site, { partitions: [...allowed].map(partition) });
  await client.sync.now();
  assert.deepEqual(await client.ids(), ['home', 'left', 'revoked']);

  await client.put('last', { list: 'left' });
  await client.put('late', { list: 'revoked' });
  await client.sync.unsubscribe(partition('left'));
  await assert.rejects(client.put('outside', { list: 'left' }), { name: 'NotSubscribedException' });
  allowed.delete('revoked');
  await client.sync.now();
  assert.deepEqual([await client.ids(), await site.ids()], [['home'], ['home', 'last', 'left', 'revoked']]);
  assert.deepEqual(await verdicts(client), ['AccessDeniedException']);
  assert.deepEqual((await client.sync.status()).subscriptions, [
    { ...partition('home'), state: 'loaded' },
    { ...partition('revoked'), state: 'denied' },
  ]);

  allowed.add('revoked');
  await client.sync.subscribe(partition('left'));
  await client.sync.now();
  assert.deepEqual(await client.ids(), await site.ids());
});

for (const tear of ['nothing', 'part', 'all']) {
  test(`a replica recovers from a crash at each storage write, which leaves ${tear} of it`, async (t) => {
    for (let step = 1; ; step += 1) {
      const site = await startSite(t);
      const storage = new AppendingStorage({ tear });
      const crashed = await openClient(t, site, { storage, isLoaded: true });
      await site.put('taken');
      crashed.db.on('storage', () => {});
      await crashed.put('taken', { n: 1 }, IF_NEW);
      storage.failAt = storage.changes + step;
      const acknowledged = [];
      try {
        for (const id of ['a', 'b']) {
          await crashed.add(id);
          acknowledged.push(id);
          await crashed.sync.now();
        }
        await crashed.db.compact();
      } catch (error) {
        if (!storage.dead) throw error;
      }
      if (!storage.dead) return assert.ok(step > 6);

      const client = await openClient(t, site, { storage: storage.recover(), partitions: [] });
      // The write in flight may have been stored.
      const written = [...new Set([...acknowledged, ...(await client.ids())])].filter((id) => id !== 'taken');
      await client.sync.now();
      const expected = [...written.map((id) => task(id, { n: 1 })), task('taken')];
      for (const side of [site, client]) assert.deepEqual(await side.items(), expected, `step ${step}`);
      assert.deepEqual([await client.sync.pending(), await verdicts(client)], [[], ['ConditionalCheckFailedException']]);
    }
  });
}

test('one retry settles a lost confirmation', async (t) => {
  const site = await startSite(t);
  const client = await openClient(t, site);
  await site.put('taken');
  await client.put('a', { n: 0 }, IF_NEW);
  await client.add('a');
  await client.put('taken', {}, IF_NEW);
  client.network.intercept = loseResponse;
  await assert.rejects(client.sync.now(), /offline/);
  // A second execution would reverse both conditions' outcomes.
  await site.doc.delete({ TableName, Key: task('taken') });
  assert.deepEqual(await site.ids(), ['a']);

  client.network.intercept = undefined;
  await client.sync.now();
  for (const side of [site, client]) assert.deepEqual(await side.items(), [task('a', { n: 1 })]);
  assert.deepEqual([await client.sync.pending(), await verdicts(client)], [[], ['ConditionalCheckFailedException']]);
});

for (const commits of [0, 2, 5]) {
  test(`a replica that has 2 commits reloads from a reset server that has ${commits}`, async (t) => {
    async function startWith(ids) {
      const site = await startSite(t, { hasStream: false });
      for (const id of ids) await site.server.transactWrite({ TransactItems: [{ Put: { TableName, Item: task(id) } }] });
      return site;
    }
    const client = await openClient(t, await startWith(['x', 'y']));
    await client.sync.now();
    assert.deepEqual(await client.ids(), ['x', 'y']);
    const ids = [...'abcde'].slice(0, commits);
    client.network.site = await startWith(ids);
    await client.sync.now();
    assert.deepEqual(await client.ids(), ids);
  });
}

test('a reload of several pages is one update of a live query', async (t) => {
  const site = await startSite(t, { logLength: 16 });
  async function writeAll(n) {
    for (let id = 0; id < 20; id += 1) {
      await site.put(`${id}`, { n, text: 'x'.repeat(70_000) });
      await site.drained();
    }
  }
  await writeAll(1);
  const client = await openClient(t, site);
  await client.sync.now();
  const sums = [];
  const stop = client.doc.live({ TableName }, ({ Items }) => sums.push(Items.reduce((sum, { n }) => sum + n, 0)));
  await until(() => sums.length > 0);

  await writeAll(2);
  client.network.log = [];
  client.network.intercept = (text, deliver) => new Promise(setImmediate).then(() => deliver(text));
  await client.sync.now();
  await until(() => sums.length > 1);
  stop();
  assert.deepEqual(sums, [20, 40]);
  assert.ok(client.network.log.length > 1);
  assert.equal(JSON.parse(client.network.log[0].response).pull.pages[0].isReset, true);
});

test('a rejection has its request and reason across restarts, until it is dismissed', async (t) => {
  const site = await startSite(t, { validate: ({ changes }) => 'title' in changes[0].newItem || 'Title required' });
  const storage = new MemoryStorage();
  let client = await openClient(t, site, { storage });
  async function restart() {
    await client.db.close();
    client = await openClient(t, site, { storage, partitions: [] });
  }
  await client.put('accepted', { title: 'Milk' });
  await client.put('rejected');
  const [, { id }] = await client.sync.pending();
  await client.sync.now();
  await restart();
  assert.deepEqual(await client.sync.rejected(), [
    {
      id,
      TransactItems: [{ Put: { TableName, Item: task('rejected') } }],
      error: { name: 'ValidationException', message: 'Title required' },
    },
  ]);
  assert.deepEqual([await client.ids(), await client.sync.pending()], [['accepted'], []]);

  await client.sync.dismiss(id);
  await restart();
  assert.deepEqual(await client.sync.rejected(), []);
});

test('5 MB pass in both directions, in messages of at most 1 MiB', async (t) => {
  const site = await startSite(t);
  const [writer, follower, newcomer] = [await openClient(t, site), await openClient(t, site), await openClient(t, site)];
  await follower.sync.now();
  // Three bytes per character.
  const items = Array.from({ length: 17 }, (_, n) => task(`${10 + n}`, { text: '雪'.repeat(100_000) }));
  for (const Item of items) await writer.doc.put({ TableName, Item });
  for (const client of [writer, follower, newcomer]) {
    await client.sync.now();
    assert.deepEqual(await client.items(), items);
    const sizes = client.network.log.flatMap(Object.values).map((text) => Buffer.byteLength(text));
    assert.ok(Math.max(...sizes) <= 1024 * 1024, `${sizes}`);
  }
});
