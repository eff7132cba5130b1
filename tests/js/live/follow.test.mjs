// followLive() on a fake WebSocket, with mocked timers.

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { followLive } from 'snowglobe/live';
import { packageRoot } from '../../support/package.mjs';

const URL = 'wss://example.test/live';
const settled = () => new Promise(setImmediate);
const result = (...ids) => ({
  kind: 'result',
  shape: 'items',
  count: ids.length,
  items: ids.map((S) => ({ id: { S } })),
  ping: 'hi',
});

function follow(t, url = URL, handler = () => {}) {
  const seen = { sockets: [], results: [], errors: [] };
  t.mock.timers.enable({ apis: ['setTimeout'] });
  t.mock.method(Math, 'random', () => 1);
  globalThis.WebSocket = class {
    sent = [];
    isClosed = false;

    constructor(url) {
      this.url = url;
      seen.sockets.push(this);
    }

    send(text) {
      this.sent.push(text);
    }

    close() {
      this.isClosed = true;
    }

    receive(message) {
      this.onmessage({ data: typeof message === 'string' ? message : JSON.stringify({ snowglobe: 1, ...message }) });
    }
  };
  const onResult = (value) => {
    seen.results.push(value);
    handler();
  };
  return { ...seen, stop: followLive(url, onResult, (error) => seen.errors.push(error)), tick: (ms) => t.mock.timers.tick(ms) };
}

test('snowglobe/live is one file of less than 5,000 bytes', () => {
  const script = readFileSync(join(packageRoot, 'dist', 'live.js'));
  assert.ok(script.length < 5000, `${script.length} bytes`);
  assert.doesNotMatch(String(script), /\bimport\b|WebAssembly/);
});

test('arguments are checked, and an HTTP URL is converted', (t) => {
  assert.equal(follow(t, 'https://example.test/live?a=1#top').sockets[0].url, 'wss://example.test/live?a=1');
  const handler = () => {};
  for (const args of [
    [URL],
    [URL, handler, 5],
    [undefined, handler],
    ['ftp://example.test', handler],
    ['/relative', handler],
  ]) {
    assert.throws(() => followLive(...args), TypeError);
  }
});

test('a silent connection gets a ping, and a dead one is replaced', (t) => {
  const { sockets, results, tick } = follow(t);
  sockets[0].receive(result('a'));
  tick(20_000);
  sockets[0].receive('the response to the ping');
  tick(20_000);
  assert.deepEqual([sockets[0].sent, sockets[0].isClosed], [['hi', 'hi'], false]);
  tick(20_000);
  assert.ok(sockets[0].isClosed);
  tick(250);
  // This one never opens.
  tick(40_000);
  tick(500);
  assert.equal(sockets.length, 3);
  sockets[0].receive(result('late'));
  sockets[2].receive(result('a'));
  assert.deepEqual(results, [{ Items: [{ id: 'a' }], Count: 1 }]);
});

test('reconnection backs off to 30 seconds, and starts again after a result', (t) => {
  const { sockets, errors, tick } = follow(t);
  const failures = [
    (socket) => socket.onerror(),
    (socket) => socket.onclose({ code: 1006 }),
    (socket) => socket.receive({ kind: 'error', name: 'ServiceUnavailable', status: 503 }),
  ];
  const reconnectsAfter = (ms) => {
    const { length } = sockets;
    failures[length % 3](sockets.at(-1));
    tick(ms - 1);
    assert.equal(sockets.length, length);
    tick(1);
    assert.equal(sockets.length, length + 1);
  };
  for (const ms of [250, 500, 1000, 2000, 4000, 8000, 16_000, 30_000, 30_000]) reconnectsAfter(ms);
  sockets.at(-1).receive(result());
  reconnectsAfter(250);
  assert.deepEqual(errors, []);
});

test('the application rejects a client with a close code', (t) => {
  const { sockets, errors, tick } = follow(t);
  sockets[0].onclose({ code: 4001, reason: 'Signed out' });
  tick(60_000);
  assert.deepEqual([sockets.length, errors.map(({ code, message }) => [code, message])], [1, [[4001, 'Signed out']]]);
});

test('a URL function is called for each connection, and retried if it fails', async (t) => {
  let calls = 0;
  const { sockets, tick } = follow(t, async () => (++calls === 1 ? assert.fail('offline') : `${URL}?token=${calls}`));
  await settled();
  tick(250);
  await settled();
  sockets[0].onerror();
  tick(500);
  await settled();
  assert.deepEqual(
    sockets.map(({ url }) => url),
    [`${URL}?token=2`, `${URL}?token=3`],
  );
});

test('foreign messages and those of later versions are ignored', (t) => {
  const { sockets, results, errors } = follow(t);
  for (const message of ['null', '{', '{"kind":"error"}', { kind: 'later' }, { ...result('a'), added: 1 }])
    sockets[0].receive(message);
  assert.deepEqual([results.length, errors], [1, []]);
});

const MOMENTS = {
  'while connecting': () => {},
  'while connected': ({ sockets }) => sockets[0].receive(result('a')),
  'while waiting to reconnect': ({ sockets }) => sockets[0].onerror(),
};

async function assertStopped({ sockets, results, errors, tick }) {
  const before = [sockets.length, results.length, []];
  await settled();
  for (const socket of sockets) {
    socket.receive(result('late'));
    socket.onclose({ code: 1008 });
    socket.onerror();
  }
  tick(600_000);
  await settled();
  assert.deepEqual([sockets.length, results.length, errors], before);
  assert.ok(sockets.every(({ isClosed }) => isClosed));
}

for (const [moment, reach] of Object.entries(MOMENTS)) {
  test(`stop() ${moment}`, (t) => {
    const client = follow(t);
    reach(client);
    client.stop();
    client.stop();
    return assertStopped(client);
  });
}

test('stop() in the handler', (t) => {
  const client = follow(t, URL, () => client.stop());
  client.sockets[0].receive(result('a'));
  return assertStopped(client);
});

for (const turns of [0, 1]) {
  test(`stop() ${turns} microtasks after a URL function has returned an invalid URL`, async (t) => {
    const client = follow(t, () => 'ftp://example.test');
    if (turns > 0) await undefined;
    client.stop();
    await assertStopped(client);
  });
}
