// Replaces `snowglobe` in the bundle of the API tests: `Snowglobe.open()` connects to a new Durable Object, which is reset between requests.
// With the binding `SPLIT_BYTES`, the database is spread over several objects before a test gets it.

import { env } from 'cloudflare:workers';
import { connect, SnowglobeObject } from 'snowglobe/cloudflare';
import { generator } from '../../js/support/random.mjs';
import { observed, presplit, withCurrentIndexes } from './shards.mjs';

export * from 'snowglobe';

const SHARDS = 4;

/** By object id. The objects share this isolate. */
const optionsOf = new Map();
/** A new shard belongs to the latest database. */
let latestOptions;
let databases = 0;

export const counts = { requests: 0, resets: 0, instances: 0 };

export class Tested extends observed(SnowglobeObject) {
  static spread = env.SPLIT_BYTES && { binding: 'TESTED', splitBytes: env.SPLIT_BYTES };

  options() {
    counts.instances += 1;
    const id = String(this.ctx.id);
    if (!optionsOf.has(id)) optionsOf.set(id, latestOptions);
    return optionsOf.get(id);
  }
}

/** A namespace that resets the object before a share of the requests, if no other is in flight. */
function resetting(namespace, random) {
  let inFlight = 0;
  let reset;
  const call = async (id, ...args) => {
    counts.requests += 1;
    if (inFlight++ === 0 && random.next() < env.RESET_SHARE) {
      reset = namespace
        .get(id)
        .reset()
        .catch(() => {
          counts.resets += 1;
        });
    }
    try {
      await reset;
      return await namespace.get(id).snowglobe(...args);
    } finally {
      inFlight -= 1;
    }
  };
  return { idFromName: (name) => namespace.idFromName(name), get: (id) => ({ snowglobe: (...args) => call(id, ...args) }) };
}

export const Snowglobe = {
  async open({ storage: _, ...options }) {
    const name = `database-${databases++}`;
    // A spread database needs real time.
    latestOptions = Tested.spread ? { ...options, clock: undefined, history: undefined } : options;
    optionsOf.set(String(env.TESTED.idFromName(name)), latestOptions);
    let namespace = resetting(env.TESTED, generator(databases));
    if (Tested.spread) {
      await presplit(env.TESTED, name, SHARDS);
      namespace = withCurrentIndexes(env.TESTED, name, namespace.get);
    }
    return Object.assign(connect(namespace, name, { trustFetch: true }), { close: async () => {} });
  },
};
