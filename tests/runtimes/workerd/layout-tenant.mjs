// The Worker of cloudflare-layout.test.mjs. A request has the name of an object, one of its methods, and the arguments.

import { DurableObjectStorage, Snowglobe } from 'snowglobe';
import { connect, SnowglobeObject } from 'snowglobe/cloudflare';
import { attribute, key } from '../../support/definitions.mjs';
import { Quota } from '../../support/storage-quota.mjs';

const TableName = 'Orders';
const TABLE = {
  TableName,
  BillingMode: 'PAY_PER_REQUEST',
  AttributeDefinitions: [attribute('id', 'N')],
  KeySchema: [key('id')],
};
const config = {};
const quota = new Quota();

async function put(doc, from, count) {
  for (let id = from; id < from + count; id += 1) {
    await doc.put({ TableName, Item: { id, data: crypto.getRandomValues(new Uint8Array(16_000)) } });
  }
}

async function count(doc, ExclusiveStartKey) {
  const { Count, LastEvaluatedKey } = await doc.scan({ TableName, ExclusiveStartKey });
  return Count + (LastEvaluatedKey ? await count(doc, LastEvaluatedKey) : 0);
}

export class Shop extends SnowglobeObject {
  static template = TABLE;
  static get storageLayout() {
    return config.storageLayout;
  }

  constructor(ctx, env) {
    if (config.pages) ctx.storage.sql.setMaxPageCountForTest(config.pages);
    if (config.hasQuota) quota.applyTo(ctx.storage);
    super(ctx, env);
  }

  get #adapter() {
    return new DurableObjectStorage(this.ctx.storage);
  }

  put(from, items) {
    return put(this.doc, from, items);
  }

  count() {
    return count(this.doc);
  }

  async remove(items) {
    for (let id = 0; id < items; id += 1) await this.doc.delete({ TableName, Key: { id } });
  }

  database(method) {
    return this.db[method]();
  }

  adapter(method, ...args) {
    return this.#adapter[method](...args);
  }

  sql(query) {
    return this.ctx.storage.sql.exec(query).toArray();
  }

  /** How many large values of a database each table has. */
  async places(name = 'snowglobe') {
    const isLarge = (key) => key.startsWith(`${name}/segment/`) || key.startsWith(`${name}/reserve/`);
    const hasTable = this.sql("SELECT 1 FROM sqlite_master WHERE name = 'snowglobe_values'").length > 0;
    const rows = hasTable ? this.sql('SELECT key FROM snowglobe_values').map(({ key }) => key) : [];
    return { rows: rows.filter(isLarge).length, values: [...(await this.ctx.storage.list()).keys()].filter(isLarge).length };
  }

  async keys(prefix) {
    return [...(await this.ctx.storage.list({ prefix })).keys()];
  }

  deleteAll() {
    return this.ctx.storage.deleteAll();
  }

  async deleteKeys(prefix = '') {
    for (const key of await this.keys(prefix)) await this.ctx.storage.delete(key);
  }

  /** Runs a method in a transaction that is rolled back. */
  async rollBack(method, ...args) {
    await this.ctx.storage.transaction(async (transaction) => {
      await this[method](...args);
      transaction.rollback();
    });
  }

  /** Begins a migration, which is reset after its first flush. */
  interruptMigration() {
    const { storage } = this.ctx;
    const sync = storage.sync.bind(storage);
    storage.sync = () => sync().then(() => this.abort());
    return this.#adapter.migrateLayout();
  }

  abort() {
    this.ctx.abort('reset by the test');
  }

  /** Adds items to another database, and returns how many it has. */
  async other(name, items) {
    const db = await Snowglobe.open({ name, storage: this.#adapter });
    try {
      await db.createFrom(TABLE).catch(() => {});
      await put(db.documentClient(), 0, items);
      await db.compact();
      return await count(db.documentClient());
    } finally {
      await db.close();
    }
  }

  deleteDatabase(name) {
    return Snowglobe.delete({ name, storage: this.#adapter });
  }

  /** Stores each key as its own value, and returns what the adapter reads. */
  async roundTrip(keys) {
    const adapter = this.#adapter;
    await adapter.batch(keys.map((key) => ({ key, value: new TextEncoder().encode(`..${key}`).subarray(2) })));
    return Promise.all(keys.map(async (key) => new TextDecoder().decode(await adapter.get(key))));
  }
}

export class Legacy extends Shop {}

export default {
  async fetch(request, env) {
    const [binding, name, method, ...args] = await request.json();
    try {
      if (method === 'configure')
        return Response.json(Object.assign(config, { pages: 0, hasQuota: false, storageLayout: undefined }, args[0]));
      if (method === 'quota') return Response.json(quota[args[0]](...args.slice(1)) ?? null);
      const target = method === 'migrateLayout' ? connect(env[binding], name) : env[binding].getByName(name);
      return Response.json((await target[method](...args)) ?? null);
    } catch (error) {
      return new Response(`${error.name}: ${error.message}`, { status: 500 });
    }
  },
};
