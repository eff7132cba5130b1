// A replica after the first response of a descending load, with an accepted increment of an item that has not arrived, and that exchange.
// `node tests/released/sync-load-order.mjs` wrote sync-load-order.json, which is never written again.

import assert from 'node:assert/strict';
import { fileURLToPath } from 'node:url';
import { Store } from '../js/shared/store.mjs';
import { LAYOUTS, range } from '../js/support/layouts.mjs';
import { offline, openClient, partition, startSite, TableName, task } from '../js/sync/support.mjs';
import { encodeValues, writeJson } from './values.mjs';

if (process.argv[1] === fileURLToPath(import.meta.url)) {
  const t = { after() {} };
  const [store, site] = [new Store(), await startSite(t, { hasStream: false })];
  for (const id of range(103)) await site.doc.put({ TableName, Item: task(`${100 + id}`, id === 0 && { n: 10 }) });
  const partitions = [{ ...partition(), loadOrder: 'descending' }];
  const client = await openClient(t, site, { storage: LAYOUTS.fenced(store), compression: false, partitions });
  await client.add('100');
  client.network.intercept = (text, deliver) => (text.includes('"cursor"') ? offline() : deliver(text));
  await assert.rejects(client.sync.now(), /offline/);
  await client.db.close();

  const { request, response } = client.network.log.find(({ request }) => request.includes('"limit"'));
  const server = {};
  for (const name of [TableName, 'SnowglobeSync']) server[name] = (await site.db.scan({ TableName: name })).Items;
  await site.close();
  writeJson('sync-load-order', {
    server,
    request: JSON.parse(request),
    response: JSON.parse(response),
    values: encodeValues(store.values),
  });
}
