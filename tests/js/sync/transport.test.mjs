// The transport and the scheduler of a replica, on mock timers. Real sockets are in tests/runtimes/sync.test.mjs.

import assert from 'node:assert/strict';
import { getEventListeners } from 'node:events';
import { afterEach, beforeEach, describe, test } from 'node:test';
import { setImmediate as settle } from 'node:timers/promises';

const [SECOND, MINUTE, HOUR] = [1000, 60_000, 3_600_000];
const timers = new Set();
let now = 0;

// The package captures the timers when it is imported. Those of node:test cannot list what is pending.
const real = { setTimeout, clearTimeout };
globalThis.setTimeout = (work, ms) => {
  assert.ok(ms >= 0 && ms < 2 ** 31);
  const timer = { work, at: now + ms, unref: () => Object.assign(timer, { isBackground: true }) };
  timers.add(timer);
  return timer;
};
globalThis.clearTimeout = (timer) => timers.delete(timer);
performance.now = () => now;
const { linkOf } = await import('../../../target/js/integrations/sync/replica/transport.js');
const { Scheduler } = await import('../../../target/js/integrations/sync/replica/scheduler.js');
Object.assign(globalThis, real);

async function advance(ms) {
  const end = now + ms;
  for (;;) {
    await settle();
    const [timer] = [...timers].sort((a, b) => a.at - b.at);
    if (!(timer?.at <= end)) break;
    timers.delete(timer);
    now = timer.at;
    timer.work();
  }
  now = end;
}

const ROUTE = 'https://127.0.0.1/sync?list=1';
const ENVELOPE = { protocol: 1, version: 0, user: 'ann', id: 'id' };
const partition = (list) => ({ TableName: 'Tasks', Key: { list: { S: list } } });
const never = () => new Promise(() => {});
const fail = () => Promise.reject(new Error('Offline'));
const link = (options) => linkOf({ url: ROUTE, ...options }, () => ENVELOPE);
const page = new EventTarget();
const emit = (type, fields) => page.dispatchEvent(Object.assign(new Event(type), fields));
let sockets, schedulers, session, onConnect;

class MockSocket {
  sent = [];
  constructor(url) {
    this.url = url;
    sockets.push(this);
    queueMicrotask(() => onConnect(this));
  }
  send(text) {
    this.sent.push(JSON.parse(text));
    if (!this.isSilent) queueMicrotask(() => this.hint());
  }
  hint() {
    this.onmessage({ data: 'wake' });
  }
  close() {
    this.isClosed = true;
    this.onclose();
  }
}

/** Returns an object that gets the outcome and its delay. */
function send(target, text = '{}') {
  const [outcome, start] = [{}, now];
  const record = (field) => (result) => Object.assign(outcome, { [field]: result, ms: now - start });
  target.send(text, session.signal).then(record('value'), record('error'));
  return outcome;
}

/** `run.rounds` are the start times, and `run.round` can be replaced. */
function start({ round = () => {}, lists = [], ...options } = {}) {
  const run = { rounds: [], round };
  const recorded = async () => {
    run.rounds.push(now);
    return run.round();
  };
  run.scheduler = new Scheduler({ auto: true, pollMs: 30 * SECOND, link: link(), round: recorded, ...options });
  run.scheduler.watch(lists.map(partition));
  schedulers.push(run.scheduler);
  return run;
}

async function roundsAfter(run, action, ms = 100) {
  const before = run.rounds.length;
  action();
  await advance(ms);
  return run.rounds.length - before;
}

describe('transport and scheduler', () => {
  beforeEach(() => {
    [now, sockets, schedulers, session, onConnect] = [0, [], [], new AbortController(), (socket) => socket.onopen()];
    Object.assign(globalThis, {
      fetch: fail,
      location: undefined,
      WebSocket: MockSocket,
      addEventListener: page.addEventListener.bind(page),
      removeEventListener: page.removeEventListener.bind(page),
    });
  });

  afterEach(async () => {
    for (const scheduler of schedulers) scheduler.stop();
    await settle();
    const listeners = ['online', 'pagehide', 'pageshow'].flatMap((type) => getEventListeners(page, type));
    const left = [
      ...timers,
      ...sockets.filter(({ isClosed }) => !isClosed),
      ...listeners,
      ...getEventListeners(session.signal, 'abort'),
    ];
    timers.clear();
    assert.deepEqual(left, []);
  });

  test('invalid options are named, and headers are not shown', () => {
    for (const url of [undefined, '', 5, {}, 'ws://127.0.0.1', 'localhost:80', 'http://'])
      assert.throws(() => link({ url }), /^TypeError: url is/);
    for (const transport of [null, {}, never, { send: never, watch: 1 }])
      assert.throws(() => link({ transport }), /^TypeError: transport\./);
    assert.throws(() => link({ headers: { authorization: 'secret' } }), /^TypeError(?!.*secret).*headers/);
  });

  test('each request gets new headers, and a relative URL is resolved once, also in a blob worker', async () => {
    globalThis.fetch = async (url, { headers }) => Response.json({ url, ...Object.fromEntries(headers) });
    globalThis.location = { href: 'blob:http://127.0.0.1:1/uuid' };
    let count = 0;
    const target = link({
      url: 'sync#top',
      headers: async () => ({ token: String(++count), absent: undefined, 'Content-Type': 'text/plain' }),
    });
    globalThis.location = { href: 'http://127.0.0.1:1/other/page' };
    for (const token of ['1', '2']) {
      const expected = { url: 'http://127.0.0.1:1/sync', token, 'content-type': 'application/json' };
      assert.deepEqual(JSON.parse(await target.send('{}', session.signal)), expected);
    }
  });

  test('only a sync response is returned', async () => {
    const error = (name) => JSON.stringify({ error: { name, message: 'No' } });
    for (const [status, body, name] of [
      [426, error('UpgradeRequiredException')],
      [401, error('UnauthorizedException')],
      [401, error('TokenExpiredError'), 'UnauthorizedException'],
      [401, '', 'UnauthorizedException'],
      [200, '<h1>Hotel Wi-Fi</h1>', 'ServiceUnavailable'],
      [204, null, 'ServiceUnavailable'],
      [502, '{"error":"Bad gateway"}', 'ServiceUnavailable'],
      [200, new ReadableStream({ pull: (stream) => stream.enqueue(Buffer.alloc(2 ** 22, '{')) }), 'ServiceUnavailable'],
    ]) {
      globalThis.fetch = async () => new Response(body, { status });
      assert.equal(
        await link()
          .send('{}', session.signal)
          .catch((thrown) => thrown.name),
        name ?? body,
      );
    }
  });

  test('silent headers, servers, bodies and transports time out, and the request is aborted', async () => {
    const signals = [];
    globalThis.fetch = (_, { signal }) => (signals.push(signal) === 1 ? never() : new Response(new ReadableStream()));
    const outcomes = [{ headers: never }, {}, {}, { transport: { send: never } }].map((options) => send(link(options)));
    await advance(MINUTE);
    for (const { error, ms } of outcomes) assert.deepEqual([error.name, ms], ['TimeoutError', 30 * SECOND]);
    assert.deepEqual(
      signals.map(({ aborted }) => aborted),
      [true, true],
    );
  });

  test('a slow upload and a slow download get through', async () => {
    let body;
    globalThis.fetch = async () =>
      new Response(
        new ReadableStream({
          start: (stream) => {
            body = stream;
          },
        }),
      );
    const outcome = send(link(), 'x'.repeat(2 ** 20));
    for (const byte of Buffer.from('{"❄":1}')) {
      await advance(90 * SECOND);
      body.enqueue(Uint8Array.of(byte));
    }
    body.close();
    await settle();
    assert.equal(outcome.value, '{"❄":1}');
  });

  test('timeouts lengthen the next ones up to a bound, and small exchanges restore them', async () => {
    const target = link({ transport: { send: (text) => (text === 'quick' ? '{}' : never()) } });
    for (const [quick, seconds] of [
      [0, 30],
      [0, 60],
      [0, 120],
      [0, 120],
      [20, 30],
    ]) {
      for (let count = 0; count < quick; count += 1) await target.send('quick', session.signal);
      const outcome = send(target);
      await advance(HOUR);
      assert.equal(outcome.ms, seconds * SECOND);
    }
  });

  test('a transport that throws or returns no string fails the request, and so does the end of the session', async () => {
    const outcomes = [() => JSON.parse(''), () => ({}), never].map((custom) => send(link({ transport: { send: custom } })));
    await settle();
    session.abort();
    outcomes.push(send(link({ transport: { send: assert.fail } })));
    await settle();
    assert.deepEqual(
      outcomes.map(({ error }) => error.name),
      ['SyntaxError', 'TypeError', 'AbortError', 'AbortError'],
    );
  });

  test('callers of now() share the next round, and without auto nothing else starts one', async () => {
    const ends = [];
    const run = start({ auto: false, lists: ['a'], round: () => new Promise((resolve) => ends.push(resolve)) });
    const first = run.scheduler.now();
    await settle();
    const later = [run.scheduler.now(), run.scheduler.now()];
    assert.equal(await roundsAfter(run, () => {}), 0);
    run.round = fail;
    ends[0]();
    await first;
    for (const promise of later) await assert.rejects(promise, /Offline/);
    run.scheduler.wake();
    emit('online');
    await advance(HOUR);
    assert.deepEqual([run.rounds.length, sockets.length], [2, 0]);
  });

  test('a wake-up is not lost in any microtask around the end of a round', async () => {
    const run = start({ pollMs: Infinity });
    for (let ticks = 0; ticks < 12; ticks += 1) {
      const wakeLater = async () => {
        run.round = () => {};
        for (let tick = 0; tick < ticks; tick += 1) await undefined;
        for (let count = 0; count < 3; count += 1) run.scheduler.wake();
      };
      run.round = () => void wakeLater();
      assert.equal(await roundsAfter(run, () => run.scheduler.wake(), HOUR), 2);
    }
  });

  test('writes and hints neither shorten nor postpone the jittered backoff', async () => {
    const run = start({ lists: ['a'] });
    await advance(SECOND);
    Object.assign(run, { round: fail, rounds: [] });
    while (now < 3 * MINUTE) {
      run.scheduler.wake();
      sockets[0].hint();
      await advance(250);
    }
    const gaps = run.rounds.slice(1).map((time, index) => time - run.rounds[index]);
    assert.ok(new Set(gaps).size > 10);
    for (const [index, gap] of gaps.entries()) {
      const max = Math.min(2 ** index, 15) * SECOND;
      assert.ok(gap >= max / 2 && gap <= max, `${gaps}`);
    }
    run.round = () => {};
    await run.scheduler.now();
    assert.equal(await roundsAfter(run, () => run.scheduler.wake()), 1);
  });

  test('a busy partition delays a push by at most a second', async () => {
    const run = start({ round: () => Promise.reject({ name: 'PartitionBusyException' }) });
    await advance(MINUTE);
    assert.ok(await roundsAfter(run, () => run.scheduler.wake(), SECOND));
  });

  test('a write or partition that fails is retried when it is due, and delays no other change', async () => {
    const run = start({ round: async () => new Error('Stuck'), pollMs: HOUR, retryDelayMs: () => MINUTE });
    await assert.rejects(run.scheduler.now(), /Stuck/);
    assert.equal(await roundsAfter(run, () => {}, 10 * MINUTE), 10);
    assert.equal(await roundsAfter(run, () => run.scheduler.wake()), 1);
  });

  test('the online event ends the backoff, also during a round that then fails', async () => {
    const run = start({ round: fail });
    await advance(MINUTE);
    run.round = () => {
      run.round = fail;
      emit('online');
      return fail();
    };
    assert.equal(await roundsAfter(run, () => emit('online')), 2);
  });

  test('a socket wakes the replica, slows its polls, and follows the subscriptions', async () => {
    const run = start({ lists: ['a'] });
    await advance(SECOND);
    assert.deepEqual(
      [sockets[0].url, sockets[0].sent],
      ['wss://127.0.0.1/sync?list=1', [{ ...ENVELOPE, watch: [partition('a')] }]],
    );
    assert.equal(await roundsAfter(run, () => sockets[0].hint()), 1);
    assert.equal(await roundsAfter(run, () => run.scheduler.watch([partition('a')]), HOUR), 12);
    assert.ok([...timers].every(({ isBackground }) => isBackground));
    for (const list of 'bcd') run.scheduler.watch([partition(list)]);
    await advance(SECOND);
    assert.deepEqual(
      sockets.map(({ sent }) => sent[0].watch[0].Key.list.S),
      ['a', 'd'],
    );
    await roundsAfter(run, () => run.scheduler.watch([]));
    assert.equal(await roundsAfter(run, () => {}, HOUR), 120);
  });

  test('a socket that closes or falls silent is replaced', async () => {
    const run = start({ lists: ['a'] });
    for (let count = 0; count < 5; count += 1) {
      await advance(MINUTE);
      assert.equal(await roundsAfter(run, () => sockets[count].close(), 2 * SECOND), 2);
    }
    sockets[5].isSilent = true;
    await advance(6 * MINUTE);
    assert.equal(sockets.length, 7);
  });

  for (const [title, connect] of Object.entries({
    'is rejected': (socket) => socket.onerror(),
    'never opens': () => {},
    'is never confirmed': (socket) => Object.assign(socket, { isSilent: true }).onopen(),
    'closes after its confirmation': (socket) => [socket.hint(), socket.close()],
  })) {
    test(`a socket that ${title} backs off, and the replica polls`, async () => {
      onConnect = connect;
      const { rounds } = start({ lists: ['a'] });
      await advance(HOUR);
      assert.ok(sockets.length > 10 && sockets.length < 35, `${sockets.length} sockets`);
      assert.ok(rounds.length >= 120 && rounds.length < 155, `${rounds.length} rounds`);
    });
  }

  test('a host without WebSocket polls', async () => {
    delete globalThis.WebSocket;
    assert.equal(await roundsAfter(start({ lists: ['a'] }), () => {}, HOUR), 120);
  });

  test('the socket returns with the first round after a long outage', async () => {
    onConnect = (socket) => socket.close();
    const run = start({ lists: ['a'], round: fail });
    await advance(HOUR);
    [onConnect, run.round] = [(socket) => socket.onopen(), () => {}];
    await advance(16 * SECOND);
    assert.equal(await roundsAfter(run, () => sockets.at(-1).hint()), 1);
  });

  test('a page in the back/forward cache has no socket, and catches up on its return', async () => {
    const run = start({ lists: ['a'] });
    await advance(SECOND);
    assert.equal(await roundsAfter(run, () => emit('pageshow', { persisted: false })), 0);
    await roundsAfter(run, () => emit('pagehide', { persisted: true }));
    assert.ok(sockets[0].isClosed);
    assert.ok(await roundsAfter(run, () => emit('pageshow', { persisted: true })));
    assert.equal(sockets.length, 2);
  });

  test('a custom watch gets plain keys, is retried after it fails, and may fail to stop', async (t) => {
    const stop = t.mock.fn(assert.fail);
    const attempts = [assert.fail, fail, async () => stop];
    const watch = t.mock.fn((_, wake) => {
      wake();
      return attempts.shift()();
    });
    const run = start({ lists: ['a'], link: link({ transport: { send: never, watch } }) });
    assert.equal(await roundsAfter(run, () => {}, 100 * SECOND), 4);
    const [partitions, wake] = watch.mock.calls[2].arguments;
    assert.deepEqual(partitions, [{ TableName: 'Tasks', Key: { list: 'a' } }]);
    assert.equal(await roundsAfter(run, wake), 1);
    run.scheduler.stop();
    assert.equal(await roundsAfter(run, wake, HOUR), 0);
    assert.deepEqual([watch.mock.callCount(), stop.mock.callCount()], [3, 1]);
  });

  test('a round that ends after stop() schedules nothing', async () => {
    const run = start({ lists: ['a'], round: () => run.scheduler.stop() });
    assert.equal(await roundsAfter(run, () => {}, HOUR), 1);
  });
});
