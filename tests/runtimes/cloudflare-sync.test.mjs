// Offline sync between replicas in Node and a `SnowglobeObject` in workerd.

import assert from 'node:assert/strict';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { openClient, partition, TASKS as STREAMING, TableName, task, verdicts } from '../js/sync/support.mjs';
import { incompressibleString } from '../support/incompressible.mjs';
import { scaled } from '../support/scale.mjs';
import { bundle, here, json, startWorkerd, worker } from './connect/workers.mjs';

const { StreamSpecification: _, ...TASKS } = STREAMING;
const NOTES = { ...TASKS, TableName: 'Notes', StreamSpecification: { StreamEnabled: true, StreamViewType: 'NEW_IMAGE' } };
const SYNC = { sync: { template: [TASKS] } };
/** The host evicts an object after ten seconds without events. */
const IDLE_MS = 11_000;
const HOUR_MS = 3_600_000;

const range = (length) => Array.from({ length }, (_, n) => n);
const message = (fields) => JSON.stringify({ protocol: 1, version: 0, user: 'ada', id: '1', writers: [], ...fields });
const wire = (list) => partition({ S: list });

let modules;
let shared;
const CLASSES = ['Optional', 'Lists', 'Spread', 'Grown', 'Destroyed', 'Remote'];
const start = (more) =>
  startWorkerd(worker(modules, CLASSES, { compatibilityFlags: ['experimental'], r2Buckets: ['BUCKET'], ...more }));
before(async () => {
  modules = await bundle({ entryPoints: [here('../workerd/synced-lists.mjs')] });
  shared = start();
});
after(() => shared.dispose());

async function until(condition) {
  for (let attempt = 0; !(await condition()); attempt += 1) {
    assert.ok(attempt < 2_000, `never true: ${condition}`);
    await sleep(50);
  }
}

let tenants = 0;
async function tenant(t, binding = 'LISTS', config = SYNC, workerd = shared, name = `t${++tenants}`) {
  const { origin } = await workerd.ready;
  const url = (target, user = { id: 'ada' }) =>
    `${origin}/${binding}/${name}/${target}?user=${encodeURIComponent(JSON.stringify(user))}`;
  const post = (body, ...to) =>
    workerd.dispatchFetch(url(...to), { method: 'POST', headers: { 'content-type': 'application/json' }, body });
  const [stub, db, doc, isolate] = ['stub', 'db', 'doc', 'isolate'].map(
    (target) =>
      (...call) =>
        json(post(JSON.stringify(call), target)),
  );
  const state = (changes) => isolate('state', changes);
  const upgrade = (user, headers, target = 'sync') =>
    workerd.dispatchFetch(url(target, user), { headers: { Upgrade: 'websocket', ...headers } });
  await state(config);
  const site = {
    ...{ name, origin, url, post, stub, db, doc, isolate, state, upgrade },
    template: [TASKS],
    server: { handle: async (text, user) => (await post(text, binding === 'REMOTE' ? 'worker' : 'sync', user)).text() },
    put: (id, more) => doc('put', { TableName, Item: task(id, more) }),
    deploy: (changes) => state(changes).then(() => assert.rejects(stub('abort'), /reset by the test/)),
    async client(options) {
      const client = await openClient(t, site, options);
      await client.sync.now();
      return client;
    },
    /** With the built-in transport. It does not poll, so only hints bring it changes. */
    hintedClient: () => openClient(t, site, { transport: undefined, url: url('sync'), auto: true, pollMs: HOUR_MS }),
    async socket(target, user) {
      const { webSocket } = await upgrade(user, {}, target);
      const socket = { messages: [], send: (data) => webSocket.send(data) };
      socket.closed = new Promise((resolve) => webSocket.addEventListener('close', ({ code }) => resolve(code)));
      webSocket.addEventListener('message', ({ data }) => socket.messages.push(data));
      webSocket.accept();
      return socket;
    },
    async watch(lists, user = { id: 'ada' }) {
      const socket = await site.socket('sync', user);
      socket.send(message({ user: user.id, watch: lists.map(wire) }));
      await until(() => socket.messages.shift() === 'wake');
      return socket;
    },
  };
  return site;
}

/** Runs rounds until the replica has exactly these items. */
const converges = (client, ids) =>
  until(() => client.sync.now().then(async () => `${await client.ids()}` === `${ids.toSorted()}`));

/** All hints so far: they precede the closing that an invalid message causes. */
async function hintsOf(socket) {
  socket.send('');
  assert.equal(await socket.closed, 1008);
  return socket.messages;
}

async function exchangesWrites(site) {
  const [ada, bob] = [await site.client(), await site.client({ user: 'bob' })];
  for (const client of [ada, bob]) {
    await client.add('counter');
    await client.put('unique', { bytes: Uint8Array.of(1, 255) }, { ConditionExpression: 'attribute_not_exists(id)' });
  }
  await bob.add('negative', -1);
  for (const client of [ada, bob, ada]) await client.sync.now();
  assert.deepEqual(await verdicts(bob), ['ConditionalCheckFailedException', 'ValidationException']);
  for (const client of [ada, bob])
    assert.deepEqual(await client.items(), [task('counter', { n: 2 }), task('unique', { bytes: Uint8Array.of(1, 255) })]);
  await site.put('direct');
  await site.doc('delete', { TableName, Key: task('unique') });
  await converges(ada, ['counter', 'direct']);
}

// The tests that wait for the host run beside the others.
describe('sync in workerd', { concurrency: 3 }, () => {
  test('sockets hibernate with 100 long keys, beside live sockets and those of the application', async (t) => {
    const site = await tenant(t);
    const lists = range(100).map((n) => String(n).padStart(2_048, 'k'));
    await site.client({ partitions: [partition(lists[99])] });
    const hints = await site.watch(lists, { id: 'ada', claims: 'c'.repeat(8_000) });
    const [live, own] = [await site.socket('live'), await site.socket('own')];
    await until(async () => {
      await sleep(IDLE_MS);
      await site.stub('stored');
      return (await site.state()).wakes > 1;
    });
    own.send('hello');
    await site.put('1', { list: lists[99] });
    await until(() => hints.messages.length > 0 && live.messages.length > 1 && own.messages.length > 0);
    assert.deepEqual([await hintsOf(hints), own.messages], [['wake'], ['echo hello']]);
    assert.deepEqual(
      live.messages.map((text) => JSON.parse(text).count),
      [0, 1],
    );
  });

  test('a restart keeps receipts and cursors; TTL deletions arrive; an old socket has to reconnect', async (t) => {
    const resourcePersistencePath = await mkdtemp(join(tmpdir(), 'snowglobe-sync-'));
    let workerd = start({ resourcePersistencePath });
    t.after(() => workerd.dispose().then(() => rm(resourcePersistencePath, { recursive: true })));
    const config = { ...SYNC, template: { ...TASKS, TimeToLiveSpecification: { AttributeName: 'ttl' } } };
    let site = await tenant(t, 'LISTS', config, workerd);
    const client = await site.client();
    await client.put('expires', { ttl: Math.floor((Date.now() + HOUR_MS) / 1000) });
    await client.add('counter');
    client.network.intercept = (text, deliver) => deliver(text).then(() => Promise.reject(new Error('lost')));
    await assert.rejects(client.sync.now(), /lost/);
    await workerd.dispose();

    workerd = start({ resourcePersistencePath, bindings: { CONFIG: config } });
    site = await tenant(t, 'LISTS', config, workerd, site.name);
    Object.assign(client.network, { site, intercept: undefined, log: [] });
    await converges(client, ['counter', 'expires']);
    const socket = await site.watch(['home']);
    await site.isolate('advance', 2 * HOUR_MS);
    await client.add('counter');
    await client.sync.now();
    assert.equal(await socket.closed, 1012);
    await site.deploy();
    await converges(client, ['counter']);
    assert.deepEqual(await client.items(), [task('counter', { n: 2 })]);
    assert.ok(client.network.log.every(({ response }) => !response.includes('"isReset":true')));
  });

  test('the Worker has one wasm module', () => {
    assert.equal(modules.filter(({ type }) => type === 'CompiledWasm').length, 1);
  });

  test('replicas exchange writes through an object', async (t) => exchangesWrites(await tenant(t)));

  test('replicas exchange writes through a server in the Worker', async (t) =>
    exchangesWrites(await tenant(t, 'REMOTE', { outside: { template: [STREAMING] } })));

  test('a spread database serves replicas during and after splits, without hints', async (t) => {
    const site = await tenant(t, 'SPREAD');
    const lists = range(12).map((n) => `list ${n}`);
    const partitions = lists.map(partition);
    const [writer, reader] = [await site.client({ partitions }), await site.client({ partitions })];
    await until(async () => {
      const { length } = await writer.ids();
      for (const list of length < 96 ? lists : []) await writer.put(`${length} ${list}`, { list, text: 'x'.repeat(1_000) });
      await writer.sync.now();
      return (await site.db('shards')).length >= 3;
    });
    for (const list of lists) await site.put(list, { list });
    await converges(reader, [...(await writer.ids()), ...lists]);
    assert.deepEqual(await verdicts(writer), []);
    await exchangesWrites(site);
    assert.equal((await site.upgrade()).status, 501);
  });

  test('a database opts in after it has split', async (t) => {
    const site = await tenant(t, 'GROWN', { template: TASKS });
    const lists = range(8).map((n) => `list ${n}`);
    for (const list of lists) await site.put(list, { list, text: 'x'.repeat(4_000) });
    await until(async () => (await site.db('shards')).length > 1);
    for (const { name } of await site.db('shards'))
      await (await tenant(t, 'GROWN', { template: TASKS }, shared, name)).deploy(SYNC);
    const client = await site.client({ partitions: lists.map(partition) });
    assert.deepEqual(await client.ids(), lists);
    for (const list of lists) await site.doc('delete', { TableName, Key: task(list, { list }) });
    await converges(client, []);
  });

  test('hints bring pushed, direct and trusted writes, also after the database or the object restarts', async (t) => {
    const site = await tenant(t);
    const [writer, reader] = [await site.hintedClient(), await site.hintedClient()];
    const writes = {
      pushed: writer.put,
      direct: site.put,
      trusted: (id) => site.stub('trusted', { TransactItems: [{ Put: { TableName, Item: task(id) } }] }),
      reopened: (id) => site.stub('closeDatabase').then(() => site.put(id)),
      unlogged: (id) => assert.rejects(site.stub('putAndAbort', { TableName, Item: task(id) }), /reset by the test/),
    };
    for (const [id, write] of Object.entries(writes)) {
      await write(id);
      await until(async () => (await reader.ids()).includes(id));
    }
  });

  test('an object with data opts in, and its own handler is independent', async (t) => {
    const site = await tenant(t, 'OPTIONAL', { template: JSON.stringify({ Tables: [TASKS, NOTES] }), hasHandler: true });
    await site.put('old');
    for (const response of [site.post(message({ pull: [] }), 'sync'), site.upgrade()])
      await assert.rejects(json(response), /requires a syncOptions\(\) method/);
    assert.deepEqual((await site.db('listTables')).TableNames, ['Notes', 'Tasks']);

    await site.deploy({ sync: {} });
    await assert.rejects(site.stub('stored'), /template of syncOptions\(\) .* the tables that clients may reach/);

    await site.deploy({ sync: { template: [TASKS, NOTES] }, handlerFails: true });
    const notes = { ...partition(), TableName: 'Notes' };
    const client = await site.client({ template: [TASKS, NOTES], partitions: [partition(), notes] });
    await site.watch(['home']);
    await site.put('new');
    for (const id of ['1', '2']) await site.doc('put', { TableName: 'Notes', Item: task(id) });
    await converges(client, ['new', 'old']);
    await until(() => client.sync.now().then(async () => (await client.doc.scan({ TableName: 'Notes' })).Count === 2));
    assert.ok((await site.state({ handlerFails: false })).failures > 0);
    await until(async () => (await site.state()).handled.length >= 2);
    assert.deepEqual((await site.state()).handled, ['1', '2']);

    await site.deploy(SYNC);
    await client.sync.now();
    const { subscriptions } = await client.sync.status();
    assert.deepEqual(
      subscriptions.filter(({ state }) => state === 'denied'),
      [{ ...notes, state: 'denied' }],
    );
  });

  test('a table is not served without its stream', async (t) => {
    const site = await tenant(t);
    const client = await site.client();
    await site.db('updateTable', { TableName, StreamSpecification: { StreamEnabled: false } });
    await assert.rejects(client.sync.now(), { name: 'ServiceUnavailable' });
    await site.db('updateTable', { TableName, StreamSpecification: NOTES.StreamSpecification });
    await site.put('1');
    await converges(client, ['1']);
  });

  test('syncOptions() is validated, and hidden from RPC', async (t) => {
    for (const binding of ['LISTS', 'OPTIONAL'])
      await assert.rejects((await tenant(t, binding)).stub('syncOptions'), /does not implement/);
    for (const [changes, error] of [
      [{ template: undefined }, /template of syncOptions\(\) .* must be an array/],
      [{ authorize: null }, /authorize .* must be a function/],
      [{ db: {} }, /cannot return db/],
      [{ validator: 1 }, /validator/],
    ]) {
      await assert.rejects((await tenant(t, 'LISTS', { sync: { ...SYNC.sync, ...changes } })).stub('stored'), error);
    }
  });

  test('only the argument of acceptSync() identifies the user', async (t) => {
    const site = await tenant(t);
    const pull = message({ pull: [wire('home')] });
    for (const target of ['sync', 'rpc']) {
      for (const user of [null, { id: 'bob' }])
        assert.equal((await (await site.post(pull, target, user)).json()).error.name, 'UnauthorizedException');
      assert.equal((await json(site.post(pull, target))).pull.state, 'complete');
    }
    await assert.rejects(json(site.post(pull, 'sync', 'ada')), /user\.id .* must be a string/);
    assert.equal((await site.upgrade(null)).status, 401);
    await assert.rejects(json(site.upgrade({ id: 'ada', claims: `é→${'c'.repeat(9_000)}` })), /at most 15 KB/);
    for (const Origin of ['https://other.test', 'null', `${site.origin}.other.test`])
      assert.equal((await site.upgrade(undefined, { Origin })).status, 403);
    assert.equal((await site.upgrade(undefined, { Origin: site.origin })).status, 101);
    const tooMany = message({ watch: range(101).map(String).map(wire) });
    for (const invalid of [message({ user: 'bob', watch: [] }), tooMany, pull, '{', new Uint8Array(4)]) {
      const socket = await site.socket('sync');
      socket.send(invalid);
      assert.deepEqual([await socket.closed, socket.messages], [1008, []]);
    }
  });

  test('a hint needs access at the time of the change', async (t) => {
    const site = await tenant(t, 'LISTS', { ...SYNC, denied: ['denied home', 'granted home'] });
    const [denied, granted, revoked] = await Promise.all(
      ['denied', 'granted', 'revoked'].map((id) => site.watch(['home'], { id })),
    );
    const others = await site.watch(['work', 'throws']);
    await site.state({ denied: ['denied home', 'revoked home'] });
    await site.stub('trusted', {
      TransactItems: ['throws', 'home'].map((list) => ({ Put: { TableName, Item: task('1', { list }) } })),
    });
    await until(() => granted.messages.length > 0);
    assert.deepEqual(await Promise.all([denied, granted, revoked, others].map(hintsOf)), [[], ['wake'], [], []]);
  });

  test('destroy() closes the sockets, and a request in flight creates no database', async (t) => {
    const site = await tenant(t, 'DESTROYED');
    const socket = await site.watch(['home']);
    await assert.rejects(site.client(), /deleted/);
    assert.equal(await socket.closed, 1001);
    assert.deepEqual(await site.stub('stored'), { keys: 0, alarm: null });
  });

  test('a full object serves pulls, and writes wait until it has room', async (t) => {
    const site = await tenant(t, 'LISTS', { ...SYNC, pages: 500 });
    const [writer, reader] = [await site.client(), await site.client()];
    await site.put('deleted');
    await converges(reader, ['deleted']);
    let count = 0;
    await assert.rejects(async () => {
      for (; ; count += 1) await site.put(`${count}`, { list: 'filler', text: incompressibleString(50_000, count) });
    }, /ServiceUnavailable/);
    await writer.put('large', { text: incompressibleString(300_000, 1) });
    await writer.add('large');
    await assert.rejects(writer.sync.now(), { name: 'ServiceUnavailable' });
    await site.deploy();
    await reader.sync.now();
    await site.doc('delete', { TableName, Key: task('deleted') });
    for (const id of range(count)) await site.doc('delete', { TableName, Key: task(`${id}`, { list: 'filler' }) });
    await until(() =>
      writer.sync.now().then(
        () => true,
        () => false,
      ),
    );
    await converges(reader, ['large']);
    assert.deepEqual([(await reader.items())[0].n, await verdicts(writer)], [1, []]);
  });

  test('after a restore from the archive, a replica reloads and its pending writes continue', async (t) => {
    const [source, target] = await Promise.all(range(2).map(() => tenant(t, 'LISTS', { ...SYNC, hasArchive: true })));
    const client = await source.client();
    await client.add('counter');
    await client.sync.now();
    await source.db('flushArchive');
    await source.deploy({ hasArchive: false });
    await client.put('lost');
    await client.sync.now();
    await client.add('counter');
    await target.db('restore', { from: source.name });
    await until(async () => (await target.db('status')).restore === undefined);
    client.network.site = target;
    await client.sync.now();
    assert.deepEqual(await client.items(), [task('counter', { n: 2 })]);
    await target.put('direct');
    await converges(client, ['counter', 'direct']);

    // The same instance serves a new database, whose streams reuse sequence numbers.
    await target.stub('destroy');
    await target.db('restore', { from: source.name });
    await until(async () => (await target.db('status')).restore === undefined);
    await converges(client, ['counter']);
    await target.put('later');
    await converges(client, ['counter', 'later']);
  });

  test('billed rows, with the echo', async (t) => {
    const site = await tenant(t, 'LISTS', { ...SYNC, isMetered: true });
    const client = await site.client();
    const text = (n) => incompressibleString(170, n);
    async function rowsOf(work) {
      const { rowsWritten } = await site.isolate('usage');
      await work();
      await site.stub('settle');
      return (await site.isolate('usage')).rowsWritten - rowsWritten;
    }
    const pushes = scaled(50, 200);
    const single = await rowsOf(async () => {
      for (const n of range(pushes)) await client.put(`${n}`, { text: text(n) }).then(() => client.sync.now());
    });
    for (const n of range(1_000)) await client.put(`batch ${n}`, { text: text(n) });
    const batch = await rowsOf(() => client.sync.now());
    const idle = await rowsOf(() => client.sync.now());
    const figures = `${single / pushes} per push, ${batch} for 1,000 writes, ${idle} when idle`;
    t.diagnostic(figures);
    assert.ok(single >= pushes && single <= 4 * pushes && batch <= 60 && idle === 0, figures);
  });
});

test('a burst of large pushes waits for memory', async (t) => {
  const site = await tenant(t, 'LISTS', { ...SYNC, running: 0, concurrency: [] });
  const actions = [{ Delete: { TableName, Key: { list: { S: 'slow' }, id: { S: '1' } } } }];
  // Miniflare's own fetch omits Content-Length.
  const post = (body) => fetch(site.url('sync'), { method: 'POST', headers: { 'content-type': 'application/json' }, body });
  const push = (n) => message({ push: { writer: `w${n}`, writes: [{ seq: 1, version: 0, actions }] } }).padEnd(2 ** 20);
  for (const response of await Promise.all(range(12).map((n) => json(post(push(n))))))
    assert.deepEqual(response.push, { through: 1, rejected: [] });
  // It is 4, unless the machine stalls for so long that they stop counting.
  assert.ok(Math.max(...(await site.state()).concurrency) <= 8);
});

test('20 clients that commit to one partition without a pause complete every round', async (t) => {
  const ROUNDS = scaled(3, 10);
  const site = await tenant(t);
  const clients = await Promise.all(range(20).map((n) => site.client({ user: `user ${n}` })));
  let committed = 0;
  await Promise.all(
    clients.map(async (client) => {
      for (const _ of range(ROUNDS)) {
        const earlier = committed;
        await client.add('counter');
        await client.sync.now();
        committed += 1;
        assert.ok((await client.items())[0].n > earlier);
      }
    }),
  );
  for (const client of clients) {
    await client.sync.now();
    assert.deepEqual(await client.items(), [task('counter', { n: 20 * ROUNDS })]);
    // Without any inconclusive pull, the result does not depend on the rate.
    assert.ok(client.network.log.every(({ response }) => JSON.parse(response).pull?.state !== 'busy'));
  }
});

test('20 clients that write up to 200 times a second in total all keep receiving changes by hints', async (t) => {
  const site = await tenant(t, 'LISTS', { ...SYNC, skipsValidation: true });
  const clients = await Promise.all(range(20).map(site.hintedClient));
  /** For each client, the sums of the others' counters that it has seen. */
  const seen = clients.map(() => new Set());
  const sumOf = (items) => items.reduce((sum, { n }) => sum + n, 0);
  let writes = 0;
  // The load continues until all have made progress.
  for (let ticks = 0; seen.some(({ size }) => size < 5); ticks += 1) {
    assert.ok(ticks < 1_000, `changes seen: ${seen.map(({ size }) => size)}`);
    const tick = sleep(100);
    for (const [n, client] of clients.entries()) {
      seen[n].add(sumOf((await client.items()).filter(({ id }) => id !== `${n}`)));
      // On a slow machine, the backlog and so each round would grow without bound.
      if ((await client.sync.status()).pending >= 5) continue;
      await client.add(`${n}`);
      writes += 1;
    }
    await tick;
  }
  for (const client of clients) await until(async () => sumOf(await client.items()) === writes);
});
