// Starts worker.mjs in workerd, and drives its database through clients of both releases.

import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { isDeepStrictEqual } from 'node:util';
import { bundle, json, startWorkerd, worker } from '../runtimes/connect/workers.mjs';
import { entryOf } from './releases.mjs';

const TIMEOUT_MS = 120_000;

export const CLIENTS = ['old', 'new'];

const modules = await bundle({
  entryPoints: [fileURLToPath(new URL('worker.mjs', import.meta.url))],
  alias: {
    'old-release': entryOf('old', 'cloudflare'),
    'new-release': entryOf('new', 'cloudflare'),
    'new-kv': entryOf('new', 'kv-client'),
  },
});

/** Polls until `read` returns `expected`. */
export async function eventually(read, expected = true) {
  const deadline = Date.now() + TIMEOUT_MS;
  while (Date.now() < deadline) {
    if (isDeepStrictEqual(await read(), expected)) return;
    await sleep(200);
  }
  assert.deepEqual(await read(), expected);
}

/** Repeats a request while it fails with one of these errors. No test restores a storage, so no shard may be reported as rolled back. */
export async function retrying(names, request) {
  const deadline = Date.now() + TIMEOUT_MS;
  for (;;) {
    try {
      return await request();
    } catch (error) {
      if (!names.includes(error.name) || /rolled back/.test(error.message) || Date.now() > deadline) throw error;
      await sleep(50);
    }
  }
}

/** Objects are numbered in the order of their creation, so the root is 0. */
export async function startShop(t, config) {
  const workerd = startWorkerd(worker(modules, ['Shop']));
  t.after(() => workerd.dispose());
  async function send(...command) {
    const { result, error } = await json(
      workerd.dispatchFetch('http://shop/', { method: 'POST', body: JSON.stringify(command) }),
    );
    if (error !== undefined) throw Object.assign(new Error(error.message), error);
    return result;
  }
  await send('configure', { storageLayout: 'table', ...config });
  return {
    configure: (settings) => send('configure', settings),
    state: () => send('state'),
    call: (object, method) => send('call', object, method),
    db: (client, method, input) => send('db', client, method, input),
    doc: (client, method, input) => send('doc', client, method, input),
    http: (client, options) => send('http', client, options),
    together: (client, calls) => send('together', client, calls),
    transaction: (client, keys) => send('transaction', client, keys),
    async deploy(object, release) {
      await send('deploy', object, release);
      assert.equal(await send('call', object, 'release'), release);
    },
    /** It includes the objects that are created later. */
    async deployAll(release) {
      await this.configure({ releases: [release, release] });
      for (const object of (await this.state()).releases.keys()) await this.deploy(object, release);
    },
  };
}
