// The Worker of cloudflare-first-key.test.mjs. A request has a binding, the name of an object, one of its methods, and the arguments.

import { DurableObject } from 'cloudflare:workers';
import { DurableObjectStorage, Snowglobe } from 'snowglobe';
import { connect, SnowglobeObject } from 'snowglobe/cloudflare';
import { attribute, key } from '../../support/definitions.mjs';
import { aroundAlarm } from './host-alarm.mjs';

const TableName = 'Orders';
const template = {
  TableName,
  BillingMode: 'PAY_PER_REQUEST',
  AttributeDefinitions: [attribute('id', 'N')],
  KeySchema: [key('id')],
};
const MB = 2 ** 20;
const ITEMS_PER_MB = 16;

/** By object id: its configuration and its counters, which outlast resets. */
const tenants = new Map();
const tenantOf = (id) => tenants.get(`${id}`) ?? {};
const optionsOf = (id) => (tenantOf(id).hasKey ? { encryptionKey: new Uint8Array(32).fill(7) } : {});

/** Simulates the CPU limit: it resets an object that writes `limitMb` in one invocation. Returns the function that begins the next one. */
function limitWrites(ctx) {
  const tenant = tenantOf(ctx.id);
  let mb = 0;
  const { sql } = ctx.storage;
  Object.defineProperty(ctx.storage, 'sql', { value: sql });
  const exec = sql.exec.bind(sql);
  sql.exec = (...args) => {
    const written = (args.at(-1)?.byteLength ?? 0) / MB;
    mb += written;
    tenant.writtenMb += written;
    if (mb > tenant.limitMb || tenant.writtenMb > tenant.resetAtMb) {
      Object.assign(tenant, { resets: tenant.resets + 1, resetAtMb: undefined });
      ctx.abort('reset by the test');
    }
    return exec(...args);
  };
  return () => {
    mb = 0;
  };
}

const withOrders = (Base) =>
  class extends Base {
    async fill(mb) {
      await this.open?.();
      const data = crypto.getRandomValues(new Uint8Array(MB / ITEMS_PER_MB));
      const ids = Array.from({ length: mb * ITEMS_PER_MB }, (_, id) => id);
      // Large batches need fewer merges.
      while (ids.length > 0) {
        await Promise.all(ids.splice(0, 64).map((id) => this.doc.put({ TableName, Item: { id, data } })));
        await this.ctx.storage.sync();
      }
    }

    async has(id) {
      return (await this.doc.get({ TableName, Key: { id } })).Item !== undefined;
    }

    async countMb() {
      await this.open?.();
      let [count, ExclusiveStartKey] = [0];
      do {
        const page = await this.doc.scan({ TableName, Select: 'COUNT', ExclusiveStartKey });
        [count, ExclusiveStartKey] = [count + page.Count, page.LastEvaluatedKey];
      } while (ExclusiveStartKey);
      return Math.floor(count / ITEMS_PER_MB);
    }

    /** It does not use the database. Encrypted values have the format version 5. */
    plaintextMb() {
      const query =
        "SELECT total(length(value)) AS bytes FROM snowglobe_values WHERE substr(value, 1, 9) != x'534e4f57474c4f4205'";
      return this.ctx.storage.sql.exec(query).one().bytes / MB;
    }

    abort() {
      this.ctx.abort('reset by the test');
    }
  };

export class Shop extends withOrders(SnowglobeObject) {
  static template = template;

  constructor(ctx, env) {
    const begin = limitWrites(ctx);
    super(ctx, env);
    aroundAlarm(this, (run) => {
      begin();
      return run();
    });
    if (tenantOf(ctx.id).readsInConstructor) ctx.blockConcurrencyWhile(() => this.has(0));
  }

  options() {
    return optionsOf(this.ctx.id);
  }

  /** Both requests wait for the load. */
  async putBesideRollback() {
    const put = (id) => this.doc.put({ TableName, Item: { id } });
    await Promise.all([put(-1), this.ctx.storage.transaction((transaction) => put(-2).then(() => transaction.rollback()))]);
  }

  /** Returns whether a tenant that has to be loaded responds before this one. */
  overtakenBy(name) {
    return Promise.race([this.has(0).then(() => false), this.env.SHOP.getByName(name).has(0)]);
  }
}

export class Plain extends withOrders(DurableObject) {
  constructor(ctx, env) {
    super(ctx, env);
    limitWrites(ctx);
  }

  async open() {
    const storage = new DurableObjectStorage(this.ctx.storage);
    await storage.migrateLayout();
    this.doc = (await Snowglobe.open({ storage, template, ...optionsOf(this.ctx.id) })).documentClient();
  }
}

export default {
  async fetch(request, env) {
    const [binding, name, method, argument] = await request.json();
    const id = env[binding].idFromName(name);
    const commands = {
      configure: () => void tenants.set(`${id}`, { writtenMb: 0, resets: 0, ...argument }),
      counters: () => tenantOf(id),
      get: async () =>
        (
          await connect(env[binding], name)
            .documentClient()
            .get({ TableName, Key: { id: argument } })
        ).Item.id,
    };
    try {
      return Response.json((await (method in commands ? commands[method]() : env[binding].get(id)[method](argument))) ?? null);
    } catch (error) {
      return new Response(`${error.name}: ${error.message}`, { status: 500 });
    }
  },
};
