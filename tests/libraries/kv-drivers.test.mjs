// The drivers of `snowglobe/kv`, through their libraries.

import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { test } from 'node:test';
import { promisify } from 'node:util';
import AWS from 'aws-sdk';
import { betterAuth } from 'better-auth';
import { memoryAdapter } from 'better-auth/adapters/memory';
import Keyv5 from 'keyv';
import Keyv6 from 'keyv-6';
import { betterAuthStorage, keyvStore, openKv, unstorageDriver } from 'snowglobe/kv';
import { createStorage } from 'unstorage';
import { collect, keysOf, memoryKv, temporaryDirectory } from '../js/kv/support.mjs';
import { filesOf, page } from '../support/manual.mjs';

for (const [prefix, listing] of [
  [undefined, 'Scan'],
  ['cache/', 'Query'],
]) {
  test(`unstorage, listed by a ${listing}`, async (t) => {
    const { kv, sent } = await memoryKv(t);
    t.mock.timers.enable({ apis: ['Date'] });
    const storage = createStorage().mount('data', unstorageDriver(kv, { prefix }));
    await kv.set('other', 1);
    await storage.setItem('data/a/100%', { n: 1 });
    await storage.setItem('data:a:brief', '', { ttl: 2 });
    await storage.setItemRaw('data:raw', Buffer.of(1));
    await storage.setMeta('data:raw', { type: 'image' });
    assert.deepEqual(await storage.getItem('data:a:100%'), { n: 1 });
    assert.deepEqual(await storage.getItemRaw('data:raw'), Uint8Array.of(1));
    assert.equal((await storage.getMeta('data:raw')).type, 'image');
    t.mock.timers.tick(1_999);
    assert.deepEqual([await storage.hasItem('data:a:brief'), await storage.getItem('data:a:brief')], [true, '']);
    t.mock.timers.tick(1);
    assert.deepEqual([await storage.hasItem('data:a:brief'), await storage.getItem('data:a:brief')], [false, null]);
    assert.deepEqual([await storage.getKeys('data:a'), sent.at(-1)], [['data:a:100%'], listing]);
    await storage.removeItem('data:a:100%');
    assert.deepEqual(await storage.getKeys(), ['data:raw']);
    await storage.setItems(Array.from({ length: 250 }, (_, value) => ({ key: `data:${value}`, value })));
    await storage.clear();
    await storage.dispose();
    assert.deepEqual(await keysOf(kv.scan()), ['other']);
  });
}

for (const [version, Keyv, base] of [
  [5, Keyv5, 'keyv:a:'],
  [6, Keyv6, 'keyv:a::'],
]) {
  test(`Keyv ${version}`, async (t) => {
    const { kv, plant } = await memoryKv(t);
    t.mock.timers.enable({ apis: ['Date'] });
    const [a, ab, all] = ['a', 'ab', undefined].map((namespace) => new Keyv(keyvStore(kv), { namespace }));
    await Promise.all([kv.set('other', 1), a.set('x/y', Buffer.of(1)), ab.set('x/y', false), a.set('brief', 1, 50)]);
    assert.equal((await kv.entry(`${base}brief`)).expiresMs, 50);
    assert.deepEqual(await a.get(['x/y', 'brief', 'none']), [Buffer.of(1), 1, undefined]);
    t.mock.timers.tick(50);
    assert.deepEqual([await a.has('brief'), await a.has('x/y')], [false, true]);
    assert.deepEqual(await keysOf(kv.scan(base)), [`${base}x%2Fy`]);
    if (version === 6) assert.deepEqual(await collect(a.iterator()), [['x/y', Buffer.of(1)]]);
    assert.deepEqual([await a.delete('x/y'), await a.delete('x/y')], [true, false]);
    await plant(`${base}unreadable`, {});
    await a.clear();
    assert.deepEqual([await keysOf(kv.scan(base)), await ab.get('x/y')], [[], false]);
    await all.clear();
    await all.disconnect();
    assert.deepEqual(await keysOf(kv.scan()), ['other']);
  });
}

/** Returns a function that calls the handler in process. Each instance has an empty primary database. */
function authOn(kv) {
  const baseURL = 'http://localhost';
  const auth = betterAuth({
    baseURL,
    secret: 'a secret of this test: 9f2c7e1b5d8a4036',
    database: memoryAdapter({ user: [], account: [], session: [], verification: [] }),
    secondaryStorage: betterAuthStorage(kv),
    emailAndPassword: { enabled: true, password: { hash: async (password) => password } },
    rateLimit: { enabled: true, storage: 'secondary-storage', window: 3_600, max: 10 },
    telemetry: { enabled: false },
  });
  return (path, { cookie = '', body } = {}) => {
    const headers = { cookie, origin: baseURL, 'content-type': 'application/json', 'x-forwarded-for': '192.0.2.1' };
    return auth.handler(
      new Request(`${baseURL}/api/auth/${path}`, { method: body ? 'POST' : 'GET', headers, body: JSON.stringify(body) }),
    );
  };
}

test('Better Auth admits 10 of 50 concurrent requests in each window, over two instances', async (t) => {
  const { db } = await memoryKv(t);
  t.mock.timers.enable({ apis: ['Date'], now: Date.now() });
  const instances = [authOn(openKv(db)), authOn(openKv(db))];
  for (const admitted of [10, 0, 10]) {
    const responses = await Promise.all(Array.from({ length: 50 }, (_, n) => instances[n % 2]('ok')));
    assert.deepEqual(responses.map(({ status }) => status).sort(), Array(50).fill(429).fill(200, 0, admitted));
    t.mock.timers.tick(1_800_000);
  }
});

test('a session of Better Auth survives a restart, until the user signs out', async (t) => {
  const storage = { directory: temporaryDirectory() };
  const first = openKv({ storage });
  const { headers } = await authOn(first)('sign-up/email', {
    body: { name: 'Ada', email: 'ada@example.com', password: 'a long password' },
  });
  await first.close();
  const second = openKv({ storage });
  t.after(second.close);
  const [send, cookie] = [authOn(second), headers.get('set-cookie').split(';')[0]];
  const session = async () => (await send('get-session', { cookie })).json();
  assert.equal((await session()).user.name, 'Ada');
  await send('sign-out', { cookie, body: {} });
  assert.equal(await session(), null);
});

test("the manual's recipe for Better Auth keeps an account across a restart", async () => {
  const { 'auth.mjs': recipe } = filesOf(await page('reference/key-value'));
  const directory = temporaryDirectory();
  const body = JSON.stringify({ name: 'Ada', email: 'ada@example.com', password: 'a long password' });
  const env = {
    ...process.env,
    BETTER_AUTH_SECRET: 'a secret of this test: 9f2c7e1b5d8a4036',
    BETTER_AUTH_URL: 'http://localhost',
  };
  async function userAfter(method) {
    // Its imports resolve from this folder, and its paths from the directory.
    const program = `process.chdir(${JSON.stringify(directory)})
      ${recipe}
      console.log((await auth.api.${method}({ body: ${body} })).user.id)
      await kv.close()`;
    const options = { cwd: import.meta.dirname, env };
    return (await promisify(execFile)(process.execPath, ['--input-type=module', '--eval', program], options)).stdout;
  }
  const id = await userAfter('signUpEmail');
  assert.match(id, /^\w+\n$/);
  assert.equal(await userAfter('signInEmail'), id);
});

test('a DocumentClient of version 2 of the AWS SDK is rejected, because it would send nothing', async (t) => {
  const server = createServer(assert.fail).listen(0, '127.0.0.1');
  t.after(() => server.close());
  await once(server, 'listening');
  const endpoint = `http://127.0.0.1:${server.address().port}`;
  const credentials = { accessKeyId: 'test', secretAccessKey: 'test' };
  const client = new AWS.DynamoDB.DocumentClient({ region: 'local-1', credentials, endpoint });
  await assert.rejects(openKv(client).set('a', 1), /^TypeError.*version 3/);
});

test("Better Auth's storage hands out a token once, and stores none that has expired", async (t) => {
  const { set, get, getAndDelete } = betterAuthStorage((await memoryKv(t)).kv);
  await Promise.all([set('token', 'a', 0), set('late', 'b'), set('late', 'c', -1)]);
  assert.deepEqual(await Promise.all([getAndDelete('token'), getAndDelete('token'), get('late')]), ['a', null, null]);
});

/** Prefixes and keys that the store rejects. */
const UNSTORABLE = [
  ...['x'.repeat(1_025), encodeURIComponent('雪'.repeat(70)), '/'.repeat(342), '\ud800', '\udc00'].map((key) => ['a:', key]),
  ['group/'.padEnd(1_024, 'x'), 'a'],
  ['', ''],
];

test('for Keyv and unstorage, a key that cannot be stored is absent', async (t) => {
  const { kv } = await memoryKv(t);
  for (const [prefix, key] of UNSTORABLE) {
    const [store, driver] = [keyvStore(kv, { prefix }), unstorageDriver(kv, { prefix })];
    assert.deepEqual([await store.get(key), await store.has(key), await store.delete(key)], [undefined, false, false]);
    assert.deepEqual([await driver.getItem(key), await driver.getItemRaw(key), await driver.hasItem(key)], [null, null, false]);
    assert.deepEqual([await driver.getKeys(key), await collect(store.iterator(key))], [[], []]);
    store.namespace = key;
    await Promise.all([driver.removeItem(key), driver.clear(key), store.clear(), store.set(key, 1, -1)]);
    await assert.rejects(store.set(key, 1), /^TypeError: key|^RangeError.*% and \/ count as three bytes/);
  }
  const cache = new Keyv6({ store: keyvStore(kv) });
  await cache.set('\0', 1);
  assert.deepEqual(await cache.get(['%'.repeat(400), '\0']), [undefined, 1]);
});

test('unstorage stores the bytes of a buffer or a view', async (t) => {
  const storage = createStorage({ driver: unstorageDriver((await memoryKv(t)).kv) });
  const buffer = await new Response('abcd').arrayBuffer();
  for (const [value, text] of [
    [buffer, 'abcd'],
    [new ArrayBuffer(0), ''],
    [new DataView(buffer, 1, 2), 'bc'],
    [new Uint16Array(buffer, 2), 'cd'],
  ]) {
    await storage.setItemRaw('raw', value);
    assert.deepEqual(await storage.getItemRaw('raw'), new TextEncoder().encode(text));
  }
  await storage.setItemRaw('raw', { a: 1 });
  assert.deepEqual(await storage.getItemRaw('raw'), { a: 1 });
});

test('clear() removes earlier writes, and spares a write that follows its listing', async (t) => {
  const store = keyvStore((await memoryKv(t)).kv);
  await Promise.all([store.set('a', 1), store.set('b', 1), store.clear(), store.set('a', 2)]);
  assert.deepEqual([await store.get('a'), await store.get('b')], [2, undefined]);
});

test("Better Auth's storage takes any key, in call order", async (t) => {
  const { kv } = await memoryKv(t);
  for (const [prefix, key] of [...UNSTORABLE, ['', '\0']]) {
    const { get, set, getAndDelete, increment, delete: remove } = betterAuthStorage(kv, { prefix });
    const calls = [get(key), set(key, 'a'), getAndDelete(key), increment(key, 3_600), remove(key), increment(key), get(key)];
    assert.deepEqual(await Promise.all(calls), [null, undefined, 'a', 1, undefined, 1, 1]);
  }
});

test('hashed keys are permanent, and no other key reaches them', async (t) => {
  const { kv } = await memoryKv(t);
  const repeated = ([text, count]) => text.repeat(count);
  for (const { prefix, key, stored } of JSON.parse(readFileSync(new URL('../released/kv-hashed-keys.json', import.meta.url)))) {
    const { get } = betterAuthStorage(kv, { prefix: repeated(prefix) });
    await kv.set(stored, 'a');
    assert.deepEqual([await get(repeated(key)), await get(stored.slice(stored.indexOf('%')))], ['a', null]);
  }
});

test('Better Auth limits the rate of a long URL', async (t) => {
  const send = authOn((await memoryKv(t)).kv);
  for (const status of [...Array(10).fill(404), 429]) assert.equal((await send('x'.repeat(1_100))).status, status);
});
