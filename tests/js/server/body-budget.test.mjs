// The memory budget of request bodies: its rules, and a server whose clients send too much, stall or leave.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect } from 'node:net';
import { Readable } from 'node:stream';
import { describe, test } from 'node:test';
import { gzipSync } from 'node:zlib';
import { BodyBudget } from '../../../target/js/tools/cli/listener/body-budget.js';
import { readBody } from '../../../target/js/tools/cli/listener/request-body.js';
import { startServer } from '../../../target/js/tools/cli/listener/server.js';
import { send } from '../access/support.mjs';

const MB = 1024 * 1024;

test('a body that is buffered as several chunks is read whole', async () => {
  const request = Object.assign(new Readable({ read() {} }), { headers: { 'content-length': '6' }, socket: {} });
  for (const chunk of ['ab', 'cd', 'ef']) request.push(chunk);
  assert.equal(String((await readBody(request, new BodyBudget())).bytes), 'abcdef');
});

describe('the budget', () => {
  function setUp(t) {
    t.mock.timers.enable({ apis: ['setInterval'] });
    const budget = new BodyBudget();
    const upload = (bytes, buffered = 0) => {
      const own = { state: 'waiting', length: buffered };
      own.claim = budget.claim(bytes, {
        buffered,
        received: () => own.length,
        resume: () => Object.assign(own, { state: 'reading' }),
        reject: (state) => Object.assign(own, { state }),
      });
      return own;
    };
    const pass = (seconds, eachTick = () => {}) => {
      for (let ticks = 0; ticks < seconds * 2; ticks += 1) {
        eachTick();
        t.mock.timers.tick(500);
      }
    };
    return { upload, uploads: (count, ...given) => Array.from({ length: count }, () => upload(...given)), pass };
  }

  test('it counts bytes, and a body that has been read keeps only its length', (t) => {
    const { upload, uploads, pass } = setUp(t);
    const [first, ...others] = [upload(16 * MB), ...uploads(32, MB)];
    const late = upload(15 * MB);
    assert.deepEqual([others.at(-1).state, late.state], ['reading', 'waiting']);
    first.claim.keep(MB);
    const last = upload(MB);
    assert.deepEqual([late.state, last.state], ['reading', 'waiting']);
    // Requests that are being executed are not stalled uploads.
    for (const { claim } of [late, ...others]) claim.keep(16 * MB);
    pass(10);
    assert.deepEqual([late.state, last.state], ['reading', 'waiting']);
    first.claim.release();
    assert.equal(last.state, 'reading');
  });

  test('an upload is ended only if it is too slow while another waits', (t) => {
    const { uploads, pass } = setUp(t);
    const [stalled, dripping, steady] = uploads(3, 16 * MB);
    pass(30);
    assert.equal(stalled.state, 'reading');
    const waiting = uploads(2, 16 * MB);
    const progress = () => {
      dripping.length += 1_000;
      steady.length += MB / 4;
    };
    pass(1.5, progress);
    assert.equal(waiting[0].state, 'waiting');
    pass(0.5, progress);
    for (const { state } of [stalled, dripping]) assert.match(state, /too slowly/);
    for (const { state } of [steady, ...waiting]) assert.equal(state, 'reading');
  });

  test('a request does not wait for all stalled ones before it, and the oldest does not starve', (t) => {
    const { upload, uploads, pass } = setUp(t);
    const stalled = uploads(60, 16 * MB);
    const healthy = upload(16 * MB);
    pass(2);
    assert.deepEqual([healthy.state, stalled[3].state], ['reading', 'reading']);
  });

  test('the queue is bounded, and an upload that leaves it frees its place', (t) => {
    const { upload, uploads } = setUp(t);
    const queued = uploads(3 + 128, 16 * MB, MB / 2).at(-1);
    assert.equal(queued.state, 'waiting');
    assert.match(upload(MB).state, /^Too many/);
    queued.claim.release();
    assert.equal(upload(MB).state, 'waiting');
  });
});

describe('a server', () => {
  const LARGE = Buffer.alloc(15 * MB, 'x');
  const PACKED = gzipSync(LARGE);
  const post = (url, body, headers) => send(url, { method: 'POST', headers, body });
  const head = (length, more = '') => `POST / HTTP/1.1\r\nHost: x\r\nContent-Length: ${length}\r\n${more}\r\n`;

  /** It responds with the length of each body, after `execute`. */
  async function serve(t, execute = () => {}) {
    const answer = async ({ body }) => {
      await execute(body);
      return { status: 200, headers: {}, body: String(body.length) };
    };
    const { url, stop } = await startServer({ port: 0 }, () => ({ answer }));
    const sockets = [];
    t.after(() => {
      for (const socket of sockets) socket.destroy();
      return stop();
    });
    const open = () => sockets[sockets.push(connect(Number(new URL(url).port), '127.0.0.1').setEncoding('latin1')) - 1];
    return { url, open };
  }

  /** A server whose first three large requests use up the budget until `proceed()`. */
  async function fullServer(t, onRequest = () => {}) {
    const [full, gate] = [Promise.withResolvers(), Promise.withResolvers()];
    let held = 0;
    const server = await serve(t, (body) => {
      onRequest(body);
      if (body.length < MB) return undefined;
      if (++held === 3) full.resolve();
      return gate.promise;
    });
    const first = Array.from({ length: 3 }, () => post(server.url, PACKED, { 'content-encoding': 'gzip' }));
    await full.promise;
    return { ...server, held: () => held, proceed: () => Promise.all([...first, gate.resolve()]) };
  }

  test('large bodies of every kind wait and then arrive whole, while small ones pass', async (t) => {
    const { url, held, proceed } = await fullServer(t);
    const large = [
      post(url, PACKED, { 'content-encoding': 'gzip' }),
      post(url, LARGE, { 'transfer-encoding': 'chunked' }),
      post(url, LARGE),
      post(url, PACKED, { 'content-encoding': 'gzip' }),
    ];
    const small = LARGE.subarray(0, MB / 2);
    for (let round = 0; round < 5; round += 1) {
      assert.equal((await post(url, small)).text, `${small.length}`);
      assert.equal((await post(url, gzipSync(small), { 'content-encoding': 'gzip' })).text, `${small.length}`);
    }
    assert.equal(held(), 3);
    await proceed();
    for (const { text } of await Promise.all(large)) assert.equal(text, `${LARGE.length}`);
  });

  test('a request does not overtake one that waits on its connection', async (t) => {
    const lengths = [];
    const { url, open, proceed } = await fullServer(t, (body) => lengths.push(body.length));
    const socket = open();
    const last = `${head(2, 'Connection: close\r\n')}{}`;
    socket.write(Buffer.concat([Buffer.from(head(PACKED.length, 'Content-Encoding: gzip\r\n')), PACKED, Buffer.from(last)]));
    await post(url, 'x');
    await proceed();
    await socket.toArray();
    assert.deepEqual(lengths.slice(3), [1, LARGE.length, 2]);
  });

  test('a stalled upload gets a retryable error, and is not executed', async (t) => {
    const lengths = [];
    const { url, open } = await serve(t, (body) => lengths.push(body.length));
    const stalled = Array.from({ length: 4 }, open);
    for (const socket of stalled) socket.write(`${head(16 * MB)}{`);
    const [response] = await Promise.race(stalled.map((socket) => once(socket, 'data')));
    assert.match(response, /^HTTP\/1\.1 503 .*connection: close.*#ServiceUnavailable/is);
    assert.equal((await post(url, LARGE)).status, 200);
    assert.deepEqual(lengths, [LARGE.length]);
  });

  test('clients that leave, corrupt bodies and failed requests return their share', async (t) => {
    t.mock.method(console, 'error', () => {});
    // No stall is detected, so a share that was not returned would block the last request.
    t.mock.timers.enable({ apis: ['setInterval'] });
    const { url, open } = await serve(t, (body) => assert.notEqual(body.length, LARGE.length));
    for (let round = 0; round < 3; round += 1) {
      await once(
        open()
          .end(`${head(16 * MB)}{`)
          .resume(),
        'close',
      );
      assert.equal((await post(url, PACKED.subarray(0, 5_000), { 'content-encoding': 'gzip' })).text, '0');
      assert.equal((await post(url, PACKED, { 'content-encoding': 'gzip' })).status, 500);
    }
    assert.equal((await post(url, LARGE.subarray(1))).status, 200);
  });
});
