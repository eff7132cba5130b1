// acceptLive() in workerd, with followLive() in Node and in browsers.

import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { isDeepStrictEqual } from 'node:util';
import { Snowglobe } from 'snowglobe';
import { connect } from 'snowglobe/cloudflare/client';
import { followLive } from 'snowglobe/live';
import { generator, randomItem } from '../../js/support/random.mjs';
import { inEachBrowser, serveSite } from '../../support/browsers.mjs';
import { scaled } from '../../support/scale.mjs';
import { posts } from './tables.mjs';
import { bundle, here, json, startWorkerd, worker } from './workers.mjs';

const { TableName } = posts;
const ALL = { TableName };
/** The host hibernates an object after ten seconds without events. */
const IDLE_MS = 11_000;

/** By URL, each connection's messages. */
const connections = new Map();

globalThis.WebSocket = class extends WebSocket {
  messages = [];

  constructor(url) {
    super(url);
    const { pathname, search } = new URL(url);
    connections.get(pathname + search)?.push(this.messages);
    this.addEventListener('message', ({ data }) => this.messages.push(data));
  }
};

let modules;
let shared;
before(async () => {
  modules = await bundle({ entryPoints: [here('live-worker.mjs')] });
  shared = startWorkerd(worker(modules, ['Board']));
});
after(() => shared.dispose());

async function until(read, expected) {
  const deadline = Date.now() + 60_000;
  while (!isDeepStrictEqual(await read(), expected) && Date.now() < deadline) await sleep(2);
  assert.deepEqual(await read(), expected);
}

/** A new object. `workerd` returns the process that serves it. */
function board(t, workerd = () => shared) {
  const name = randomUUID();
  const post = (method, body) => workerd().dispatchFetch(`http://worker/${name}/${method}`, { method: 'POST', body });
  const snowglobe = async (frame) => new Uint8Array(await (await post('snowglobe', frame)).arrayBuffer());
  const connection = connect({ idFromName: String, get: () => ({ snowglobe }) }, name);
  const doc = connection.documentClient();
  const pathOf = (query) =>
    `/${name}/live?${new URLSearchParams({ query: typeof query === 'string' ? query : JSON.stringify(query), client: randomUUID() })}`;
  const urlOf = async (path) => new URL(path, await workerd().ready).href;
  return {
    connection,
    doc,
    url: (query) => urlOf(pathOf(query)),
    call: (method) => json(post(method)),
    put: (id, more) => doc.put({ TableName, Item: { topic: 'a', id, ...more } }),
    follow(query) {
      const path = pathOf(query);
      const client = { results: [], errors: [], connections: [] };
      connections.set(path, client.connections);
      client.stop = followLive(
        () => urlOf(path),
        (result) => client.results.push(result),
        (error) => client.errors.push(error),
      );
      client.counts = () => client.results.map(({ Count }) => Count);
      t.after(client.stop);
      return client;
    },
    async socket(query) {
      const socket = new WebSocket((await urlOf(pathOf(query))).replace('http', 'ws'));
      t.after(() => socket.close());
      await once(socket, 'open');
      return socket;
    },
  };
}

const topic = { TableName, KeyConditionExpression: 'topic = :t', ExpressionAttributeValues: { ':t': 'a' } };
const QUERIES = [
  { TableName, Key: { topic: 'a', id: 1 } },
  topic,
  { ...topic, Limit: 2, ScanIndexForward: false },
  { ...topic, IndexName: 'byVotes', Limit: 3 },
  { ...topic, Select: 'COUNT' },
  { TableName, IndexName: 'byAuthor', KeyConditionExpression: 'author = :a', ExpressionAttributeValues: { ':a': 'ada' } },
  ALL,
  { TableName, ProjectionExpression: 'author' },
  { TableName, FilterExpression: 'votes > :v', ExpressionAttributeValues: { ':v': 4 }, Limit: 4 },
];

const EVERY_TYPE = {
  ...{ s: '', n: -1.5, big: 10n ** 37n, b: Uint8Array.of(0, 255), yes: true, no: false, none: null, l: [[], {}] },
  ...{ ss: new Set(['z', 'é', '']), ns: new Set([3, 0, 2n ** 64n]), bs: new Set([Uint8Array.of(2), Uint8Array.of(1)]) },
  m: JSON.parse('{ "__proto__": { "S": 0 }, "B": "\\u2028\\"" }'),
};

describe('live queries', { concurrency: true }, () => {
  test('a socket outlasts hibernation: a wake sends nothing, and a change is sent', async (t) => {
    const { call, put, follow, socket, doc } = board(t);
    await put(1, { ...EVERY_TYPE, author: 'ada', votes: 5 });
    await put(2, { votes: 5 });
    await doc.update({
      TableName,
      Key: { topic: 'a', id: 2 },
      UpdateExpression: 'SET z = :v, a = :v',
      ExpressionAttributeValues: { ':v': 1 },
    });
    const clients = [...QUERIES, 'largest'].map(follow);
    const [pinging, chat] = [await socket(ALL), await socket('chat')];
    await until(() => clients.every(({ results }) => results.length === 1) && pinging.messages.length, 1);

    const hibernate = async () => {
      const instance = await call('instance');
      for (let attempt = 1; attempt <= 3; attempt += 1) {
        // Pings do not keep the object awake.
        await sleep((attempt * IDLE_MS) / 2);
        pinging.send(JSON.parse(pinging.messages[0]).ping);
        await sleep((attempt * IDLE_MS) / 2);
        if ((await call('instance')) !== instance) return;
      }
      assert.fail('the object did not hibernate');
    };
    await hibernate();
    assert.equal(pinging.messages[1], 'snowglobe:pong');
    // This follows every message that the wake has sent.
    chat.send('awake');
    for (const { connections } of clients) {
      await until(() => connections[0].filter((text) => text !== 'snowglobe:pong').slice(1), ['ada: awake']);
    }

    await put(1, { author: 'ada', votes: 1 });
    await put(3, { author: 'bob' });
    const all = clients[QUERIES.indexOf(ALL)];
    await until(all.counts, [2, 2, 3]);
    assert.match(all.connections[0].at(-1), /"kind":"changes"/);
    for (const client of clients) await until(() => [client.results.length > 1, client.connections.length], [true, 1]);
  });

  test('a write that wakes the object is sent', async (t) => {
    const { call, put, follow } = board(t);
    const client = follow(ALL);
    await until(client.counts, [0]);
    const counts = [0];
    for (let instance = await call('instance'); counts.length === 1 || (await call('instance')) === instance;) {
      assert.ok(counts.length <= 3, 'the object did not hibernate');
      await sleep(counts.length * IDLE_MS);
      await put(counts.length);
      counts.push(counts.length);
      await until(client.counts, counts);
    }
    assert.equal(client.connections.length, 1);
    assert.equal(await call('journalValues'), 1, 'the wake has continued with the kept engine');
  });

  test('results equal those of doc.live()', async (t) => {
    const { doc, follow } = board(t);
    const db = await Snowglobe.open({ storage: 'memory' });
    t.after(() => db.close());
    await db.createTable(posts);
    const local = db.documentClient();
    const expected = [];
    for (const [at, query] of QUERIES.entries()) local.live(query, (result) => expected.splice(at, 1, result));
    const clients = QUERIES.map(follow);
    const random = generator(Number(process.env.LIVE_SEED ?? 1));
    const key = () => ({ topic: random.pick(['a', 'a', 'b']), id: random.below(6) });
    const item = (value) => ({ ...key(), author: random.pick(['ada', 'bob']), votes: random.below(10), value });
    const writes = [
      () => ['put', { TableName, Item: item(randomItem(random, 2)) }],
      () => ['put', { TableName, Item: item(EVERY_TYPE) }],
      () => ['delete', { TableName, Key: key() }],
      () => ['update', { TableName, Key: key(), UpdateExpression: 'ADD votes :n', ExpressionAttributeValues: { ':n': 3 } }],
      () => ['transactWrite', { TransactItems: [1, 2, 3].map((n) => ({ Put: { TableName, Item: item(n) } })) }],
    ];
    for (let step = 0; step < scaled(50, 100); step += 1) {
      const [method, input] = random.pick(writes)();
      const outcome = (client) =>
        client[method](input).then(
          () => 'ok',
          ({ name }) => name,
        );
      assert.equal(await outcome(doc), await outcome(local));
      await until(() => clients.map(({ results }) => results.at(-1)), expected);
    }
    for (const { results, errors } of clients) {
      assert.deepEqual([results.length > 2, errors], [true, []]);
      assert.ok(
        results.every((result, at) => !isDeepStrictEqual(result, results[at - 1])),
        'each call has a new result',
      );
    }
  });

  test('the client reconnects after a reset and a restart, and calls its handler only for a change', async (t) => {
    const resourcePersistencePath = await mkdtemp(join(tmpdir(), 'snowglobe-live-'));
    const start = () => startWorkerd({ ...worker(modules, ['Board']), resourcePersistencePath });
    let workerd = start();
    t.after(() => workerd.dispose().then(() => rm(resourcePersistencePath, { recursive: true })));
    const { call, put, follow } = board(t, () => workerd);
    await put(1, EVERY_TYPE);
    await put(2);
    // The second result has equal items.
    const clients = [ALL, { TableName, ProjectionExpression: 'topic' }].map(follow);
    const connected = (times) =>
      until(() => clients.map(({ connections }) => connections.filter(({ length }) => length > 0).length), [times, times]);
    await connected(1);
    await call('reset');
    await connected(2);
    await workerd.dispose();
    workerd = start();
    await connected(3);
    await put(3);
    for (const client of clients) await until(client.counts, [2, 3]);
    assert.equal(clients[0].results[1].Items[0], clients[0].results[0].Items[0]);
  });

  test('an invalid query reaches `failed`, and the client does not reconnect', async (t) => {
    const { call, connection, follow } = board(t);
    const deleted = follow(ALL);
    await until(deleted.counts, [0]);
    const cases = [
      [follow({ TableName: 'Missing' }), 'ResourceNotFoundException', /not found/],
      [follow({ TableName, FilterExpression: '((' }), 'ValidationException', /Invalid FilterExpression/],
      [follow({ TableName, Key: { id: 1 } }), 'ValidationException', /key/],
      [follow(null), 'ValidationException', /./],
      [follow('oversized'), 'ValidationException', /the limit is 16000/],
    ];
    await until(() => cases.map(([{ errors }]) => errors.length), [1, 1, 1, 1, 1]);
    await connection.deleteTable({ TableName });
    await until(() => call('sockets'), 0);
    // Longer than the first reconnection delay.
    await sleep(400);
    for (const [{ errors, connections }, name, message] of [...cases, [deleted, 'ResourceNotFoundException', /not found/]]) {
      assert.deepEqual([errors.map((error) => error.name), connections.length], [[name], 1]);
      assert.match(errors[0].message, message);
      assert.doesNotMatch(connections[0].join(), /hint|The table/i);
    }
  });

  test('a result of more than 4 MB ends its query, and no other', async (t) => {
    const { put, follow } = board(t);
    const [growing, counting] = [ALL, { TableName, Select: 'COUNT' }].map(follow);
    await until(() => [growing.counts(), counting.counts()], [[0], [0]]);
    for (let id = 1; id <= 11; id += 1) await put(id, { text: 'x'.repeat(400_000) });
    for (const { errors } of [growing, follow(ALL)]) {
      await until(
        () => errors.map(({ name, message }) => [name, /exceeds 4 MB/.test(message)]),
        [['ValidationException', true]],
      );
    }
    await until(() => [growing.counts().at(-1), counting.counts().at(-1)], [10, 11]);
  });

  test('destroy() ends the queries, and a later one finds the new database', async (t) => {
    const { call, put, follow } = board(t);
    await put(1);
    const client = follow(ALL);
    await until(client.counts, [1]);
    await call('destroy');
    await until(() => client.errors.map(String), ['ResourceNotFoundException: The database was deleted']);
    const later = follow(ALL);
    await until(later.counts, [0]);
    await put(2);
    await until(later.counts, [0, 1]);
    assert.deepEqual([client.counts(), client.connections.length], [[1], 1]);
  });

  test('many sockets share one query, and leave it one by one', async (t) => {
    const { call, put, follow } = board(t);
    const clients = Array.from({ length: 40 }, () => follow(ALL));
    for (const client of clients) await until(client.counts, [0]);
    await put(1);
    for (const client of clients) await until(client.counts, [0, 1]);
    assert.equal(await call('openQueries'), 1);
    for (const client of clients.slice(0, -1)) client.stop();
    await until(() => call('sockets'), 1);
    await put(2);
    await until(clients.at(-1).counts, [0, 1, 2]);
    assert.deepEqual(clients[0].counts(), [0, 1]);
    clients.at(-1).stop();
    await until(() => call('sockets'), 0);
    assert.equal(await call('openQueries'), 0);
    await put(3);
    await until(follow(ALL).counts, [3]);
  });

  test("the application's sockets, handler and automatic response work beside live queries", async (t) => {
    const { call, put, follow, socket } = board(t);
    const client = follow(ALL);
    await until(client.counts, [0]);
    const chat = await socket('chat');
    chat.send('ping');
    await until(() => chat.messages, ['ada: ping']);
    await call('setAutoResponse');
    const later = await socket(ALL);
    await until(() => later.messages.map((text) => JSON.parse(text).ping), ['anybody?']);
    chat.send('anybody?');
    await put(1);
    await until(client.counts, [0, 1]);
    await until(() => chat.messages, ['ada: ping', 'here']);
    chat.close(1000);
    assert.equal((await once(chat, 'close'))[0].wasClean, true);
  });

  test('a request that is not an upgrade fails in the runtime, and does not disturb the query', async (t) => {
    const { follow, put, url } = board(t);
    const response = await fetch(await url(ALL));
    assert.equal(response.status, 500);
    assert.match(await response.text(), /Upgrade: websocket/);
    const client = follow(ALL);
    await until(client.counts, [0]);
    await put(1);
    await until(client.counts, [0, 1]);
  });
});

inEachBrowser('followLive()', (browser) => {
  browser.test('gets results, reconnects and reports an error', async (t) => {
    const { call, put, url } = board(t);
    const tab = await browser.open((await serveSite(t)).address);
    await tab.evaluate(
      async (valid, invalid) => {
        const { followLive } = await import('/dist/live.js');
        globalThis.seen = { results: [], errors: [] };
        followLive(valid, ({ Items }) => seen.results.push(Items.map(({ b }) => [...b]).join()));
        followLive(
          invalid,
          () => {},
          ({ name }) => seen.errors.push(name),
        );
      },
      await url(ALL),
      await url({ TableName: 'Missing' }),
    );
    const sees = (...results) => until(() => tab.evaluate(() => seen), { results, errors: ['ResourceNotFoundException'] });
    await sees('');
    await put(1, { b: Uint8Array.of(0, 255) });
    await sees('', '0,255');
    await call('reset');
    await put(2, { b: Uint8Array.of(7) });
    await sees('', '0,255', '0,255,7');
  });
});
