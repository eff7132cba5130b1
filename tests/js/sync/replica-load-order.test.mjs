// Loads with `loadOrder`: their items appear response by response, and end as those of any other load.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Snowglobe } from 'snowglobe';
import { createSyncServer, syncTable } from 'snowglobe/sync/server';
import { decodeValues, readJson } from '../../released/values.mjs';
import { incompressibleString } from '../../support/incompressible.mjs';
import { Store } from '../shared/store.mjs';
import { LAYOUTS } from '../support/layouts.mjs';
import { isFull, MB, QuotaStorage, range } from '../support/quota-storage.mjs';
import { offline, openClient, partition, startSite, TASKS, TableName, tableOf, task, unfollowed } from './support.mjs';

const FIRST = 100;
const idOf = (at) => `${10_000 + at}`;
const idsOf = (count, first = 0) => range(count).map((at) => idOf(first + at));
const ordered = (loadOrder = 'descending', list = 'home') => ({ ...partition(list), loadOrder });
const stateOf = async ({ sync }, at = 0) => (await sync.status()).subscriptions[at].state;
const pullsOf = ({ network }) => network.log.map(({ request }) => JSON.parse(request).pull).filter((pull) => pull?.length);
const putsOf = (ids, more) => ({ TransactItems: ids.map((id) => ({ Put: { TableName, Item: task(id, more) } })) });

async function fill({ doc }, count, more = () => ({})) {
  await Promise.all(idsOf(count).map((id) => doc.put({ TableName, Item: task(id, { n: 10, ...more() }) })));
}

async function siteWith(t, count, more, options) {
  const site = await startSite(t, { hasStream: false, ...options });
  await fill(site, count, more);
  return site;
}

/** Items of which about 100 fill a response. */
const large = () => ({ text: 'x'.repeat(10_000) });

/** Runs a round that loses the network after this many pulls. */
async function pull(client, count = 1) {
  let left = count;
  client.network.intercept = (text, deliver) => (JSON.parse(text).pull && left-- <= 0 ? offline() : deliver(text));
  await assert.rejects(client.sync.now(), /offline/);
  client.network.intercept = undefined;
}

async function assertLoaded(client, site) {
  await client.sync.now();
  const { pending, subscriptions } = await client.sync.status();
  assert.deepEqual([pending, ...new Set(subscriptions.map(({ state }) => state))], [0, 'loaded']);
  assert.deepEqual(await client.items(), await site.items());
}

for (const [loadOrder, first] of [
  ['ascending', 0],
  ['descending', 50],
]) {
  test(`the first response of a load that is ${loadOrder} shows its first 100 items`, async (t) => {
    const site = await siteWith(t, 150);
    const client = await openClient(t, site, { partitions: [ordered(loadOrder)] });
    await pull(client);
    const { subscriptions, pulledAt } = await client.sync.status();
    assert.deepEqual([subscriptions, pulledAt], [[{ ...partition(), state: 'loading' }], undefined]);
    assert.deepEqual(await client.ids(), idsOf(FIRST, first));
    await client.sync.subscribe(ordered(first ? 'ascending' : 'descending'));
    await assertLoaded(client, site);
    assert.equal(client.network.log.filter(({ response }) => response.includes('isReset')).length, 1);
  });
}

test('without the option, the messages have no new field, and the items appear in one step', async (t) => {
  const site = await siteWith(t, 150, large);
  const client = await openClient(t, site, { partitions: [{ ...partition(), loadOrder: undefined }] });
  await pull(client);
  assert.deepEqual(await client.ids(), []);
  await client.sync.subscribe(ordered());
  await assertLoaded(client, site);
  assert.doesNotMatch(JSON.stringify(client.network.log), /limit|isDescending|unfinished/);
});

test('the error of an outage ends with the next part', async (t) => {
  const client = await openClient(t, await siteWith(t, 350, large), { partitions: [ordered()] });
  await pull(client);
  const errors = [];
  client.network.intercept = async (text, deliver) => {
    errors.push((await client.sync.status()).error?.message);
    return deliver(text);
  };
  await client.sync.now();
  assert.deepEqual(errors.slice(0, 2), ['offline', undefined]);
});

test('another loadOrder is a TypeError', async (t) => {
  const { sync } = await openClient(t, await startSite(t), { partitions: [] });
  for (const loadOrder of ['desc', true, null, ''])
    await assert.rejects(sync.subscribe({ ...partition(), loadOrder }), { name: 'TypeError', message: /loadOrder/ });
  assert.deepEqual((await sync.status()).subscriptions, []);
});

test('descending loads follow numbers and binaries, and a table without a sort key loads at once', async (t) => {
  const keys = { Numbers: (at) => at - 5.5, Binaries: (at) => new Uint8Array([2 * at]) };
  const template = [
    tableOf('Numbers', { list: 'S', id: 'N' }),
    tableOf('Binaries', { list: 'S', id: 'B' }),
    tableOf('Plain', { list: 'S' }),
  ];
  const site = await startSite(t, { template, hasStream: false });
  for (const [TableName, keyOf] of Object.entries(keys))
    for (const at of range(120)) await site.doc.put({ TableName, Item: task(keyOf(at), { at }) });
  await site.doc.put({ TableName: 'Plain', Item: { list: 'home' } });
  const client = await openClient(t, site, { partitions: template.map(({ TableName }) => ({ ...ordered(), TableName })) });
  const positions = async (TableName) => (await client.doc.scan({ TableName })).Items.map(({ at }) => at);
  await pull(client);
  for (const name in keys) assert.deepEqual(await positions(name), range(120).slice(20));
  assert.equal(await stateOf(client, 2), 'loaded');
  await client.sync.now();
  for (const name in keys) assert.deepEqual(await positions(name), range(120));
});

test('a transaction after the first response appears whole, on both sides of the cursor', async (t) => {
  const site = await siteWith(t, 350, large);
  const client = await openClient(t, site, { partitions: [ordered()] });
  await pull(client);
  await site.server.transactWrite(putsOf([idOf(0), idOf(349)], { tag: 'both' }));
  await pull(client);
  const tagged = (await client.items()).filter(({ tag }) => tag).map(({ id }) => id);
  assert.deepEqual([await stateOf(client), tagged], ['loading', [idOf(0), idOf(349)]]);
  await assertLoaded(client, site);
});

test('TTL deletes items on both sides of the cursor', async (t) => {
  const db = await Snowglobe.open({ storage: 'memory', clock: 'virtual', template: [TASKS, syncTable] });
  const site = await siteWith(t, 350, large, { db, hasStream: true });
  await site.db.updateTimeToLive({ TableName, TimeToLiveSpecification: { Enabled: true, AttributeName: 'expires' } });
  const expires = Math.floor(Date.now() / 1000) + 3600;
  for (const at of [0, 349]) await site.put(idOf(at), { expires });
  await site.drained();
  const client = await openClient(t, site, { partitions: [ordered()] });
  await pull(client);
  site.db.cluster.advance(2 * 3_600_000);
  await site.drained();
  await pull(client);
  assert.deepEqual([await stateOf(client), (await client.ids()).at(-1)], ['loading', idOf(348)]);
  await assertLoaded(client, site);
  assert.deepEqual(await client.ids(), idsOf(348, 1));
});

test('a write that is accepted before the first response stays pending until its item arrives', async (t) => {
  const site = await siteWith(t, 350, large);
  const storage = new QuotaStorage();
  let client = await openClient(t, site, { storage, partitions: [ordered()] });
  const counters = async () => {
    const items = await client.items();
    return [...[0, 1, 349].map((at) => items.find(({ id }) => id === idOf(at))?.n), (await client.sync.pending()).length];
  };
  for (const at of [0, 349]) await client.put(idOf(at), { n: 11 });
  await pull(client);
  assert.deepEqual(await counters(), [11, undefined, 11, 1]);
  client = await openClient(t, site, { storage: storage.copy(), partitions: [] });
  assert.deepEqual([await stateOf(client), await counters()], ['loading', [11, undefined, 11, 1]]);
  // The log has this one.
  await client.put(idOf(1), { n: 11 });
  await pull(client);
  assert.deepEqual([await stateOf(client), await counters()], ['loading', [11, 11, 11, 1]]);
  await assertLoaded(client, site);
  assert.deepEqual(await counters(), [11, 11, 11, 0]);
});

test('an accepted write settles when a download brings the deletion of its item', async (t) => {
  const site = await siteWith(t, 230, large);
  const client = await openClient(t, site, { partitions: [ordered()] });
  await client.put(idOf(0));
  await pull(client);
  await site.server.transactWrite({ TransactItems: [{ Delete: { TableName, Key: task(idOf(0)) } }] });
  // These changes exceed a response, so the first one is stored.
  await site.server.transactWrite(putsOf(idsOf(3, 227), { text: 'x'.repeat(380_000) }));
  await pull(client, 2);
  const ids = await client.ids();
  assert.deepEqual([await stateOf(client), ids.includes(idOf(0)), await client.sync.pending()], ['loading', false, []]);
});

test('a load continues in the direction of its cursor, whatever the request says', async (t) => {
  const site = await siteWith(t, 150);
  const client = await openClient(t, site, { partitions: [ordered()] });
  await pull(client);
  // As a client of 0.5.0 sends it.
  const withoutOrder = (name, value) => (['limit', 'isDescending'].includes(name) ? undefined : value);
  client.network.intercept = (text, deliver) => deliver(JSON.stringify(JSON.parse(text), withoutOrder));
  await assertLoaded(client, site);
});

test('a load that follows a denied partition in the request is reported as unfinished', async (t) => {
  const site = await siteWith(t, 150, undefined, { authorize: ({ Key }) => Key.list === 'home' && 'write' });
  const client = await openClient(t, site, { partitions: [ordered('ascending', 'denied'), ordered()] });
  await pull(client);
  assert.deepEqual([await stateOf(client), await stateOf(client, 1)], ['denied', 'loading']);
});

test('a partition that has lost its cursor to a full storage is replaced in one step', async (t) => {
  const site = await siteWith(t, 150);
  const storage = new QuotaStorage(MB / 2);
  const client = await openClient(t, site, { storage, partitions: [ordered()] });
  client.db.on('storage', () => {});
  await client.sync.now();
  await assert.rejects(async () => {
    for (let at = 0; ; at++) await client.put(`local ${at}`, { text: incompressibleString(2_000) });
  }, isFull);
  // The rebase does not fit, so the replica drops its accepted writes, and reloads.
  await site.server.transactWrite(putsOf(['remote'], { text: incompressibleString(30_000) }));
  const [before, reloading] = [await client.ids(), []];
  client.network.intercept = async (text, deliver) => {
    if ((await stateOf(client)) === 'loading') reloading.push(await client.ids());
    return deliver(text);
  };
  await assertLoaded(client, site);
  assert.deepEqual(reloading, [before]);
});

test('an accepted write is not replayed on an item that a full storage has made arrive early', async (t) => {
  let seed = 0;
  const site = await siteWith(t, 130, () => ({ text: incompressibleString(40_000, seed++) }));
  const storage = new QuotaStorage();
  const client = await openClient(t, site, { storage, partitions: [ordered()] });
  client.db.on('storage', () => {});
  await pull(client, 3);
  await client.db.compact();
  await client.add(idOf(129));
  // The first response of a load that starts over is stored, and the second does not fit beside it.
  const { db, template } = site;
  client.network.site = {
    server: createSyncServer({ db: unfollowed(db), template, epoch: 'second', authorize: () => 'write' }),
  };
  await pull(client);
  storage.quota = storage.bytes() - 0.75 * MB;
  const views = [];
  client.network.intercept = async (text, deliver) => {
    const items = await client.items();
    return views.push(`${items.length} items, n = ${items.at(-1).n}`) < 3 ? deliver(text) : offline();
  };
  await assert.rejects(client.sync.now(), /offline/);
  assert.deepEqual(views, ['75 items, n = 11', '25 items, n = 11', '75 items, n = 11']);
});

test('after an invalid cursor, an unfinished load starts over, and a loaded partition is replaced in one step', async (t) => {
  const site = await siteWith(t, 350, large);
  const client = await openClient(t, site, { partitions: [ordered()] });
  const changeEpoch = (epoch) => {
    const { db, template } = site;
    client.network.site = { server: createSyncServer({ db: unfollowed(db), template, epoch, authorize: () => 'write' }) };
  };
  await pull(client, 3);
  await site.doc.delete({ TableName, Key: task(idOf(349)) });
  changeEpoch('second');
  await pull(client, 2);
  const ids = await client.ids();
  assert.deepEqual([await stateOf(client), ids.length < 300, ids], ['loading', true, idsOf(ids.length, 349 - ids.length)]);
  await assertLoaded(client, site);

  await site.doc.delete({ TableName, Key: task(idOf(348)) });
  changeEpoch('third');
  await pull(client, 2);
  assert.deepEqual([await stateOf(client), await client.ids()], ['loaded', idsOf(349)]);
  await assertLoaded(client, site);
});

/** An item that the third response of a descending load brings. */
const EDITED = 70;

/** A client with about 300 items of 350, and a function that invalidates its cursor. */
async function partlyLoaded(t) {
  const site = await siteWith(t, 350, large);
  const client = await openClient(t, site, { partitions: [ordered()] });
  await pull(client, 3);
  const { db, template } = site;
  const changeEpoch = (epoch) => {
    client.network.site = { server: createSyncServer({ db: unfollowed(db), template, epoch, authorize: () => 'write' }) };
  };
  const shown = async (at) => {
    const item = (await client.items()).find(({ id }) => id === idOf(at));
    return item && `n = ${item.n}, ${item.text ? 'whole' : 'fragment'}`;
  };
  assert.equal(await shown(EDITED), 'n = 10, whole');
  return { site, client, changeEpoch, shown };
}

test('an updated item disappears when its load starts over, until it arrives whole', async (t) => {
  const { site, client, changeEpoch, shown } = await partlyLoaded(t);
  await client.add(idOf(EDITED));
  changeEpoch('second');
  await pull(client, 2);
  assert.deepEqual([await stateOf(client), await shown(EDITED), await client.sync.pending()], ['loading', undefined, []]);
  await assertLoaded(client, site);
  assert.equal(await shown(EDITED), 'n = 11, whole');
});

test('a transaction that waits for another item leaves no fragment, however often the load starts over', async (t) => {
  const { site, client, changeEpoch, shown } = await partlyLoaded(t);
  const Update = {
    TableName,
    Key: task(idOf(EDITED)),
    UpdateExpression: 'SET n = :n',
    ExpressionAttributeValues: { ':n': 11 },
  };
  await client.doc.transactWrite({ TransactItems: [{ Update }, ...putsOf([idOf(0)], { n: 5, text: 'new' }).TransactItems] });
  for (const epoch of ['second', 'third']) {
    changeEpoch(epoch);
    await pull(client, 2);
    assert.deepEqual([await shown(EDITED), await shown(0)], [undefined, 'n = 5, whole'], epoch);
  }
  await assertLoaded(client, site);
});

for (const isPushed of [true, false]) {
  test(`an item that is updated while its load starts over stays whole, ${isPushed ? 'with' : 'without'} its push`, async (t) => {
    const { site, client, changeEpoch, shown } = await partlyLoaded(t);
    changeEpoch('second');
    const views = new Set();
    client.network.intercept = async (text, deliver) => {
      if (!isPushed && !JSON.parse(text).pull) return '<h1>Payload Too Large</h1>';
      const response = await deliver(text);
      if (!response.includes('"state":"complete"')) return response;
      if (views.size === 0) await client.add(idOf(EDITED));
      views.add(await shown(EDITED));
      return response;
    };
    await client.sync.now().catch((error) => assert.ok(!isPushed, error));
    assert.deepEqual([await stateOf(client), ...views, await shown(EDITED)], ['loaded', 'n = 11, whole', 'n = 11, whole']);
    client.network.intercept = undefined;
    await assertLoaded(client, site);
  });
}

test('a load that keeps starting over ends its round', async (t) => {
  const { db, template, ...site } = await siteWith(t, 350, large);
  const client = await openClient(t, { ...site, template }, { partitions: [ordered()] });
  client.network.intercept = (text, deliver) => {
    client.network.site = {
      server: createSyncServer({
        db: unfollowed(db),
        template,
        epoch: `${client.network.log.length}`,
        authorize: () => 'write',
      }),
    };
    return deliver(text);
  };
  await assert.rejects(client.sync.now(), { name: 'PartitionBusyException' });
});

test('commits of another instance do not end the round of a load that advances', async (t) => {
  const site = await siteWith(t, 1_200, large);
  const { db, template } = site;
  let pages = 0;
  const query = async (input) => {
    if (input.TableName === TableName && pages < 11) await site.server.transactWrite(putsOf([idOf(1_199)], { n: pages++ }));
    return db.query(input);
  };
  const observed = {
    query,
    transactGetItems: (input) => db.transactGetItems(input),
    transactWriteItems: (input) => db.transactWriteItems(input),
  };
  const server = createSyncServer({ db: observed, template, authorize: () => 'write' });
  const client = await openClient(t, { server, template }, { partitions: [ordered()] });
  await assertLoaded(client, site);
  assert.ok(client.network.log.filter(({ response }) => response.includes('"state":"more"')).length > 8);
});

test('a new subscription does not wait for an unfinished load', async (t) => {
  const site = await siteWith(t, 450, large);
  await site.put('note', { list: 'work' });
  const client = await openClient(t, site, { partitions: [ordered()] });
  await pull(client);
  await client.sync.subscribe(partition('work'));
  await pull(client);
  assert.deepEqual([await stateOf(client), await stateOf(client, 1)], ['loading', 'loaded']);
});

test('the request that confirms a divided pull loads nothing', async (t) => {
  const site = await siteWith(t, 450, large);
  await fill(site, 450, () => ({ ...large(), list: 'work' }));
  const client = await openClient(t, site, { partitions: [ordered(), ordered('ascending', 'work')] });
  client.network.intercept = (text, deliver) => (JSON.parse(text).pull?.length > 1 ? '<h1>Forbidden</h1>' : deliver(text));
  await assertLoaded(client, site);
  assert.ok(pullsOf(client).some(([{ limit }]) => limit === 0));
});

test('if a proxy refuses large responses, the load ends as a download', async (t) => {
  const site = await siteWith(t, 150, large);
  const client = await openClient(t, site, { partitions: [ordered()] });
  let refusals = 0;
  client.network.intercept = async (text, deliver) => {
    const response = await deliver(text);
    if (response.length < MB / 3) return response;
    refusals += 1;
    return '<h1>Bad Gateway</h1>';
  };
  await client.sync.now().catch(() => {});
  const before = refusals;
  await assertLoaded(client, site);
  assert.deepEqual([before > 0, refusals], [true, before]);
});

test('a revocation removes the loaded part, and the load starts again with the access', async (t) => {
  let access = 'write';
  const site = await siteWith(t, 150, undefined, { authorize: () => access });
  const client = await openClient(t, site, { partitions: [ordered()] });
  await pull(client);
  access = false;
  await client.sync.now();
  assert.deepEqual([await stateOf(client), await client.ids()], ['denied', []]);
  access = 'read';
  await pull(client);
  assert.deepEqual([await stateOf(client), await client.ids()], ['loading', idsOf(FIRST, 50)]);
  await assertLoaded(client, site);
});

test('in a full storage the loaded part stays, until unsubscribing frees its space', async (t) => {
  let seed = 0;
  const site = await siteWith(t, 900, () => ({ text: incompressibleString(10_000, seed++) }));
  const client = await openClient(t, site, { storage: new QuotaStorage(8 * MB), partitions: [ordered()] });
  client.db.on('storage', () => {});
  await assert.rejects(client.sync.now(), isFull);
  const [{ state, error }] = (await client.sync.status()).subscriptions;
  const ids = await client.ids();
  assert.deepEqual([state, error.name, ids.length >= FIRST], ['loading', 'ServiceUnavailable', true]);
  assert.deepEqual(ids, idsOf(ids.length, 900 - ids.length));

  await client.sync.unsubscribe(partition());
  await fill(site, FIRST, () => ({ list: 'work', text: incompressibleString(10_000, seed++) }));
  await client.sync.subscribe(ordered('ascending', 'work'));
  await client.sync.now();
  assert.deepEqual([await stateOf(client), await client.ids()], ['loaded', idsOf(FIRST)]);
});

test('the stored state and the messages of the first release with loadOrder stay valid', async (t) => {
  const { server, request, response, values } = readJson('sync-load-order');
  const site = await startSite(t, { hasStream: false });
  for (const [TableName, items] of Object.entries(server)) for (const Item of items) await site.db.putItem({ TableName, Item });
  assert.deepEqual(JSON.parse(await site.server.handle(JSON.stringify(request), { id: request.user })), response);

  const storage = LAYOUTS.fenced(new Store(decodeValues(values)));
  const client = await openClient(t, site, { storage, compression: false, partitions: [] });
  const items = await client.items();
  assert.deepEqual([await stateOf(client), items.length, items[0]], ['loading', FIRST + 1, task('100', { n: 1 })]);
  await assertLoaded(client, site);
  const [{ items: rest, isReset }] = JSON.parse(client.network.log.at(-1).response).pull.pages;
  assert.deepEqual([rest.map(({ id }) => id.S), isReset], [['102', '101', '100'], undefined]);
});
