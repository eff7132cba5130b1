// Live queries over HTTP: what equal queries share, and what each client has for itself.

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { get } from 'node:http';
import { createInterface } from 'node:readline';
import { test } from 'node:test';
import { setImmediate as turn } from 'node:timers/promises';
import { Snowglobe } from 'snowglobe';
import { serve } from '../../../target/js/tools/cli/listener/server.js';
import { LiveQueries } from '../../../target/js/tools/server/live.js';
import { fruit } from '../access/support.mjs';

const { TableName } = fruit;
const pathOf = (query) => `/_snowglobe/live?${new URLSearchParams({ query: JSON.stringify(query) })}`;
const resultIn = (event) => JSON.parse(new TextDecoder().decode(event).slice('data: '.length));

async function opened(t) {
  const db = await Snowglobe.open({ storage: 'memory' });
  t.after(() => db.close());
  await db.createTable(fruit);
  const counts = { opened: 0, closed: 0 };
  const live = (...given) => {
    counts.opened += 1;
    const stop = db.live(...given);
    return () => {
      counts.closed += 1;
      stop();
    };
  };
  const queries = new LiveQueries({ live, httpEndpoint: () => db.httpEndpoint() });
  /** A client that accepts the next event at once, unless it is slow. */
  const subscribe = async (query, state = {}) => {
    const client = { events: [], failures: [], ...state };
    client.leave = queries
      .answer({ path: pathOf(query) }, async () => client.denial)
      .subscribe({
        sendShared: (event, onSent) => {
          client.events.push(event);
          if (client.isSlow) client.resume = onSent;
          else onSent();
        },
        send: (data) => client.failures.push(JSON.parse(data).name),
        end: () => client.leave(),
      });
    await turn();
    return client;
  };
  const put = (id, more) => db.putItem({ TableName, Item: { id: { S: id }, ...more } }).then(() => turn());
  return { db, counts, subscribe, put };
}

test('equal queries share a subscription and the bytes of each result, until the last client leaves', async (t) => {
  const { counts, subscribe, put } = await opened(t);
  const first = await subscribe({ TableName, Limit: 5 });
  const late = await subscribe({ Limit: 5, TableName });
  const other = await subscribe({ TableName, Select: 'COUNT' });
  await put('fig', { seed: { B: new Uint8Array([0, 1]) } });
  assert.deepEqual(first.events.map(resultIn), [
    { Items: [], Count: 0 },
    { Items: [{ id: { S: 'fig' }, seed: { B: 'AAE=' } }], Count: 1 },
  ]);
  for (const at of [0, 1]) assert.equal(late.events[at], first.events[at]);
  assert.deepEqual(other.events.map(resultIn), [{ Count: 0 }, { Count: 1 }]);
  first.leave();
  await put('fig');
  assert.deepEqual([first.events.length, resultIn(late.events[2]).Items], [2, [{ id: { S: 'fig' } }]]);
  assert.deepEqual(counts, { opened: 2, closed: 0 });
  late.leave();
  await subscribe({ TableName, Limit: 5 });
  assert.deepEqual(counts, { opened: 3, closed: 1 });
});

test('each client of a shared query is authorized for itself', async (t) => {
  const { subscribe, put } = await opened(t);
  const denial = { name: 'AccessDeniedException', message: '' };
  const [allowed, revoked] = [await subscribe({ TableName }), await subscribe({ TableName })];
  const denied = await subscribe({ TableName }, { denial });
  revoked.denial = denial;
  await put('fig');
  assert.deepEqual(
    [allowed, revoked, denied].map(({ events, failures }) => [events.length, ...failures]),
    [[2], [1, denial.name], [0, denial.name]],
  );
});

test('an error ends all clients, and the next client starts a new query', async (t) => {
  const { db, subscribe } = await opened(t);
  const clients = [await subscribe({ TableName }), await subscribe({ TableName }, { isSlow: true })];
  await db.deleteTable({ TableName });
  await turn();
  clients.push(await subscribe({ TableName }));
  for (const { failures } of clients) assert.deepEqual(failures, ['ResourceNotFoundException']);
  await db.createTable(fruit);
  assert.equal((await subscribe({ TableName })).events.length, 1);
});

test('a slow client skips to the newest result, and does not delay others', async (t) => {
  const { subscribe, put } = await opened(t);
  const [slow, fast] = [await subscribe({ TableName }, { isSlow: true }), await subscribe({ TableName })];
  for (const id of 'abc') await put(id);
  slow.resume();
  await turn();
  const counts = ({ events }) => events.map((event) => resultIn(event).Count);
  assert.deepEqual(
    [counts(slow), counts(fast)],
    [
      [0, 3],
      [0, 1, 2, 3],
    ],
  );
});

test('a socket that is not read stays open, and gets the newest result in the end', async (t) => {
  const { db, put } = await opened(t);
  const text = { S: 'x'.repeat(350_000) };
  for (const id of 'abcdefghijklmnop') await put(id, { text });
  const server = await serve(db.httpEndpoint(), { port: 0, live: db });
  const [response] = await once(get(server.url + pathOf({ TableName })), 'response');
  t.after(() => server.stop());
  // 560 MB in all, which no socket buffers.
  for (let n = 0; n < 100; n += 1) await put(`${n}`);
  let events = 0;
  for await (const line of createInterface({ input: response })) {
    if (line.startsWith('data: ')) events += 1;
    if (line.endsWith('"Count":116}')) {
      assert.ok(events < 20, `${events} events`);
      return void response.destroy();
    }
  }
  assert.fail('the server has closed the stream');
});
