// A `SnowglobeObject` in workerd as the sync server of the page in sync-site.mjs.

import assert from 'node:assert/strict';
import { scanAll } from '../support/ledger.mjs';
import { bundle, here, json, startWorkerd, worker } from './connect/workers.mjs';
import { template } from './sync-site.mjs';

const [{ TableName }] = template;
const BATCH_ITEMS = 25;
const CONCURRENT_BATCHES = 8;

/** The object opts in to sync after it has stored `items`, so its logs are empty. `handle(message)` resolves to a response's text. */
export async function startTenant(t, items) {
  const modules = await bundle({ entryPoints: [here('../workerd/synced-lists.mjs')] });
  const workerd = startWorkerd(worker(modules, ['Optional'], { bindings: { CONFIG: { template } } }));
  t.after(() => workerd.dispose());
  const post = (target, body) =>
    workerd.dispatchFetch(`http://worker/OPTIONAL/ann/${target}?user=${encodeURIComponent('{"id":"ann"}')}`, {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body,
    });
  const call = (target, ...args) => json(post(target, JSON.stringify(args)));

  const requests = items.map((Item) => ({ PutRequest: { Item } }));
  async function store() {
    while (requests.length > 0) {
      const RequestItems = { [TableName]: requests.splice(0, BATCH_ITEMS) };
      requests.push(...((await call('doc', 'batchWrite', { RequestItems })).UnprocessedItems[TableName] ?? []));
    }
  }
  await Promise.all(Array.from({ length: CONCURRENT_BATCHES }, store));
  await call('isolate', 'state', { sync: { template } });
  await assert.rejects(call('stub', 'abort'), /reset by the test/);
  return {
    handle: async (message) => (await post('sync', message)).text(),
    transactWrite: (TransactItems) => call('stub', 'trusted', { TransactItems }),
    items: () => scanAll({ scan: (input) => call('doc', 'scan', { ...input, ConsistentRead: true }) }, TableName),
  };
}
