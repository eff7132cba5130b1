// The Worker of start-up-worker.mjs, on the object's own SQL storage.

import { DurableObject } from 'cloudflare:workers';
import { item } from './documents.mjs';

export class Orders extends DurableObject {
  put(order) {
    const { sql } = this.ctx.storage;
    sql.exec('CREATE TABLE IF NOT EXISTS orders (pk TEXT, sk TEXT, item TEXT, PRIMARY KEY (pk, sk))');
    sql.exec('INSERT INTO orders VALUES (?, ?, ?)', order.pk, order.sk, JSON.stringify(order));
    return {};
  }
}

export default {
  fetch: async (_, env) => Response.json(await env.Orders.getByName('orders').put(item(1))),
};
