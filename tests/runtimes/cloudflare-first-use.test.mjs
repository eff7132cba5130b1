// What a Worker meets first, in workerd: the size of a client, wrong bindings, and a tracing library's wrapper.

import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { assertSize } from '../support/size-limits.mjs';
import { bundle, here, json, startWorkerd, worker } from './connect/workers.mjs';

const CONNECT = "import { connect } from 'snowglobe/cloudflare/client';";
/** The imports of each client, and an expression that is 1 if it has reached the object. */
const CLIENTS = {
  'cloudflare-client': [CONNECT, "(await connect(env.STORE, 'a').listTables()).TableNames.length"],
  'kv-client': [
    `${CONNECT} import { openKv } from 'snowglobe/kv/client';`,
    "await openKv(connect(env.STORE, 'a')).increment('n')",
  ],
  kv: ["import { openKv } from 'snowglobe/kv';", "await openKv(env.STORE).increment('n')"],
};
/** workerd parses the whole Worker again for the stack of an error at its top level, which takes a sixth of a cold start. */
const COUNT_ERRORS = `const errors = [];
for (const name of Object.getOwnPropertyNames(globalThis).filter((name) => /Error$|^DOMException$/.test(name))) {
  const construct = (Class, given, Target) => errors.push(Target.name) && Reflect.construct(Class, given, Target);
  globalThis[name] = new Proxy(globalThis[name], { construct, apply: (Class, _, given) => construct(Class, given, Class) });
}`;
const COLD_START = `import 'snowglobe'; import 'snowglobe/sync/server'; import { openKv } from 'snowglobe/kv';
export { KvObject } from 'snowglobe/cloudflare';
const created = new RangeError() && [...errors];
export default { fetch: async (_, env) => Response.json([await openKv(env.KVOBJECT).increment('n'), created]) };`;
const ALARMS = ['Plain', 'Super', 'Method', 'Field', 'Assigned'].flatMap((name) => [name, `Traced${name}`]);
const MISPLACED = ['Options', 'SyncOptions', 'OnStream', 'OnAlarm', 'Alarm', 'EncryptionKey', 'Archive', 'Credentials'];
const OTHERS = ['LiveMethod', 'LiveField', 'LiveQuery', 'Statics', 'UsedStatics', 'OmittedStatics', 'EarlyUse'];

let workerd;
const bundles = {};
const get = (url) => json(workerd.dispatchFetch(`http://${url}`));

before(async () => {
  const modules = await bundle({ entryPoints: [here('../workerd/first-use.mjs')] });
  const bindings = { kvNamespaces: ['KV'], d1Databases: ['D1'], r2Buckets: ['R2'], serviceBindings: { SERVICE: 'main' } };
  const workers = [
    worker(modules, [...ALARMS, ...MISPLACED, ...OTHERS], {
      name: 'main',
      ...bindings,
    }),
    worker(modules, [], { name: 'node', compatibilityFlags: ['nodejs_compat'], routes: ['node/*'] }),
  ];
  const durableObjects = { STORE: { className: 'Plain', scriptName: 'main', useSQLite: true } };
  for (const [name, [imports, result]] of Object.entries(CLIENTS)) {
    const contents = `${imports} export default { fetch: async (_, env) => Response.json(${result}) };`;
    bundles[name] = await bundle({ stdin: { contents, resolveDir: here('.') } });
    workers.push(worker(bundles[name], [], { name, durableObjects, routes: [`${name}/*`] }));
  }
  const counting = await bundle({ stdin: { contents: COLD_START, resolveDir: here('.') }, banner: { js: COUNT_ERRORS } });
  workers.push(worker(counting, ['KvObject'], { name: 'cold-start', routes: ['cold-start/*'] }));
  workerd = startWorkerd({ workers });
});
after(() => workerd?.dispose());

test('the package creates no error at the top level of a Worker', async () => {
  assert.deepEqual(await get('cold-start/'), [1, ['RangeError']]);
});

for (const name of Object.keys(CLIENTS)) {
  test(`a Worker with only the entry ${name} is one script within the size limit, and reaches an object`, async (t) => {
    const [bytes, ...others] = bundles[name].map(({ contents }) => Buffer.byteLength(contents));
    assertSize(t, name === 'cloudflare-client' ? 'client Worker' : 'client Worker with the key-value store', bytes);
    assert.deepEqual([others, await get(`${name}/`)], [[], 1]);
  });
}

test("a directory is rejected, also with a temporary file system, and the error names this host's storages", async () => {
  for (const worker of ['main', 'node'])
    assert.match((await get(`${worker}/directory`)).join('|'), /^TypeError: .*directory: use a Durable Object[^|]*$/);
});

test('a field that uses the database fails requests with only that cause', async () => {
  assert.match(await get('main/write/EARLYUSE'), /^InternalServerError: Invalid SnowglobeObject.*field's initializer$/);
});

test('the entries of one Worker share their classes', async () => {
  assert.deepEqual(await get('main/classes/PLAIN'), [true, true, true]);
});

test('the error for a wrong binding names it, and the remedy', async () => {
  const names = {
    KV: /Workers KV/,
    D1: /D1/,
    R2: /R2/,
    STUB: /stub/,
    SERVICE: /service binding/,
    MISSING: /missing|binding's name/,
  };
  for (const [binding, name] of Object.entries(names)) {
    const [store, connection, client] = await get(`main/errors/${binding}`);
    for (const error of [store, connection, client]) assert.match(error, /^TypeError.*KvObject/);
    for (const error of [store, connection]) for (const part of [name, /durable_objects/]) assert.match(error, part);
    assert.match(await get(`main/tenants/${binding}`), /^TypeError.*a Durable Object namespace/);
  }
});

test('only a field named alarm is invalid, with or without a wrapper', async () => {
  for (const name of ALARMS) {
    if (/Field|Assigned/.test(name))
      assert.match(await get(`main/write/${name.toUpperCase()}`), /Invalid.* is a field.*method$/);
    else assert.deepEqual(await get(`main/warnings/${name.toUpperCase()}`), []);
  }
});

test('a static member without effect causes one warning', async () => {
  const ignored = async (name) =>
    (await get(`main/warnings/${name}`)).map((text) => /static (\w+) of \w+ is ignored/.exec(text)?.[1]);
  assert.deepEqual(await ignored('STATICS'), ['region', 'version']);
  assert.deepEqual(await ignored('OMITTEDSTATICS'), ['version', 'upgrade']);
  for (const name of ['STATICS', 'OMITTEDSTATICS', 'USEDSTATICS']) assert.deepEqual(await ignored(name), []);
});

test('a static hook or protection fails every object of the class', async () => {
  for (const name of MISPLACED) {
    const error = new RegExp(
      `^InternalServerError: Invalid SnowglobeObject.* static ${name} .*is ignored.*instance method`,
      'i',
    );
    for (const outcome of await get(`main/writes/${name.toUpperCase()}`)) assert.match(outcome, error);
  }
});

test("acceptLive() needs the request, and rejects other sites' pages", async () => {
  assert.match(await get('main/live/LIVEQUERY'), /acceptLive\(request, query\)/);
  const origins = {
    'http://object': 101,
    'https://object': 101,
    'http://object:81': 403,
    'https://site.example': 403,
    null: 403,
  };
  for (const [origin, status] of Object.entries(origins))
    assert.equal(await get(`main/live/LIVEMETHOD?Origin=${origin}`), status);
});

test('acceptLive() of a spread class tells a wrapper of fetch() from a field', async () => {
  assert.equal(await get('main/live/LIVEMETHOD'), 101);
  assert.match(await get('main/live/LIVEFIELD'), /not a field/);
});
