// The Worker and the objects of the `beyond-cache` section. A process serves one subject, which `env.PLAN` describes.

import { DurableObject } from 'cloudflare:workers';
import { connect, SnowglobeObject } from 'snowglobe/cloudflare';
import { documentStore } from '../document-store.mjs';
import { serveCommands } from '../edge-commands.mjs';
import { meter, usage } from '../edge-meter.mjs';
import { requestsOn } from '../order-requests.mjs';
import { TABLE_DEFINITION } from '../snowglobe-subject.mjs';

export class Orders extends SnowglobeObject {
  static template = { Tables: [TABLE_DEFINITION] };

  constructor(ctx, env) {
    meter(ctx.storage);
    super(ctx, env);
  }

  options() {
    return { cacheBytes: this.env.PLAN.cacheBytes };
  }
}

export class SqlOrders extends DurableObject {
  constructor(ctx, env) {
    meter(ctx.storage);
    super(ctx, env);
    this.sql = ctx.storage.sql;
    // Without a rowid, the primary key needs no index of its own, which would be billed.
    this.sql.exec('CREATE TABLE IF NOT EXISTS orders (pk TEXT, sk TEXT, body TEXT, PRIMARY KEY (pk, sk)) WITHOUT ROWID');
  }

  get(pk, sk) {
    return this.sql.exec('SELECT body FROM orders WHERE pk = ? AND sk = ?', pk, sk).one().body;
  }

  query(pk, sk, limit) {
    // The cast keeps SQLite from planning the statement again whenever its limit is bound.
    const query = 'SELECT body FROM orders WHERE pk = ? AND sk >= ? ORDER BY sk LIMIT CAST(? AS INTEGER)';
    const rows = this.sql.exec(query, pk, sk, limit).toArray();
    return rows.map(({ body }) => body);
  }

  /** The host commits the writes of one synchronous call atomically. */
  putRows(rows) {
    for (const row of rows) this.sql.exec('INSERT OR REPLACE INTO orders VALUES (?, ?, ?)', ...row);
  }
}

/** Items travel as JSON strings, so that they are serialized only once. */
function sqlStore(namespace) {
  const id = namespace.idFromName('orders');
  const putBatch = (items) => namespace.get(id).putRows(items.map((item) => [item.pk, item.sk, JSON.stringify(item)]));
  return {
    get: async ({ pk, sk }) => JSON.parse(await namespace.get(id).get(pk, sk)),
    query: async ({ pk, sk }, limit) => (await namespace.get(id).query(pk, sk, limit)).map((body) => JSON.parse(body)),
    put: (item) => putBatch([item]),
    putBatch,
  };
}

let store;
let requests;

export default serveCommands({
  async run(env, request, times) {
    store ??= env.PLAN.isSql ? sqlStore(env.SqlOrders) : documentStore(connect(env.Orders, 'orders').documentClient());
    requests ??= requestsOn(store, env.PLAN.count).requests;
    for (let n = 0; n < times; n += 1) await requests[request](store.put);
  },

  usage: () => usage,
});
