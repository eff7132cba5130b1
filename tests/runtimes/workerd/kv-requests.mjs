// Requests that share a module-level store, and end while they have calls in its queue. The path names a case and a key.

import { env } from 'cloudflare:workers';
import { openKv } from 'snowglobe/kv';

const kv = openKv(env.KV);
const append = (key, suffix) => kv.update(key, (text = '') => text + suffix);

const cases = {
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

  async spell(key) {
    const calls = [];
    for (const letter of 'hello world') {
      calls.push(append(key, letter));
      if (letter === 'o') await kv.get('another key');
    }
    const results = await Promise.all([kv.get(key), kv.increment(`${key}:count`), kv.scan(key).next(), ...calls]);
    return results.slice(0, 2);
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
