// The Worker of application.test.mjs. A request has a seed, or the calls of a scenario.

import { History } from './history.mjs';
import { configure, restart, world } from './objects.mjs';

export { Gate, Legacy, Plain, Shop } from './objects.mjs';

async function runHistory(env, seed, hasTerminations) {
  const history = new History(env, seed, hasTerminations);
  try {
    await history.run();
    return new Response('null');
  } catch (error) {
    return new Response([error.message, ...history.log].join('\n'), { status: 500 });
  }
}

export default {
  async fetch(request, env) {
    const { seed, hasTerminations, binding, name, settings, aheadMs = 0, calls } = await request.json();
    if (seed !== undefined) return runHistory(env, seed, hasTerminations);
    configure(env[binding], name, settings);
    world.aheadMs += aheadMs;
    if (calls === undefined) return Response.json(await restart(env[binding], name));
    const call = ([method, ...args]) => env[binding].getByName(name)[method](...args);
    return Promise.all(calls.map(call)).then(Response.json, (error) => new Response(String(error), { status: 500 }));
  },
};
