// Replaces `snowglobe` in the bundle of the API tests: `Snowglobe.open()` connects to a new Durable Object, which is reset between requests.

import { env } from 'cloudflare:workers';
import { connect, SnowglobeObject } from 'snowglobe/cloudflare';
import { generator } from '../../js/support/random.mjs';

export * from 'snowglobe';

/** By object id. The objects share this isolate. */
const optionsOf = new Map();

export const counts = { requests: 0, resets: 0, instances: 0 };

export class Tested extends SnowglobeObject {
  options() {
    counts.instances += 1;
    return optionsOf.get(String(this.ctx.id));
  }

  reset() {
    this.ctx.abort('reset by the test');
  }
}

/** A namespace that resets the object before a share of the requests, if no other is in flight. */
function resetting(namespace, random) {
  let inFlight = 0;
  let reset;
  const call = async (id, frame) => {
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
      return await namespace.get(id).snowglobe(frame);
    } finally {
      inFlight -= 1;
    }
  };
  return { idFromName: (name) => namespace.idFromName(name), get: (id) => ({ snowglobe: (frame) => call(id, frame) }) };
}

export const Snowglobe = {
  async open({ storage: _, ...options }) {
    const name = `database-${optionsOf.size}`;
    optionsOf.set(String(env.TESTED.idFromName(name)), options);
    return Object.assign(connect(resetting(env.TESTED, generator(optionsOf.size)), name), { close: async () => {} });
  },
};
