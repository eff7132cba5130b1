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
  // Compilers turn a field into this.
  class extends KvObject {
    constructor(ctx, env) {
      super(ctx, env);
      this.alarm = async () => {};
    }
  },
];
export const [Plain, Super, Method, Field, Assigned] = classes();
export const [TracedPlain, TracedSuper, TracedMethod, TracedField, TracedAssigned] = classes().map(traced);

export const LiveMethod = traced(
  class extends KvObject {
    static spread = { binding: 'LIVEMETHOD' };
    fetch(request) {
      return this.acceptLive(request, { TableName, Key });
    }
  },
);
export const LiveField = traced(
  class extends KvObject {
    static spread = { binding: 'LIVEFIELD' };
    fetch = (request) => this.acceptLive(request, { TableName, Key });
  },
);

export class LiveQuery extends KvObject {
  fetch() {
    return this.acceptLive({ TableName, Key });
  }
}

export class Statics extends KvObject {
  static version = 2;
  static region = 'eu-west-1';
}

const withStatic = (name) =>
  class extends KvObject {
    static [name] = () => ({});
  };
export const [Options, SyncOptions, OnStream, OnAlarm] = ['options', 'syncOptions', 'onStream', 'onAlarm'].map(withStatic);
export const [Alarm, EncryptionKey, Archive, Credentials] = ['alarm', 'encryptionKey', 'archive', 'credentials'].map(
  withStatic,
);

export class UsedStatics extends KvObject {
  static options = { compression: false };
  static region = 'eu-west-1';
  static encryptionKey = new Uint8Array(32);
  options() {
    return { ...UsedStatics.options, region: UsedStatics.region, encryptionKey: UsedStatics.encryptionKey };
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

  /** Two objects of one class. */
  writes: (binding) =>
    Promise.all(['a', 'b'].map((name) => errorOf(() => openKv(connect(binding, name)).set('a', 1)).then(String))),

  live: (binding, search) =>
    binding
      .getByName('a')
      .fetch('http://object/', { headers: { Upgrade: 'websocket', ...Object.fromEntries(search) } })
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
    const { pathname, searchParams } = new URL(request.url);
    const [, name, binding] = pathname.split('/');
    return Response.json(await cases[name](binding === 'STUB' ? env.PLAIN.getByName('a') : env[binding], searchParams));
  },
};
