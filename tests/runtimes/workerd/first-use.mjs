// The Worker of cloudflare-first-use.test.mjs. The path names a case.

import { ConditionalCheckFailedException, DatabaseClosedError, DocumentClient, Snowglobe } from 'snowglobe';
import { KvObject, listTenants } from 'snowglobe/cloudflare';
import { connect } from 'snowglobe/cloudflare/client';
import { kvTable, openKv } from 'snowglobe/kv';
import { openKv as openClient } from 'snowglobe/kv/client';

const { TableName } = kvTable;
const Key = Object.fromEntries(kvTable.KeySchema.map(({ AttributeName }) => [AttributeName, 'a']));
const warnings = [];
console.warn = (message) => warnings.push(message);

/** As @sentry/cloudflare 11 does, it replaces the handlers of each instance with proxies of bound functions. */
const traced = (Class) =>
  new Proxy(Class, {
    construct(...args) {
      const object = Reflect.construct(...args);
      for (const name of ['alarm', 'fetch']) object[name] &&= new Proxy(object[name].bind(object), {});
      return object;
    },
  });

const classes = () => [
  class extends KvObject {},
  class extends KvObject {
    alarm(info) {
      return super.alarm(info);
    }
  },
  class extends KvObject {
    async alarm() {}
  },
  class extends KvObject {
    alarm = async () => {};
  },
];
export const [Plain, Super, Method, Field] = classes();
export const [TracedPlain, TracedSuper, TracedMethod, TracedField] = classes().map(traced);

export const LiveMethod = traced(
  class extends KvObject {
    static spread = { binding: 'LIVEMETHOD' };
    fetch() {
      return this.acceptLive({ TableName, Key });
    }
  },
);
export const LiveField = traced(
  class extends KvObject {
    static spread = { binding: 'LIVEFIELD' };
    fetch = () => this.acceptLive({ TableName, Key });
  },
);

export class Statics extends KvObject {
  static options = { region: 'eu-west-1' };
  static version = 2;
  static region = 'eu-west-1';
}

export class UsedStatics extends KvObject {
  static options = { compression: false };
  static region = 'eu-west-1';
  options() {
    return { ...UsedStatics.options, region: UsedStatics.region };
  }
}

export class OmittedStatics extends KvObject {
  static region = 'eu-west-1';
  static version = 2;
  static upgrade() {}
  async options() {
    return { region: OmittedStatics.region };
  }
}

export class EarlyUse extends KvObject {
  kv = openKv(this.db);
}

const errorOf = (work) =>
  Promise.resolve()
    .then(work)
    .catch((error) => error);

const cases = {
  async warnings(binding) {
    await openKv(binding).get('a');
    return warnings.splice(0);
  },

  write: (binding) => errorOf(() => openKv(binding).set('a', 1)).then(String),

  async directory() {
    const use = async () => (await Snowglobe.open({ storage: { directory: '/tmp/data' } })).close();
    return [String(await errorOf(use)), ...warnings.splice(0)];
  },

  live: (binding) =>
    binding
      .getByName('a')
      .fetch('http://object/', { headers: { Upgrade: 'websocket' } })
      .then(({ status }) => status, String),

  async errors(binding) {
    const uses = [() => openKv(binding).get('a'), () => connect(binding, 'a'), () => openClient(binding).get('a')];
    return (await Promise.all(uses.map(errorOf))).map(String);
  },

  tenants: (binding) => errorOf(() => listTenants(binding, {})).then(String),

  async classes(binding) {
    const [doc, kv] = [connect(binding, 'a').documentClient(), openKv(binding)];
    const failure = await errorOf(() => doc.delete({ TableName, Key, ConditionExpression: 'attribute_exists(a)' }));
    await kv.close();
    const closed = await errorOf(() => kv.get('a'));
    return [
      doc instanceof DocumentClient,
      failure instanceof ConditionalCheckFailedException,
      closed instanceof DatabaseClosedError,
    ];
  },
};

export default {
  async fetch(request, env) {
    const [, name, binding] = new URL(request.url).pathname.split('/');
    return Response.json(await cases[name](binding === 'STUB' ? env.PLAIN.getByName('a') : env[binding]));
  },
};
