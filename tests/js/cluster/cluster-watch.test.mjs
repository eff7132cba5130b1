// `db.cluster.watch()`: what a page needs to draw the cluster alive.

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdtemp, rm } from 'node:fs/promises';
import { request } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { describe, test } from 'node:test';
import { DynamoDB } from '@aws-sdk/client-dynamodb';
import { Snowglobe } from 'snowglobe';
import { startServer } from '../../support/server.mjs';
import { load } from '../support/compiled.mjs';

const TableName = 'Movie';
const TABLE = {
  TableName,
  BillingMode: 'PAY_PER_REQUEST',
  AttributeDefinitions: [{ AttributeName: 'title', AttributeType: 'S' }],
  KeySchema: [{ AttributeName: 'title', KeyType: 'HASH' }],
};
const INDEXED = {
  ...TABLE,
  AttributeDefinitions: [...TABLE.AttributeDefinitions, { AttributeName: 'genre', AttributeType: 'S' }],
  GlobalSecondaryIndexes: [
    {
      IndexName: 'byGenre',
      KeySchema: [{ AttributeName: 'genre', KeyType: 'HASH' }],
      Projection: { ProjectionType: 'ALL' },
    },
  ],
};

const open = (options) => Snowglobe.open({ storage: 'memory', clock: 'virtual', seed: 7, ...options });
const put = (db, title) => db.putItem({ TableName, Item: { title: { S: title }, genre: { S: 'Drama' } } });

/** Watches a database: `next()` resolves with all that is new, once something is. */
function watching(db, options = { everyMs: 0 }) {
  const views = [];
  let wake = () => {};
  const stop = db.cluster.watch((view) => {
    views.push(view);
    wake();
  }, options);
  const next = async () => {
    // Watching keeps no process alive.
    const alive = setInterval(() => {}, 1_000);
    if (views.length === 0) await new Promise((resolve) => (wake = resolve));
    clearInterval(alive);
    return views.shift();
  };
  return { views, next, stop };
}

/** What several views tell of messages. */
const ways = (views) => views.flatMap(({ messages }) => messages).map(({ kind, from, to }) => `${kind} ${from}-${to}`);

test('the first view has everything, at once', async () => {
  const db = await open({ cluster: { network: { latencyMs: [1, 5], loss: 0.01 } } });
  await db.createTable(TABLE);
  const { views, stop } = watching(db);
  const [{ now, control, partitions, network, events, messages, traffic, storage }] = views;
  assert.deepEqual({ now, partitions }, db.cluster.describe());
  assert.equal(control, true);
  assert.deepEqual(network, { latencyMs: [1, 5], loss: 0.01, reorder: 0, cuts: [], slow: [], clocks: [], lostZones: [] });
  assert.deepEqual(events, db.cluster.trace());
  assert.deepEqual({ messages, traffic, storage }, { messages: [], traffic: [], storage: undefined });
  const [{ ballot, waiting, replicas }] = partitions;
  assert.deepEqual([ballot, waiting, ...replicas.map(({ isCandidate }) => isCandidate)], [1, 0, false, false, false]);
  stop();
  await db.close();
});

test('later views have only what is new', async () => {
  const db = await open();
  await db.createTable(TABLE);
  const { views, next, stop } = watching(db);
  await next();
  await put(db, 'Rush');
  const wrote = await next();
  assert.equal(wrote.partitions[0].replicas[0].applied, 1);
  assert.deepEqual(wrote.traffic, [{ at: wrote.now, writes: 1, reads: 0, staleReads: 0, throttled: 0 }]);
  assert.deepEqual([wrote.network, wrote.control, wrote.events], [undefined, undefined, []]);
  await db.getItem({ TableName, Key: { title: { S: 'Rush' } }, ConsistentRead: true });
  const read = await next();
  assert.deepEqual([read.partitions, read.traffic[0].reads, ways([read])], [undefined, 1, ['read router-0']]);
  db.cluster.setNetwork({ latencyMs: [2, 2] });
  assert.deepEqual((await next()).network.latencyMs, [2, 2]);
  db.cluster.describe();
  await new Promise(setImmediate);
  assert.deepEqual(views, []);
  stop();
  await put(db, 'Big');
  assert.deepEqual(views, []);
  await db.close();
});

describe('messages', () => {
  test('a write goes to the leader, to its followers, and on to an index', async () => {
    const db = await open();
    await db.createTable(INDEXED);
    const { views, next, stop } = watching(db);
    await next();
    await put(db, 'Rush');
    const { messages } = await next();
    const [table, index] = db.cluster.describe().partitions;
    assert.deepEqual(
      messages.map(({ kind, partition, from, to }) => [kind, partition, from, to]),
      [
        ['write', table.id, 'router', 0],
        ['append', table.id, 0, 1],
        ['append', table.id, 0, 2],
        ['index', index.id, 0, 3],
        ['append', index.id, 3, 4],
        ['append', index.id, 3, 5],
      ],
    );
    assert.ok(messages.every(({ sent, due, count, isLost }) => sent === due && count === 1 && isLost === undefined));
    assert.deepEqual([messages[1].sequence, messages[3].sequence], [1, 1]);
    stop();
    assert.deepEqual(views, []);
    await db.close();
  });

  test('a message that gets lost is told as lost', async () => {
    const db = await open();
    await db.createTable(TABLE);
    const { next, stop } = watching(db);
    await next();
    db.cluster.cut([0], [2], { oneWay: true });
    assert.deepEqual((await next()).network.cuts, [{ from: 0, to: 2 }]);
    await put(db, 'Rush');
    const { messages } = await next();
    assert.deepEqual(
      messages.filter(({ kind }) => kind === 'append').map(({ to, isLost }) => [to, isLost]),
      [
        [1, undefined],
        [2, true],
      ],
    );
    stop();
    await db.close();
  });

  test('on a slow network they are told before they arrive, and many are counted together', async () => {
    const db = await open({ cluster: { network: { latencyMs: [10, 10] } } });
    await db.createTable(TABLE);
    const { views, next, stop } = watching(db);
    await next();
    const written = Array.from({ length: 200 }, (_, n) => put(db, `${n}`));
    const { now, messages } = await next();
    assert.ok(messages.every(({ sent, due }) => sent === now && due === now + 10));
    assert.ok(messages.length < 40, String(messages.length));
    await Promise.all(written);
    await new Promise(setImmediate);
    const all = [...messages, ...views.flatMap((view) => view.messages)];
    const sum = (wanted) => all.reduce((total, { kind, count }) => total + (kind === wanted ? count : 0), 0);
    assert.deepEqual([sum('write'), sum('append')], [200, 400]);
    stop();
    await db.close();
  });
});

test('an election is seen: who waits, who wants to lead, and who votes', async () => {
  const db = await open();
  await db.createTable(TABLE);
  const { views, stop } = watching(db);
  db.cluster.kill(0);
  await put(db, 'Rush');
  await new Promise(setImmediate);
  const partitions = views.flatMap((view) => view.partitions ?? []);
  assert.ok(partitions.some(({ leader, waiting }) => leader === null && waiting === 1));
  assert.ok(ways(views).includes('vote 1-2'), ways(views).join());
  const { leader, ballot, waiting } = partitions.at(-1);
  assert.deepEqual([leader, ballot, waiting], [1, 2, 0]);
  const [election] = views.flatMap(({ events }) => events.filter(({ event }) => event === 'election'));
  assert.equal(election.waited, 1);
  // Without a majority, it asks for ever.
  db.cluster.kill(1);
  db.cluster.advance(10_000);
  const [{ replicas }] = db.cluster.describe().partitions;
  assert.deepEqual(
    replicas.map(({ isCandidate }) => isCandidate),
    [false, false, true],
  );
  stop();
  await db.close();
});

test('whatever is set can be seen, and taken back', async () => {
  const db = await open();
  await db.createTable(TABLE);
  let network;
  const stop = db.cluster.watch(
    (view) => {
      network = view.network ?? network;
    },
    { everyMs: 0 },
  );
  const none = network;
  const seen = async () => {
    await Promise.resolve();
    return network;
  };
  db.cluster.cut(['a'], ['b', 'c']);
  const cut = await seen();
  assert.equal(cut.cuts.length, 4);
  db.cluster.heal(['b'], ['a']);
  const half = await seen();
  assert.deepEqual(half.cuts, [
    { from: 0, to: 2 },
    { from: 2, to: 0 },
  ]);
  db.cluster.slow('b', 30);
  db.cluster.skewClock(2, -5);
  const { slow, clocks } = await seen();
  assert.deepEqual({ slow, clocks }, { slow: [{ id: 1, ms: 30 }], clocks: [{ id: 2, ms: -5 }] });
  db.cluster.slow('b', 0);
  db.cluster.skewClock(2, 0);
  assert.deepEqual(await seen(), half);
  db.cluster.loseZone('c');
  assert.deepEqual((await seen()).lostZones, ['c']);
  db.cluster.restart('c');
  db.cluster.heal();
  assert.deepEqual(await seen(), none);
  assert.throws(() => db.cluster.heal(['a'], ['x']), /unknown target x/);
  assert.throws(() => db.cluster.heal(['a']), TypeError);
  stop();
  await db.close();
});

test('a view says whether everything is saved', async (t) => {
  const directory = await mkdtemp(join(tmpdir(), 'watch-'));
  t.after(() => rm(directory, { recursive: true }));
  const db = await Snowglobe.open({ storage: { directory } });
  await db.createTable(TABLE);
  const { next, stop } = watching(db);
  assert.equal((await next()).storage.isSaved, true);
  const written = put(db, 'Rush');
  const before = (await next()).storage;
  assert.equal(before.isSaved, false);
  await written;
  const after = (await next()).storage;
  assert.equal(after.isSaved, true);
  assert.ok(after.savedAt > 0);
  stop();
  await db.close();
});

test('several watch one database, each at its own pace', async () => {
  const db = await open();
  await db.createTable(TABLE);
  const [fast, slow] = [watching(db), watching(db, { everyMs: 20 })];
  await Promise.all([fast.next(), slow.next()]);
  for (const title of ['Rush', 'Big', 'Up']) {
    await put(db, title);
    assert.equal((await fast.next()).traffic[0].writes, 1);
  }
  let [writes, messages] = [0, 0];
  while (writes < 3) {
    const view = await slow.next();
    assert.equal(view.traffic.length, 1);
    writes += view.traffic[0].writes;
    messages += view.messages.length;
  }
  assert.deepEqual([writes, messages], [3, 9]);
  fast.stop();
  await put(db, 'Her');
  assert.equal((await slow.next()).messages.length, 3);
  assert.deepEqual(fast.views, []);
  await db.close();
  assert.deepEqual(slow.views, []);
});

test('a view that waited tells the time at which it is handed over', async () => {
  let now = Date.UTC(2030, 0, 1);
  const db = await open({ clock: () => now });
  await db.createTable(TABLE);
  const { next, stop } = watching(db, { everyMs: 50 });
  assert.equal((await next()).now, now);
  const written = put(db, 'Heat');
  now += 600_000;
  assert.equal((await next()).now, now);
  await written;
  stop();
  await db.close();
});

test('a copy is not watched, and wrong options are refused', async () => {
  const db = await open();
  await db.createTable(TABLE);
  const { views, next, stop } = watching(db);
  await next();
  const copy = await db.fork();
  await put(copy, 'Rush');
  assert.deepEqual(views, []);
  const first = watching(copy);
  assert.deepEqual((await first.next()).messages, []);
  await copy.close();
  for (const given of [[], [1], [() => {}, 1], [() => {}, { everyMs: -1 }], [() => {}, { every: 1 }]]) {
    assert.throws(() => db.cluster.watch(...given), TypeError, JSON.stringify(given));
  }
  stop();
  await db.close();
});

describe('over HTTP', () => {
  /** Asks a server for its views; `next()` resolves to the next one. */
  async function streamOf({ endpoint }, headers = {}) {
    const sent = request(`${endpoint}/_snowglobe/watch`, { headers }).end();
    const [answer] = await once(sent, 'response');
    answer.setEncoding('utf8');
    const lines = createInterface({ input: answer })[Symbol.asyncIterator]();
    const next = async () => {
      for (;;) {
        const { done, value } = await lines.next();
        if (done) return undefined;
        if (value.startsWith('data: ')) return JSON.parse(value.slice('data: '.length));
      }
    };
    return { status: answer.statusCode, type: answer.headers['content-type'], next, leave: () => sent.destroy() };
  }
  const client = ({ endpoint }) =>
    new DynamoDB({ endpoint, region: 'local-1', credentials: { accessKeyId: 'a', secretAccessKey: 'a' } });

  test('every client gets everything, and then what is new, until the server stops', async () => {
    const server = await startServer('--memory', '--control');
    const one = await streamOf(server);
    assert.deepEqual([one.status, one.type], [200, 'text/event-stream']);
    const first = await one.next();
    assert.deepEqual([first.control, first.partitions], [true, []]);
    await client(server).createTable(TABLE);
    const { partitions, events } = await one.next();
    assert.deepEqual([partitions.length, events[0].event], [1, 'tableCreated']);
    const other = await streamOf(server);
    const whole = await other.next();
    assert.deepEqual([whole.partitions, whole.events], [partitions, events]);
    await client(server).putItem({ TableName, Item: { title: { S: 'Rush' } } });
    for (const { next } of [one, other]) assert.equal((await next()).messages.length, 3);
    other.leave();
    assert.deepEqual(await server.stop(), { code: 0, signal: null });
    assert.equal(await one.next(), undefined);
  });

  test('whoever comes just after something has happened is told of it once', async (t) => {
    const db = await Snowglobe.open({ storage: 'memory' });
    const { serve } = await load('tools/cli/listener/server.js');
    const server = await serve(db.httpEndpoint(), { port: 0, watch: db.cluster });
    t.after(async () => {
      await server.stop();
      await db.close();
    });
    const one = await streamOf({ endpoint: server.url });
    await one.next();
    // The first client is told of it a moment later.
    await db.createTable(TABLE);
    const other = await streamOf({ endpoint: server.url });
    await one.next();
    await db.deleteTable({ TableName });
    const told = [];
    while (told.at(-1) !== 'tableDeleted') told.push(...(await other.next()).events.map(({ event }) => event));
    assert.deepEqual(told, ['tableCreated', 'tableDeleted']);
    one.leave();
    other.leave();
  });

  test('pages of other sites see nothing, and without --control nobody is promised it', async (t) => {
    const server = await startServer('--memory');
    t.after(() => server.stop());
    const { port } = new URL(server.endpoint);
    for (const headers of [{ origin: 'https://other.example' }, { origin: 'null' }, { host: `other.example:${port}` }]) {
      assert.equal((await streamOf(server, headers)).status, 403, JSON.stringify(headers));
    }
    const own = await streamOf(server, { origin: server.endpoint });
    assert.equal((await own.next()).control, false);
    own.leave();
  });
});
