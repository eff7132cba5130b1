// The Worker of cloudflare-orders.test.mjs. The path names a tenant. A POST places the orders in its body, and a GET reads the store.

import { connect, KvObject } from 'snowglobe/cloudflare';
import { kvTable, openKv } from 'snowglobe/kv';

export class Shop extends KvObject {
  static template = [{ ...kvTable, StreamSpecification: { StreamEnabled: true, StreamViewType: 'NEW_IMAGE' } }];

  async onStream({ Records }) {
    const body = JSON.stringify({ rootId: `${this.rootId}`, Records });
    const response = await fetch(this.env.CONSUMER, { method: 'POST', body });
    if (!response.ok) throw new Error(`The consumer responded with ${response.status}`);
  }
}

/** Returns the order's number, and how often its transaction ran. */
async function placeOrder(kv, { id, quantity }) {
  let runs = 0;
  const place = () =>
    kv
      .transaction(async (tx) => {
        runs += 1;
        const number = await tx.increment('last-order');
        tx.set(`orders/${number}`, id);
        tx.increment('sold', { by: quantity });
        return number;
      })
      .catch((error) => (error.name === 'KvConflictError' ? place() : Promise.reject(error)));
  const number = await place();
  return { number, runs };
}

export default {
  async fetch(request, env) {
    const tenant = new URL(request.url).pathname.slice(1);
    const kv = openKv(connect(env.SHOP, tenant));
    if (request.method === 'POST') {
      const orders = await request.json();
      return Response.json(await Promise.all(orders.map((order) => placeOrder(kv, order))));
    }
    const stored = {};
    for await (const { key, value } of kv.scan()) stored[key] = value;
    return Response.json({ rootId: `${env.SHOP.idFromName(tenant)}`, stored });
  },
};
