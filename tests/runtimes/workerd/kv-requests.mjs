// Requests that share a module-level store, and end while they have calls in its queue. The path names a case and a key.

import { env } from 'cloudflare:workers';
import { connect } from 'snowglobe/cloudflare/client';
import { openKv } from 'snowglobe/kv';
import { nestedCalls } from '../../js/kv/nested-calls.mjs';
import { retried } from '../../js/kv/retried.mjs';

const kv = openKv(env.KV);
const append = (key, suffix) => kv.update(key, (text = '') => text + suffix);

/** A store whose RPCs, and the bytes of their arguments and results, are counted. */
function metered() {
  let meter;
  const sizeOf = (value) =>
    value?.byteLength ??
    (typeof value === 'object' ? Object.values(value ?? {}).reduce((sum, each) => sum + sizeOf(each), 0) : `${value}`.length);
  const counted = (stub) =>
    new Proxy(stub, {
      get:
        (_, method) =>
        async (...args) => {
          const result = await stub[method](...args);
          meter.rpcs++;
          meter.bytes += sizeOf([args, result]);
          return result;
        },
    });
  const store = openKv({ idFromName: (name) => env.KV.idFromName(name), get: (id) => counted(env.KV.get(id)) });
  async function costOf(work) {
    meter = { rpcs: 0, bytes: 0 };
    await work(store);
    return meter;
  }
  return costOf;
}

const cases = {
  async clear(user) {
    const prefix = `${user}/`;
    await Promise.all(Array.from({ length: 1_500 }, (_, n) => kv.set(prefix + n, 'x'.repeat(2_000))));
    const costOf = metered();
    const listing = await costOf((store) => Array.fromAsync(store.list(prefix)));
    const clearing = await costOf((store) => store.clear(prefix));
    return { listing, clearing, left: await Array.fromAsync(kv.list(prefix)) };
  },
  terminateClear(user) {
    kv.clear(`${user}/`);
    process.exit(1);
  },
  outliveClear: (user) =>
    openKv(env.KV)
      .set(`${user}/a`, 1)
      .then(() => kv.get(`${user}/a`)),

  /** The response cancels the calls. */
  cancel(key) {
    append(key, '');
    kv.get(key);
    for (const by of [0, 0]) kv.increment(`${key}:count`, { by });
    return null;
  },
  terminate(key) {
    cases.cancel(key);
    process.exit(1);
  },
  terminateInUpdate: (key) => Promise.all([kv.update(key, () => process.exit(1)), kv.get(key)]),

  /** The response cancels a retry during its turn, with the timer that would end it. */
  cancelTurn: (key) => new Promise((respond) => retried(kv, key, () => new Promise(() => respond(null)))),
  terminateTurn: (key) => retried(kv, key, () => process.exit(1)),
  retry: (key) => retried(kv, key).then(() => kv.get(key)),

  /** Takes ten numbers at once, and retries as the guide advises. */
  takeNumbers(key) {
    const take = () =>
      kv
        .transaction(async (tx) => {
          const number = (await tx.get(key)) ?? 0;
          tx.set(key, number + 1);
          return number;
        })
        .catch((error) => (error.name === 'KvConflictError' ? take() : Promise.reject(error)));
    return Promise.all(Array.from({ length: 10 }, take));
  },

  async spell(key) {
    const calls = [];
    for (const letter of 'hello world') {
      calls.push(append(key, letter));
      if (letter === 'o') await kv.get('another key');
    }
    const results = await Promise.all([kv.get(key), kv.increment(`${key}:count`), kv.scan(key).next(), ...calls]);
    return results.slice(0, 2);
  },
  nested: () => nestedCalls(() => openKv(env.KV)),
  /** Only the first is the store's own database. */
  connections: () =>
    Promise.all(
      ['snowglobe', 'tenant'].map((name) =>
        kv.transaction(() => openKv(connect(env.KV, name)).increment('connections')).catch(({ name }) => name),
      ),
    ),
  /** Like a Worker without `nodejs_compat`, but it can terminate a request. It must precede the first transaction. */
  hideModules() {
    process.getBuiltinModule = undefined;
    return null;
  },

  close: () => kv.close().then(() => null),
  whole: () => openKv(env).get('a').catch(String),
  table: () => openKv(env.KV, { table: 'Mine' }).get('a').catch(String),
};

export default {
  async fetch(request) {
    const [, name, key] = new URL(request.url).pathname.split('/');
    return Response.json(await cases[name](key));
  },
};
