// connect() between two Workers in workerd. `MUTATIONS=20000` sends more malformed frames.

import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { scaled } from '../../support/scale.mjs';
import { bundle, here, json, nodeTest, report, startWorkerd, worker } from './workers.mjs';

const CLASSES = ['Shop', 'Guarded', 'Small', 'Misconfigured', 'Store', 'Other'];
const MUTATIONS = Number(process.env.MUTATIONS ?? scaled(30, 200));
/** Their responses exceed both an RPC message and the memory budget. */
const GETS = scaled(250, 1_000);

let objects;
let caller;
let workerd;

/** @param TITLES a part of the titles of the tests in rpc-cases.mjs that run */
function start(compatibilityDate, TITLES) {
  const bound = CLASSES.map((className) => [className.toUpperCase(), { className, scriptName: 'objects', useSQLite: true }]);
  return startWorkerd({
    workers: [
      worker(caller, [], {
        compatibilityDate,
        compatibilityFlags: ['nodejs_compat'],
        durableObjects: Object.fromEntries(bound),
        bindings: { TITLES, MUTATIONS, GETS },
      }),
      // The flag enables `setMaxPageCountForTest()`.
      worker(objects, CLASSES, { name: 'objects', compatibilityDate, compatibilityFlags: ['experimental'] }),
    ],
  });
}

before(async () => {
  objects = await bundle({ entryPoints: [here('rpc-objects.mjs')] });
  caller = await bundle({ entryPoints: [here('rpc-caller.mjs')], plugins: [nodeTest] });
  workerd = start('2026-12-08', '');
});
after(() => workerd.dispose());

const get = (path) => workerd.dispatchFetch(`http://worker${path}`);

test('requests and errors', (t) => report(t, get('/tests')));

test('errors at the oldest supported compatibility date', async (t) => {
  const old = start('2025-05-05', 'class');
  t.after(() => old.dispose());
  await report(t, old.dispatchFetch('http://worker/tests'));
});

test('one connection serves successive and concurrent incoming requests', async () => {
  const ids = Array.from({ length: 30 }, (_, n) => `${n}`);
  for (const id of ['first', 'second']) assert.equal(await json(get(`/shared?${id}`)), id);
  assert.deepEqual(await Promise.all(ids.map((id) => json(get(`/shared?${id}`)))), ids);
});

test('each request that shares a connection has one stub, and keeps its order although stubs are delayed differently', async () => {
  for (const result of await Promise.all([...'abcd'].map((id) => json(get(`/appends?${id}`)))))
    assert.deepEqual(result, [[0, 1, 2, 3, 4, 5, 6, 7, 8, 9], 4]);
});

test('a request neither sends nor awaits the calls of one that has ended or was terminated', async () => {
  await json(get('/abandon?ended'));
  await assert.rejects(json(get('/abandon?terminated')), /process\.exit/);
  assert.deepEqual(await json(get('/fresh?terminated')), []);
  assert.deepEqual(await json(get('/seen?terminated')), [[], []]);
});

test('the calling Worker instantiates no wasm until it opens a database of its own', async () => {
  await json(get('/shared?any'));
  assert.equal(await json(get('/instances')), 0);
  assert.ok((await json(get('/open'))) > 0);
});

test('a bundle of snowglobe/cloudflare/client has no wasm, and reaches an object', async (t) => {
  const contents = `
    import { connect } from 'snowglobe/cloudflare/client';
    export default { fetch: async (_, env) => Response.json((await connect(env.SHOP, 'a').listTables()).TableNames) };`;
  const modules = await bundle({ stdin: { contents, resolveDir: here('.') }, minify: true });
  assert.deepEqual(
    modules.map(({ type }) => type),
    ['ESModule'],
  );
  t.diagnostic(`${modules[0].contents.length} bytes`);
  const durableObjects = { SHOP: { className: 'Shop', scriptName: 'objects', useSQLite: true } };
  const pair = startWorkerd({
    workers: [worker(modules, [], { durableObjects }), worker(objects, ['Shop'], { name: 'objects' })],
  });
  t.after(() => pair.dispose());
  assert.deepEqual(await json(pair.dispatchFetch('http://worker/')), ['Orders']);
});
