// Tenants in two workerd processes count concurrent orders with `tx.increment()`, and send their stream records to one consumer.
// It fails some deliveries after it has handled them, and skips the duplicates as the Cloudflare guide advises.

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { json as readJson } from 'node:stream/consumers';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { bundle, here, json, startWorkerd, worker } from './connect/workers.mjs';

const TENANTS = 200;
const ACTIVE_TENANTS = 10;
/** The quantities of a tenant's orders, by request. Those of one request always conflict, because they read together. */
const REQUESTS = [[1, 2, 3], [4, 5], [6]];
const ORDERS = REQUESTS.flat().length;
/** An order writes its own key and two counters. */
const RECORDS = 3 * ORDERS;

/** Fails each tenant's first delivery with a status, and the next one that has its last order by closing the connection. */
async function startConsumer(t) {
  const handled = new Map();
  const acknowledged = new Set();
  const repeated = new Set();
  const rejected = new Set();
  const disconnected = new Set();
  const histories = new Map();

  function handle(rootId, { eventID, dynamodb }) {
    const id = `${rootId}/${eventID}`;
    if (handled.has(id)) {
      assert.deepEqual(dynamodb, handled.get(id), 'a duplicate differs from the first record with its ID');
      repeated.add(id);
      return;
    }
    handled.set(id, dynamodb);
    if (!histories.has(rootId)) histories.set(rootId, {});
    const { sk, val } = dynamodb.NewImage;
    const history = histories.get(rootId);
    history[sk.S] = [...(history[sk.S] ?? []), val.S ?? Number(val.N)];
  }

  const server = createServer(async (request, response) => {
    const { rootId, Records } = await readJson(request);
    for (const record of Records) handle(rootId, record);
    if (!rejected.has(rootId)) {
      rejected.add(rootId);
      response.writeHead(503).end();
    } else if (!disconnected.has(rootId) && Records.some(({ dynamodb }) => dynamodb.Keys.sk.S === `orders/${ORDERS}`)) {
      disconnected.add(rootId);
      response.destroy();
    } else {
      for (const { eventID } of Records) acknowledged.add(`${rootId}/${eventID}`);
      response.end();
    }
  });
  t.after(() => server.close().closeAllConnections());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return { url: `http://127.0.0.1:${server.address().port}/`, acknowledged, repeated, disconnected, histories };
}

/** Returns the tenant's orders in the order of their numbers. */
async function placeOrders({ name, call }) {
  const responses = REQUESTS.map(async (quantities) => {
    const orders = quantities.map((quantity) => ({ id: `${name}:${quantity}`, quantity }));
    const results = await call({ method: 'POST', body: JSON.stringify(orders) });
    return orders.map((order, index) => ({ ...order, ...results[index] }));
  });
  return (await Promise.all(responses)).flat().sort((a, b) => a.number - b.number);
}

/** The successive values of each key, if the orders have the numbers from 1 on. */
function historyOf(orders) {
  let sold = 0;
  return {
    'last-order': orders.map((_, index) => index + 1),
    sold: orders.map(({ quantity }) => (sold += quantity)),
    ...Object.fromEntries(orders.map(({ id, number }) => [`orders/${number}`, [id]])),
  };
}

test('every order is counted once, and arrives once at a consumer that skips duplicates', { timeout: 300_000 }, async (t) => {
  const consumer = await startConsumer(t);
  const modules = await bundle({ entryPoints: [here('../workerd/ordering-tenant.mjs')] });
  const processes = [0, 1].map(() => startWorkerd(worker(modules, ['Shop'], { bindings: { CONSUMER: consumer.url } })));
  t.after(() => Promise.all(processes.map((workerd) => workerd.dispose())));
  const tenants = Array.from({ length: TENANTS }, (_, index) => {
    const name = `shop-${index}`;
    return { name, call: (init) => json(processes[index % 2].dispatchFetch(`http://shop/${name}`, init)) };
  });

  const waiting = tenants.values();
  await Promise.all(
    Array.from({ length: ACTIVE_TENANTS }, async () => {
      for (const tenant of waiting) tenant.orders = await placeOrders(tenant);
    }),
  );
  // No request wakes the objects meanwhile, so their alarms must retry.
  while (consumer.acknowledged.size < TENANTS * RECORDS) await sleep(100, undefined, { signal: t.signal });

  for (const { name, call, orders } of tenants) {
    const { rootId, stored } = await call();
    const history = historyOf(orders);
    const lastValues = Object.fromEntries(Object.entries(history).map(([key, values]) => [key, values.at(-1)]));
    assert.deepEqual(stored, lastValues);
    assert.deepEqual(consumer.histories.get(rootId), history);
    assert.ok(
      orders.some(({ runs }) => runs > 1),
      `no orders of ${name} have conflicted`,
    );
    assert.ok(consumer.disconnected.has(rootId), `no delivery of ${name} has lost its connection`);
  }
  assert.equal(consumer.acknowledged.size, TENANTS * RECORDS);
  assert.ok(consumer.repeated.size >= TENANTS);
  t.diagnostic(`${TENANTS * ORDERS} orders, ${consumer.acknowledged.size} records, ${consumer.repeated.size} of them repeated`);
});
