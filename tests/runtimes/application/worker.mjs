// The Worker of application.test.mjs. A request has a seed, or the calls of a scenario.

import './store-timers.mjs';
import { History } from './history.mjs';
import { configure, restart, world } from './objects.mjs';

export { Gate, Legacy, Plain, Shop } from './objects.mjs';
export { Store } from './store-caller.mjs';

async function runHistory(env, { seed, steps, hasTerminations, isStoreOnly }) {
  const history = new History(env, seed, hasTerminations);
  try {
    await (isStoreOnly ? history.runStore() : history.run(steps));
    return Response.json(isStoreOnly ? history.store.reached : history.reached);
  } catch (error) {
    return new Response([error.message, ...history.log, ...history.store.log].join('\n'), { status: 500 });
  }
}

export default {
  async fetch(request, env) {
    const body = await request.json();
    if (body.seed !== undefined) return runHistory(env, body);
    const { binding, name, settings, aheadMs = 0, calls } = body;
    configure(env[binding], name, settings);
    world.aheadMs += aheadMs;
    if (calls === undefined) return Response.json(await restart(env[binding], name));
    const call = ([method, ...args]) => env[binding].getByName(name)[method](...args);
    return Promise.all(calls.map(call)).then(Response.json, (error) => new Response(String(error), { status: 500 }));
  },
};
