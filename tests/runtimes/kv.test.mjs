// `snowglobe/kv` and its model in workerd, in Chromium and on PostgreSQL.

import assert from 'node:assert/strict';
import { on } from 'node:events';
import { readFileSync } from 'node:fs';
import { after, before, describe, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { PostgresStorage, Snowglobe } from 'snowglobe';
import { kvTable, openKv } from 'snowglobe/kv';
import { runModel, UNKNOWN } from '../js/kv/model.mjs';
import { expectedOutcomes } from '../js/kv/nested-calls.mjs';
import { patchedStore } from '../js/kv/patched-store.mjs';
import { serveSite } from '../support/browsers.mjs';
import { launchShell } from '../support/chromium.mjs';
import { filesOf, page } from '../support/manual.mjs';
import { missingPostgres, pg, startPostgres } from '../support/postgres-server.mjs';
import { scaled } from '../support/scale.mjs';
import { bundle, here, json, startWorkerd, worker } from './connect/workers.mjs';

const SPREAD = `
  import { KvObject } from 'snowglobe/cloudflare';
  import { observed, presplit } from './shards.mjs';
  export class Spread extends observed(KvObject) {
    static spread = { binding: 'SPREAD', splitBytes: 16_384 };
  }
  export default { fetch: (_, env) => presplit(env.SPREAD, 'snowglobe', 3).then(() => Response.json(null)) };`;

const COUNTER = `
  import { openKv } from 'snowglobe/kv';
  export { KvObject } from 'snowglobe/cloudflare';
  export default { fetch: async ({ url }, env) => Response.json(await openKv(env.KV_OBJECT).increment(new URL(url).pathname)) };`;

/** Completes the guide's subclass with an archive. */
const ARCHIVED = `
  import { connect } from 'snowglobe/cloudflare';
  import { openKv } from 'snowglobe/kv';
  export default {
    async fetch(_, env) {
      const count = await openKv(env.KV_OBJECT).increment('visits');
      await connect(env.KV_OBJECT, 'snowglobe').flushArchive();
      return Response.json([count, (await env.ARCHIVE.list()).objects.length > 0]);
    },
  };`;

const ROUNDS = scaled(24, 60);

const bundleText = (contents) => bundle({ stdin: { contents, resolveDir: here('.') } });

/** Bundles a Worker whose `snowglobe/kv` lacks one rule. */
async function canaryOf(file, ...patch) {
  const contents = `${await patchedStore(...patch)}
    import { connect } from 'snowglobe/cloudflare/client';
    export const openKv = (binding) => openStore(connect(binding, 'snowglobe'), undefined, borrow, Error);`;
  function setup({ onResolve, onLoad }) {
    onResolve({ filter: /^snowglobe\/kv$/ }, ({ path }) => ({ path, namespace: 'canary' }));
    onLoad({ filter: /./, namespace: 'canary' }, () => ({ contents, resolveDir: here('.') }));
  }
  return bundle({ entryPoints: [here(`../workerd/${file}`)], plugins: [{ name: 'canary', setup }] });
}

/** A turn expires after half a second. workerd may notice the hang first, and cancel the request. */
async function assertHangs(response) {
  const answer = response.catch((error) => (/code had hung/.test(error.message) ? 'no response' : Promise.reject(error)));
  assert.equal(await Promise.race([answer, sleep(1_500, 'no response')]), 'no response');
}

describe('workerd', () => {
  let workerd;
  const send = (url, call) => json(workerd.dispatchFetch(`http://${url}`, { method: 'POST', body: JSON.stringify(call) }));
  const run = (source, rounds, options) =>
    runModel(
      ['a', 'b'].map((name) => (call) => send(`${name}/${source}`, call)),
      rounds,
      options,
    );

  // The callers move their clocks, so the objects are in other isolates.
  before(async () => {
    const guide = filesOf((await page('guide/kv')) + (await page('reference/key-value')));
    const [binding] = JSON.parse(guide['wrangler.json']).durable_objects.bindings;
    const object = { className: binding.class_name, useSQLite: true };
    const modules = await bundle({ entryPoints: [here('../workerd/kv-worker.mjs')] });
    const durableObjects = {
      KV: { ...object, scriptName: 'counter' },
      SPREAD: { className: 'Spread', scriptName: 'spread', useSQLite: true },
    };
    const requests = await bundle({ entryPoints: [here('../workerd/kv-requests.mjs')] });
    const chain = '((key, hold) => (queues[key] = Promise.resolve(queues[key]).then(hold)))(';
    const sharedTurns = await canaryOf('kv-requests.mjs', 'retry-locks', 'queues.queueOf(key).run(', chain);
    const blockedTimers = await canaryOf('kv-sections.mjs', 'transaction', 'hasTimers &&', 'count > 0 &&');
    const withCaller = { ...durableObjects, CALLER: { className: 'Caller', useSQLite: true } };
    const sections = await bundle({ entryPoints: [here('../workerd/kv-sections.mjs')] });
    const workers = [
      worker(await bundleText(COUNTER), [], { name: 'counter', durableObjects: { [binding.name]: object } }),
      worker(await bundleText(guide['live-worker.mjs']), [], { name: 'live', durableObjects: { [binding.name]: object } }),
      worker(await bundleText(guide['kv-object.mjs'] + ARCHIVED), [], {
        name: 'archived',
        durableObjects: { [binding.name]: object },
        r2Buckets: ['ARCHIVE'],
      }),
      worker(await bundleText(SPREAD), ['Spread'], { name: 'spread' }),
      ...['a', 'b'].map((name) => worker(modules, [], { name, durableObjects, r2Buckets: ['R2'] })),
      worker(requests, [], { name: 'requests', durableObjects, compatibilityFlags: ['nodejs_compat'] }),
      worker(requests, [], { name: 'plain', durableObjects }),
      worker(requests, [], { name: 'als', durableObjects, compatibilityFlags: ['nodejs_als'] }),
      worker(requests, [], { name: 'hidden', durableObjects, compatibilityFlags: ['nodejs_compat'] }),
      worker(sections, [], { name: 'sections', durableObjects: withCaller }),
      worker(sharedTurns, [], { name: 'shared-turns', durableObjects }),
      worker(blockedTimers, [], { name: 'blocked-timers', durableObjects: withCaller }),
    ];
    workerd = startWorkerd({ workers: workers.map((options) => ({ ...options, routes: [`${options.name}/*`] })) });
  });
  after(() => workerd?.dispose());

  test('the model passes on a Durable Object', () => run('KV', ROUNDS));

  test('the model passes on a spread database', async () => {
    await send('spread/');
    // Requests that are redirected keep no order, so each isolate learns the shards first.
    for (const name of ['a', 'b']) await send(`${name}/SPREAD`, { method: 'scan', key: '', aheadMs: 0 });
    await run('SPREAD', ROUNDS, { mayOvertake: true });
  });

  // Only the isolates race. Within one, a request that stalls for a second counts as cancelled, and its write may fail.
  test('the model passes on R2', () => {
    const inTurn = (name) => {
      let last = Promise.resolve();
      return (call) => {
        last = last.then(() => send(`${name}/R2`, call));
        return last;
      };
    };
    return runModel(['a', 'b'].map(inTurn), ROUNDS / 2);
  });

  test('a Worker counts, and Node reads the count through the binding', async () => {
    assert.deepEqual([await send('counter/path'), await send('counter/path')], [1, 2]);
    assert.equal(await openKv(await workerd.getDurableObjectNamespace('KV_OBJECT')).take('/path'), 2);
  });

  test("the manual's subclass sends each change of a key", async () => {
    const { webSocket } = await workerd.dispatchFetch('http://live/', { headers: { Upgrade: 'websocket' } });
    const messages = on(webSocket, 'message');
    webSocket.accept();
    await messages.next();
    await openKv(await workerd.getDurableObjectNamespace('KV_OBJECT', 'live')).set('flags/banner', 'Sale');
    for await (const [{ data }] of messages) if (data.includes('Sale')) break;
    webSocket.close();
  });

  test("the guide's subclass has an archive", async () => assert.deepEqual(await send('archived/'), [1, true]));

  test('a watcher and a missing binding are errors', async () => {
    assert.match(await send('a/KV', { method: 'watch' }), /^TypeError.*live query/);
    assert.match(await send('a/MISSING', { method: 'watch' }), /^TypeError.*binding/);
  });

  test('clearing 1,500 keys takes at most 20 RPCs, which transfer no value, and a list takes one for each megabyte', async () => {
    const { listing, clearing, left } = await send('requests/clear/ada');
    assert.deepEqual([listing.rpcs, left], [3, []]);
    assert.ok(clearing.rpcs <= 20 && clearing.bytes < 1_500 * 300, JSON.stringify(clearing));
    assert.ok(listing.bytes > 1_500 * 2_000, JSON.stringify(listing));
  });

  test('a clear() whose request has ended deletes no key of a later one', async () => {
    await assert.rejects(send('requests/terminateClear/ended'), /process\.exit/);
    assert.equal(await send('requests/outliveClear/ended'), 1);
  });

  test('errors name the binding within env, and a missing table', async () => {
    assert.match(await send('requests/whole'), /^TypeError.*openKv\(env\.KV\)/);
    assert.match(await send('requests/table'), /^ResourceNotFoundException.*'Mine'.*template/);
  });

  test('a call inside a transaction is rejected, and after an await only with nodejs_compat', async () => {
    let count = 0;
    for (const [name, hasContext] of Object.entries({ requests: true, plain: false, als: false })) {
      assert.deepEqual(await send(`${name}/nested`), expectedOutcomes(hasContext), name);
      assert.deepEqual(await send(`${name}/connections`), ['TypeError', ++count], name);
    }
  });

  test('without AsyncLocalStorage, a request that is terminated inside a function affects no later one', async () => {
    await send('hidden/hideModules');
    await assert.rejects(send('hidden/terminateInUpdate/hidden'), /process\.exit/);
    assert.deepEqual(await send('hidden/nested'), expectedOutcomes(false));
  });

  test('a retry waits for no turn of a request that has ended', async () => {
    await send('requests/cancelTurn/cancelled');
    await assert.rejects(send('requests/terminateTurn/terminated'), /process\.exit/);
    assert.deepEqual([await send('requests/retry/cancelled'), await send('requests/retry/terminated')], [1, 1]);
  });

  test('a retry hangs if requests share their turns', async () => {
    await send('shared-turns/cancelTurn/shared');
    await assertHangs(send('shared-turns/retry/shared'));
  });

  test("concurrent requests take distinct numbers from a module's store, while others end during their turns", async () => {
    const cases = ['takeNumbers', 'cancelTurn', 'takeNumbers', 'cancelTurn', 'takeNumbers'];
    const numbers = (await Promise.all(cases.map((name) => send(`requests/${name}/number`)))).flatMap((taken) => taken ?? []);
    assert.deepEqual(
      numbers.sort((a, b) => a - b),
      [...Array(30).keys()],
    );
  });

  test("a module's store keeps the order of each request, and waits for none that has ended", async () => {
    for (const ending of ['cancel', 'terminate', 'terminateInUpdate']) {
      const ended = send(`requests/${ending}/${ending}`);
      await (ending === 'cancel' ? ended : assert.rejects(ended, /process\.exit/));
      assert.deepEqual(await send(`requests/spell/${ending}`), ['hello world', 1]);
    }
    const spelled = await Promise.all([1, 2, 3].map((key) => send(`requests/spell/${key}`)));
    assert.deepEqual(spelled, Array(3).fill(['hello world', 1]));
    await send('requests/close');
  });

  for (const section of ['block', 'transaction', 'nested']) {
    test(`a call in a critical section waits for none that the section holds back: ${section}`, async () => {
      assert.deepEqual(await send(`sections/overtake/${section}`), {
        inside: ['-', 2, '-x', 'abc'],
        after: ['-xab', 111],
      });
      assert.deepEqual(await send(`sections/close/${section}`), ['closed', 'queued', 'DatabaseClosedError']);
      assert.deepEqual(await send(`sections/closeAfter/${section}`), ['a', 'ab', 'ab', 'abc', 'abcd']);
    });
  }

  test('a retry in a critical section waits for no turn or timer that the section holds back', async () => {
    for (const name of ['turn', 'turnWithTimers', 'nestedTurn'])
      for (const section of ['block', 'transaction'])
        assert.equal(await send(`sections/${name}/${section}`), 2, `${name}/${section}`);
  });

  test('a nested retry hangs in a critical section if it takes a turn that no timer can end', async () => {
    assert.equal(await send('blocked-timers/nestedTurn/none'), 2);
    await assertHangs(send('blocked-timers/nestedTurn/block'));
  });

  test('an overtaking increment that outlasts its section precedes the next one', async () => {
    assert.deepEqual(await send('sections/outlast/block'), [1, 11]);
  });

  test('an overtaking update is retried although a timer is due outside its section', async () => {
    assert.deepEqual(await send('sections/conflict/block'), ['ab', 'abc']);
  });

  test('updates and reads are retried after a timer, and do not hang in a section while one is due outside', async () => {
    assert.deepEqual(await send('sections/retry/none'), ['ab', 'ab', 3]);
    for (const section of ['block', 'transaction'])
      assert.deepEqual((await send(`sections/retry/${section}`)).slice(0, 2), ['ab', 'ab'], section);
  });

  test('a rejected batch overtakes only those that its section holds back, in whatever order the rejections arrive', async () => {
    for (const path of ['rejected/block', 'rejected/transaction', 'reversed/block', 'reversed/transaction'])
      assert.deepEqual(await send(`sections/${path}`), [3, 4, 5, 0, 1, 2], path);
  });

  test('an object keeps the order across its events, and across sections that do not use the key', async () => {
    assert.equal(await send('sections/spell/block'), 'hello world');
  });

  test('a Worker that only calls an object has no wasm module', async () => {
    assert.equal((await bundleText("export * from 'snowglobe/kv'")).length, 1);
  });
});

test('Chromium: tabs pass the model on core, watch each other, and keep their values', async (t) => {
  const scripts = ['/perform.mjs', '/other-caller.mjs', '/nested-calls.mjs'].map((path) => [
    path,
    { body: readFileSync(new URL(`../js/kv${path}`, import.meta.url)), headers: { 'content-type': 'text/javascript' } },
  ]);
  const site = await serveSite(t, Object.fromEntries(scripts));
  const modules = new Set();
  site.server.on('request', ({ url }) => url.endsWith('.wasm') && modules.add(url));
  const browser = await launchShell();
  t.after(() => browser.close());
  const open = async () => {
    const tab = await browser.context.newPage();
    await tab.goto(site.address);
    await tab.evaluate(async () => {
      globalThis.kv = (await import('/dist/entries/kv-browser.js')).openKv();
      globalThis.perform = (await import('/perform.mjs')).perform;
      await kv.get('ready');
    });
    return tab;
  };
  const tabs = [await open(), await open()];
  const send = (tab, call) =>
    tab.evaluate((call) => perform(kv, call), call).catch((error) => (tab.isEnding ? UNKNOWN : Promise.reject(error)));
  // The older tab is the leader.
  async function failOver() {
    await Object.assign(tabs[0], { isEnding: true }).close();
    tabs.shift();
    await send(tabs[0], { method: 'get', key: 'ready' });
    tabs.push(await open());
  }
  const clients = [0, 1].map((at) => (call) => send(tabs[at], call));
  await runModel(clients, ROUNDS, { failOver, failovers: scaled(2, 10), hasLiveQueries: true });
  const nested = tabs[1].evaluate(async () => {
    const [{ openKv }, { nestedCalls }] = await Promise.all([
      import('/dist/entries/kv-browser.js'),
      import('/nested-calls.mjs'),
    ]);
    return nestedCalls(() => openKv());
  });
  assert.deepEqual(await nested, expectedOutcomes(false));
  const watched = tabs[0].evaluate(
    () => new Promise((resolve, reject) => kv.watch('a', (date) => date && resolve(date), reject)),
  );
  await tabs[1].evaluate(() => kv.set('a', new Date(7)));
  assert.deepEqual(await watched, new Date(7));
  for (const tab of tabs) await tab.close();
  assert.deepEqual(await (await open()).evaluate(() => kv.get('a')), new Date(7));
  assert.deepEqual([...modules], ['/dist/core/snowglobe_core_bg.wasm']);
});

// It is the last test, because `perform()` moves this process's clock.
test('PostgreSQL: two instances pass the model', { skip: missingPostgres }, async (t) => {
  const { perform, realNow } = await import('../js/kv/perform.mjs');
  const server = await startPostgres();
  const pool = new pg.Pool({ connectionString: server.url() });
  const open = () => Snowglobe.open({ storage: new PostgresStorage(pool), template: kvTable, clock: realNow });
  const instances = [await open(), await open()];
  t.after(async () => {
    await Promise.all(instances.map((db) => db.close()));
    await pool.end();
    await server.stop();
  });
  const stores = instances.map((db) => openKv(db));
  await runModel(
    stores.map((kv) => (call) => perform(kv, call)),
    2 * ROUNDS,
  );
});
