// The Worker of cloudflare-full.test.mjs. Its objects have a limit in pages of 4 KB, which Snowglobe is not told.

import { DurableObject } from 'cloudflare:workers';
import { DurableObjectStorage, Snowglobe } from 'snowglobe';
import { connect, SnowglobeObject } from 'snowglobe/cloudflare';
import { ALL, attribute, key } from '../../support/definitions.mjs';

const TableName = 'Orders';
const table = (name) => ({
  TableName: name,
  BillingMode: 'PAY_PER_REQUEST',
  AttributeDefinitions: [attribute('id', 'N'), attribute('group', 'N')],
  KeySchema: [key('id')],
  GlobalSecondaryIndexes: [{ IndexName: 'ByGroup', KeySchema: [key('group')], Projection: ALL }],
  TimeToLiveSpecification: { Enabled: true, AttributeName: 'ttl' },
});

const config = { tables: [TableName], aheadMs: 0, pages: 0 };
const template = () => ({ Tables: config.tables.map(table) });
const { now } = Date;
Date.now = () => now() + config.aheadMs;

const range = (from, count) => Array.from({ length: count }, (_, n) => from + n);
const random = (bytes) => crypto.getRandomValues(new Uint8Array(bytes));
const outcomeOf = (promise) =>
  promise.then(
    () => 'ok',
    (error) => `${error.name}: ${error.reason ?? error.cause?.reason ?? error.message}`,
  );

/** The object's methods beside the database. */
const limited = (Base) =>
  class extends Base {
    constructor(ctx, env) {
      ctx.storage.sql.setMaxPageCountForTest(config.pages);
      super(ctx, env);
    }

    /** Fills the remaining pages with a table of the application. */
    occupy() {
      const { sql } = this.ctx.storage;
      for (let bytes = 2 ** 20, tables = 0; bytes > 1; tables += 1) {
        try {
          sql.exec(`CREATE TABLE own${tables} AS SELECT zeroblob(${bytes})`);
        } catch {
          bytes /= 2;
        }
      }
      return sql.databaseSize / 4096;
    }

    abort() {
      this.ctx.abort('reset by the test');
    }

    async inside(method, input) {
      return workloads[method](await this.doc, input);
    }

    async compact() {
      await (await this.db).compact();
    }

    async memoryBytes() {
      return (await this.db).session.module.memory.buffer.byteLength;
    }
  };

export class Single extends limited(SnowglobeObject) {
  static get template() {
    return template();
  }
}

export class Spread extends Single {
  static spread = { binding: 'SPREAD' };
}

export class Plain extends limited(DurableObject) {
  #opening;

  get db() {
    this.#opening ??= Snowglobe.open({ storage: new DurableObjectStorage(this.ctx.storage) }).then(async (db) => {
      if ((await db.listTables()).TableNames.length === 0) await db.createFrom(template());
      return db;
    });
    return this.#opening;
  }

  get doc() {
    return this.db.then((db) => db.documentClient());
  }

  destroy() {
    return this.ctx.storage.deleteAll();
  }

  /** Uses the adapter without a database. */
  async adapter() {
    const storage = new DurableObjectStorage(this.ctx.storage);
    const value = random(60_000);
    const batch = (from, count) => outcomeOf(storage.batch(range(from, count).map((n) => ({ key: `k${n}`, value }))));
    const concurrent = await Promise.all([batch(0, 40), batch(40, 40)]);
    this.occupy();
    const rejected = [await outcomeOf(storage.put('k0', value)), await outcomeOf(storage.append('log', random(9)))];
    await storage.delete('k0');
    await storage.batch([{ key: 'k1' }, { key: 'k2' }]);
    const tables = this.ctx.storage.sql.exec("SELECT name FROM sqlite_master WHERE name LIKE 'snowglobe%'").toArray();
    return { concurrent, rejected, reused: await batch(0, 2), keys: (await storage.list('')).length, tables };
  }
}

const workloads = {
  /** Stops at the first error. */
  async put(doc, { from = 0, count, bytes, ttl }) {
    for (const id of range(from, count)) {
      const outcome = await outcomeOf(doc.put({ TableName, Item: { id, data: random(bytes), ...(ttl && { ttl }) } }));
      if (outcome !== 'ok') return { count: id - from, outcome };
    }
    return { count, outcome: 'ok' };
  },
  async remove(doc, count) {
    for (const id of range(0, count)) await doc.delete({ TableName, Key: { id } });
  },
  async count(doc) {
    let count = 0;
    let ExclusiveStartKey;
    do {
      const page = await doc.scan({ TableName, Select: 'COUNT', ExclusiveStartKey });
      count += page.Count;
      ExclusiveStartKey = page.LastEvaluatedKey;
    } while (ExclusiveStartKey !== undefined);
    return count;
  },
  /** Concurrent batches of 1 MB, which the index doubles. */
  burst(doc, { from = 0, count }) {
    const data = random(40_000);
    const puts = (batch) => range(batch * 25, 25).map((id) => ({ PutRequest: { Item: { id, group: id % 7, data } } }));
    return Promise.all(range(from, count).map((batch) => outcomeOf(doc.batchWrite({ RequestItems: { Orders: puts(batch) } }))));
  },
};

function handle(env, [binding, name, method], input) {
  const stub = env[binding].getByName(name);
  if (method === 'configure') return Object.assign(config, input);
  if (method === 'abort') return stub.abort().catch(() => {});
  if (!(method in workloads)) return stub[method]();
  if (binding === 'PLAIN' || input?.isInside) return stub.inside(method, input);
  return workloads[method](connect(env[binding], name).documentClient(), input);
}

export default {
  async fetch(request, env) {
    try {
      return Response.json(
        (await handle(env, new URL(request.url).pathname.split('/').slice(1), await request.json())) ?? null,
      );
    } catch (error) {
      return new Response(error.stack, { status: 500 });
    }
  },
};
