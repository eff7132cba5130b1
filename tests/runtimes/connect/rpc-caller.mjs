// A Worker that calls the objects of another one. It imports the whole package, and counts the wasm modules that it instantiates.

import { env } from 'cloudflare:workers';
import { connect } from 'snowglobe/cloudflare';
import { runTests } from './node-test.mjs';

let instances = 0;
const counted =
  (call) =>
  (...args) => {
    instances += 1;
    return call(...args);
  };
WebAssembly.Instance = new Proxy(WebAssembly.Instance, { construct: counted(Reflect.construct) });
WebAssembly.instantiate = new Proxy(WebAssembly.instantiate, { apply: counted(Reflect.apply) });

/** Created in the global scope, and used by all incoming requests. */
const shared = connect(env.SHOP, 'shared').documentClient();

const routes = {
  '/tests': () =>
    runTests(
      () => import('./rpc-cases.mjs'),
      (title) => !title.includes(env.TITLES),
    ),
  '/instances': () => instances,
  async '/open'() {
    await (await (await import('snowglobe')).Snowglobe.open({ storage: 'memory' })).close();
    return instances;
  },
  async '/shared'(id) {
    const Key = { id };
    await shared.put({ TableName: 'Orders', Item: { id, text: id.repeat(20_000) } });
    const { Item } = await shared.get({ TableName: 'Orders', Key });
    return Item.text === id.repeat(20_000) && Item.id;
  },
};

export default {
  async fetch({ url }) {
    const { pathname, search } = new URL(url);
    return Response.json(await routes[pathname](search.slice(1)));
  },
};
