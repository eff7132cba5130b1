// Replicas and sync servers of different releases. Counters show a write that is lost or repeated.

import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { Store } from '../js/shared/store.mjs';
import {
  drainSync,
  loseResponse,
  offline,
  openClient,
  partition,
  startSite,
  TASKS,
  task,
  tasksOf,
  unfollowed,
  verdicts,
} from '../js/sync/support.mjs';
import { CrashingStorage } from '../support/storage.mjs';
import { importSync, importSyncServer, ORDERS, open, range } from './releases.mjs';

/** With `db`, it replaces the server of another site. */
async function siteOf(t, release, { db, ...options } = {}) {
  const { createSyncServer, syncTable } = await importSyncServer(release);
  db ??= await open(t, release, { storage: 'memory', template: [TASKS, syncTable] });
  const site = await startSite(t, { db, hasStream: false });
  return { ...site, server: createSyncServer({ db: unfollowed(db), template: [TASKS], authorize: () => 'write', ...options }) };
}

const clientOf = async (t, release, site, options) =>
  openClient(t, site, { open: (await importSync(release)).openReplica, ...options });

const LOADED = { isLoaded: true };

const putOnServer = ({ server }, Item) => server.transactWrite({ TransactItems: [{ Put: { TableName: 'Tasks', Item } }] });

/** Three messages' worth. */
const LARGE_COUNT = 60;
async function fill(site) {
  for (const n of range(LARGE_COUNT)) await putOnServer(site, task(`${n}`, { text: 'x'.repeat(40_000) }));
}

/** An interceptor that delivers only the first request. */
function deliverOnce() {
  let count = 0;
  return (text, deliver) => (count++ === 0 ? deliver(text) : offline());
}

const blocking = (word) => (text, deliver) => (text.includes(word) ? '<h1>403 Forbidden</h1>' : deliver(text));
const validate = ({ changes }) => changes.every(({ newItem }) => newItem?.id !== 'invalid') || 'Invalid task';

async function assertConverged(site, client, items) {
  await client.sync.now();
  assert.deepEqual([await client.items(), await site.items(), await client.sync.pending()], [items, items, []]);
}

describe('offline sync', () => {
  for (const [first, second] of ORDERS) {
    test(`a client of ${first} writes, loads and loses access on a server of ${second}`, async (t) => {
      let access = 'write';
      const site = await siteOf(t, second, { validate, authorize: () => access });
      const client = await clientOf(t, first, site, LOADED);
      for (const id of ['a', 'invalid', 'invalid', 'a']) await client.add(id);
      client.network.intercept = loseResponse;
      await assert.rejects(client.sync.now(), /offline/);
      client.network.intercept = undefined;
      await assertConverged(site, client, [task('a', { n: 2 })]);
      assert.deepEqual(await verdicts(client), ['ValidationException', 'DependencyRejectedException']);

      await fill(site);
      await assertConverged(site, client, await site.items());
      const late = await clientOf(t, first, site);
      await assertConverged(site, late, await site.items());
      assert.ok(late.network.log.length > 2);

      access = false;
      await client.sync.now();
      assert.deepEqual([await client.ids(), (await client.sync.status()).subscriptions[0].state], [[], 'denied']);
    });

    for (const release of ['old', 'new']) {
      test(`a server of ${second} continues the receipts and logs of ${first}, for a client of ${release}`, async (t) => {
        const site = await siteOf(t, first, { validate });
        const client = await clientOf(t, release, site, LOADED);
        await client.add('a');
        await client.sync.now();
        for (const id of ['invalid', 'a', 'invalid', 'invalid']) await client.add(id);
        client.network.intercept = (text, deliver) => (text.includes('"push"') ? loseResponse(text, deliver) : offline());
        await assert.rejects(client.sync.now(), /offline/);
        await putOnServer(site, task('b'));
        Object.assign(client.network, { intercept: undefined, site: await siteOf(t, second, { db: site.db }) });
        await assertConverged(site, client, [task('a', { n: 2 }), task('b')]);
        assert.deepEqual(await verdicts(client), ['ValidationException', ...Array(2).fill('DependencyRejectedException')]);
      });

      test(`${second} continues the outbox of ${first}, with a server of ${release}`, async (t) => {
        const [site, storage] = [await siteOf(t, release, { validate }), new CrashingStorage()];
        const before = await clientOf(t, first, site, { storage, ...LOADED });
        // A write in each state: rejected, accepted but not pulled, sent without a response, and unsent.
        await before.add('invalid');
        await before.sync.now();
        for (const intercept of [deliverOnce(), loseResponse, offline]) {
          await before.add('a');
          before.network.intercept = intercept;
          await assert.rejects(before.sync.now(), /offline/);
        }
        const stored = ({ sync, items }) => Promise.all([sync.pending(), sync.rejected(), items()]);
        const expected = await stored(before);
        await before.db.close();
        const after = await clientOf(t, second, site, { storage, partitions: [] });
        assert.deepEqual(await stored(after), expected);
        await after.add('a');
        await assertConverged(site, after, [task('a', { n: 4 })]);
        assert.deepEqual(await verdicts(after), ['ValidationException']);
      });
    }
  }

  test('an interrupted load from an old server continues, also after a rollback of the client', async (t) => {
    const site = await siteOf(t, 'old');
    await fill(site);
    for (const releases of [['new'], ['old', 'new']]) {
      const storage = new CrashingStorage();
      let client = await clientOf(t, 'new', site, { storage });
      client.network.intercept = deliverOnce();
      await assert.rejects(client.sync.now(), /offline/);
      const [{ progress }] = (await client.sync.status()).subscriptions;
      for (const release of releases) {
        await client.db.close();
        client = await clientOf(t, release, site, { storage });
        if (release === releases[0]) assert.deepEqual(await client.ids(), []);
        await assertConverged(site, client, await site.items());
      }
      const received = client.network.log.flatMap(({ response }) => JSON.parse(response).pull.pages[0]?.items ?? []);
      assert.equal(received.length, releases.length === 1 ? LARGE_COUNT - progress.items : 0);
    }
  });

  test('on an old server, other partitions are pulled beside a stuck write, until it is withdrawn', async (t) => {
    const site = await siteOf(t, 'old');
    const client = await clientOf(t, 'new', site, { partitions: [partition(), partition('work')] });
    await client.sync.now();
    for (const id of ['a', 'blocked', 'blocked', 'a']) await client.add(id);
    await putOnServer(site, task('w', { list: 'work' }));
    client.network.intercept = blocking('blocked');
    await assert.rejects(client.sync.now(), { name: 'ServiceUnavailable' });
    const { stuckWrite, subscriptions } = await client.sync.status();
    // Without receipts, a pull of the written partition could show a write twice.
    assert.deepEqual(
      [await client.ids(), subscriptions.map(({ isStale }) => isStale)],
      [
        ['a', 'blocked', 'w'],
        [undefined, undefined],
      ],
    );
    await client.sync.withdraw(stuckWrite.id);
    await client.sync.now();
    assert.deepEqual(await verdicts(client), ['WithdrawnException', 'DependencyRejectedException']);
    assert.deepEqual(await site.ids(), ['a', 'w']);
    await assertConverged(site, client, await site.items());
    assert.equal((await client.items()).find(({ id }) => id === 'a').n, 2);
  });

  test('a withdrawn write that an old server has applied ends as applied', async (t) => {
    const site = await siteOf(t, 'old');
    const client = await clientOf(t, 'new', site, LOADED);
    await client.add('a');
    client.network.intercept = loseResponse;
    await assert.rejects(client.sync.now(), /offline/);
    await client.sync.withdraw((await client.sync.pending())[0].id);
    client.network.intercept = undefined;
    await assertConverged(site, client, [task('a', { n: 1 })]);
    assert.deepEqual(await verdicts(client), []);
  });

  test('an authorize that throws on an old server fails only its partition', async (t) => {
    t.mock.method(console, 'error', () => {});
    let broken = 'work';
    const site = await siteOf(t, 'old', { authorize: ({ Key }) => (Key.list === broken ? assert.fail('a defect') : 'write') });
    for (const list of ['home', 'work', 'shop']) await putOnServer(site, { list, id: list });
    const client = await clientOf(t, 'new', site, { partitions: ['home', 'work', 'shop'].map((list) => partition(list)) });
    await assert.rejects(client.sync.now(), { name: 'ServiceUnavailable' });
    const errors = (await client.sync.status()).subscriptions.map(({ error }) => error?.name);
    assert.deepEqual(
      [await client.ids(), errors],
      [
        ['home', 'shop'],
        [undefined, 'ServiceUnavailable', undefined],
      ],
    );
    broken = undefined;
    await assertConverged(site, client, await site.items());
  });

  test('an old client gets a failed round for an authorize that throws on a new server, and keeps its items', async (t) => {
    t.mock.method(console, 'error', () => {});
    let isBroken = false;
    const site = await siteOf(t, 'new', { authorize: () => (isBroken ? assert.fail('a defect') : 'write') });
    const client = await clientOf(t, 'old', site);
    await client.put('a');
    await client.sync.now();
    isBroken = true;
    await assert.rejects(client.sync.now(), { name: 'ServiceUnavailable' });
    assert.deepEqual(await client.ids(), ['a']);
  });

  for (const [clientRelease, writerRelease, serverRelease] of range(8).map((n) =>
    [1, 2, 4].map((bit) => (n & bit ? 'new' : 'old')),
  )) {
    test(`a client of ${clientRelease} gets a transaction that ${writerRelease} has logged from a server of ${serverRelease}, after a fault`, async (t) => {
      t.mock.method(console, 'error', () => {});
      let broken;
      const writer = await siteOf(t, writerRelease);
      const authorize = ({ Key }) => (Key.list === broken ? assert.fail('a defect') : 'write');
      const site = await siteOf(t, serverRelease, { db: writer.db, authorize });
      const [lists, storage] = [['home', 'work'], new CrashingStorage()];
      const client = await clientOf(t, clientRelease, site, { storage, partitions: lists.map((list) => partition(list)) });
      await client.sync.now();
      await writer.server.transactWrite({
        TransactItems: lists.map((list) => ({ Put: { TableName: 'Tasks', Item: { list, id: list } } })),
      });
      broken = 'work';
      await assert.rejects(client.sync.now(), { name: 'ServiceUnavailable' });
      assert.deepEqual(await client.ids(), []);
      await client.db.close();
      broken = undefined;
      const other = await clientOf(t, clientRelease === 'new' ? 'old' : 'new', site, { storage, partitions: [] });
      await assertConverged(site, other, await site.items());
    });
  }

  test("an old client adopts the result of a new server's transform", async (t) => {
    const transform = ({ version, actions: [{ Put }] }) => {
      const { rating, ...item } = Put.Item;
      return [{ Put: { ...Put, Item: { ...item, score: rating } } }, { Put: { ...Put, Item: task('audit', { version }) } }];
    };
    const site = await siteOf(t, 'new', { transform });
    const client = await clientOf(t, 'old', site, { version: 1 });
    await putOnServer(site, task('taken'));
    for (const id of ['a', 'taken']) await client.put(id, { rating: 5 }, { ConditionExpression: 'attribute_not_exists(id)' });
    await assertConverged(site, client, [task('a', { score: 5 }), task('audit', { version: 1 }), task('taken')]);
    assert.deepEqual(await verdicts(client), ['ConditionalCheckFailedException']);
  });
});

describe('direct writes', () => {
  /** As each release's manual sets it up. With `keepsWiring`, the new release has the old one's subscription too. */
  async function deploy(t, release, storage, keepsWiring) {
    const { createSyncServer, syncTable } = await importSyncServer(release);
    const db = await open(t, release, { storage, template: [TASKS, syncTable] });
    const server = createSyncServer({ db, template: [TASKS], authorize: () => 'write' });
    const options = { name: 'sync', onGap: server.onGap };
    const own = release === 'old' || keepsWiring ? db.streams.subscribe('Tasks', server.onStream, options) : undefined;
    return { ...tasksOf(db), server, template: [TASKS], drained: () => Promise.all([own?.drained(), drainSync(db)]) };
  }

  async function reloadsOf(client, site) {
    await site.drained();
    Object.assign(client.network, { site, log: [] });
    await client.sync.now();
    await assertConverged(site, client, await site.items());
    return client.network.log.filter(({ response }) => response.includes('"isReset":true')).length;
  }

  for (const release of ['old', 'new']) {
    test(`a client of ${release} reloads once, through an upgrade, a rollback and the return`, async (t) => {
      const storage = new CrashingStorage();
      let site = await deploy(t, 'old', storage);
      const client = await clientOf(t, release, site, LOADED);
      const reloads = [];
      for (const [at, next] of ['new', 'old', 'new', 'new'].entries()) {
        // No subscription has handled it.
        site.db.streams.close();
        await site.put(`before ${at}`);
        await site.db.close();
        site = await deploy(t, next, storage, at === 0);
        await site.put(`after ${at}`);
        await client.add('counter');
        reloads.push(await reloadsOf(client, site));
      }
      assert.deepEqual([reloads, (await client.ids()).length], [[1, 0, 0, 0], 9]);
    });

    test(`a client of ${release} alternates between an old and a new server of one shared store`, async (t) => {
      const store = new Store();
      const sites = [await deploy(t, 'old', store.adapter())];
      const client = await clientOf(t, release, sites[0], LOADED);
      sites.push(await deploy(t, 'new', store.adapter()));
      const reloads = [];
      for (const at of range(4)) {
        await sites[at % 2].put(`${at}`);
        await sites[at % 2].drained();
        await client.add('counter');
        reloads.push(await reloadsOf(client, sites[(at + 1) % 2]));
      }
      assert.deepEqual([reloads, (await client.ids()).length], [[1, 0, 0, 0], 5]);
    });
  }
});

describe('ordered loads', () => {
  /** The first response has 100, and the rest takes more than one message. */
  const IDS = range(250).map((n) => String(n).padStart(3, '0'));
  const stateOf = async ({ sync }) => (await sync.status()).subscriptions[0].state;
  const receivedBy = ({ network }) =>
    network.log.flatMap(({ response }) => JSON.parse(response).pull?.pages[0]?.items ?? []).map(({ id }) => id.S);

  async function filledSite(t, release) {
    const site = await siteOf(t, release);
    for (const id of IDS) await site.put(id, { n: 1, text: 'x'.repeat(8_000) });
    return site;
  }

  async function loadOnce(client) {
    client.network.intercept = deliverOnce();
    await assert.rejects(client.sync.now(), /offline/);
    client.network.intercept = undefined;
  }

  /** Completes the load, and returns the distinct item counts that were visible at its requests and at its end. */
  async function countsUntilLoaded(site, client) {
    const counts = new Set();
    client.network.intercept = async (text, deliver) => {
      counts.add((await client.ids()).length);
      assert.equal(await stateOf(client), 'loading');
      return deliver(text);
    };
    await client.sync.now();
    client.network.intercept = undefined;
    assert.deepEqual([await client.items(), await stateOf(client)], [await site.items(), 'loaded']);
    return [...counts.add((await client.ids()).length)];
  }

  for (const loadOrder of ['ascending', 'descending']) {
    const partitions = [{ ...partition(), loadOrder }];
    const inOrder = loadOrder === 'ascending' ? IDS : IDS.toReversed();
    const firstPart = inOrder.slice(0, 100).sort();
    const [visible, absent] = [inOrder.slice(0, 3), inOrder.slice(-3)];
    const deleteOnServer = ({ server }, ids) =>
      server.transactWrite({ TransactItems: ids.map((id) => ({ Delete: { TableName: 'Tasks', Key: task(id) } })) });

    for (const [first, second] of ORDERS) {
      test(`${loadOrder}: a client and a server of ${second} continue the load of ${first}`, async (t) => {
        const [before, storage] = [await filledSite(t, first), new CrashingStorage()];
        let client = await clientOf(t, first, before, { storage, partitions });
        await loadOnce(client);
        await client.db.close();
        const site = await siteOf(t, second, { db: before.db });
        await deleteOnServer(site, [visible[0], absent[0]]);
        client = await clientOf(t, second, site, { storage, partitions });
        assert.deepEqual(await client.ids(), firstPart);
        await countsUntilLoaded(site, client);
        assert.equal(receivedBy(client).length, 149);
      });
    }

    test(`${loadOrder}: a load with writes continues while old and new servers alternate`, async (t) => {
      const site = await filledSite(t, 'new');
      const sites = [site, await siteOf(t, 'old', { db: site.db })];
      const client = await clientOf(t, 'new', site, { partitions });
      await loadOnce(client);
      await client.add(visible[0]);
      await client.put(absent[0], { n: 2 });
      let count = 0;
      client.network.intercept = (text, deliver) => {
        count += 1;
        client.network.site = sites[count % 2];
        return deliver(text);
      };
      await client.sync.now();
      assert.deepEqual([await client.items(), await client.sync.pending()], [await site.items(), []]);
      assert.deepEqual(
        (await site.items()).map(({ id, n }) => [id, n]),
        IDS.map((id) => [id, [visible[0], absent[0]].includes(id) ? 2 : 1]),
      );
    });

    for (const release of ['old', 'new']) {
      test(`${loadOrder}: a new client completes a load with an old one's updates of absent items, on a server of ${release}`, async (t) => {
        const [first, storage] = [await filledSite(t, 'new'), new CrashingStorage()];
        let client = await clientOf(t, 'old', first, { storage, partitions });
        // A write in each state: accepted before the load began, sent without a response, and unsent.
        for (const id of [visible[0], absent[0]]) await client.add(id);
        client.network.intercept = (text, deliver) => (receivedBy(client).length === 0 ? deliver(text) : offline());
        await assert.rejects(client.sync.now(), /offline/);
        for (const [at, intercept] of [
          [1, loseResponse],
          [2, offline],
        ]) {
          for (const id of [visible[at], absent[at]]) await client.add(id);
          client.network.intercept = intercept;
          await assert.rejects(client.sync.now(), /offline/);
        }
        assert.deepEqual([await client.ids(), await stateOf(client)], [[...firstPart, ...absent].sort(), 'loading']);
        const stored = ({ sync, items }) => Promise.all([sync.pending(), items()]);
        const expected = await stored(client);
        assert.equal(expected[0].length, 5);
        await client.db.close();

        const site = await siteOf(t, release, { db: first.db });
        client = await clientOf(t, 'new', site, { storage });
        assert.deepEqual(await stored(client), expected);
        // Their fragments are no items.
        for (const id of absent)
          await assert.rejects(client.doc.get({ TableName: 'Tasks', Key: task(id) }), { name: 'NotLoadedException' });
        await client.sync.now();
        await assertConverged(site, client, await site.items());
        await client.add(absent[0]);
        const items = await client.items();
        await client.db.close();

        client = await clientOf(t, 'old', site, { storage, partitions });
        assert.deepEqual(await client.items(), items);
        await assertConverged(site, client, items);
        const counterOf = (id) => (id === absent[0] ? 3 : [...visible, ...absent].includes(id) ? 2 : 1);
        assert.deepEqual(
          items.map(({ id, n }) => [id, n]),
          IDS.map((id) => [id, counterOf(id)]),
        );
        assert.deepEqual([await stateOf(client), receivedBy(client), await verdicts(client)], ['loaded', [absent[0]], []]);
      });
    }
  }
});
