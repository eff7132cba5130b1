// A server whose log has ties, a replica with a download that is held back, and pulls with their responses.
// `node tests/released/sync-ties.mjs` wrote sync-ties.json, which is never written again.

import { writeFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { QuotaStorage } from '../js/support/quota-storage.mjs';
import { openClient, partition, startSite, TableName } from '../js/sync/support.mjs';

export const SYNC_TIES = fileURLToPath(new URL('sync-ties.json', import.meta.url));

if (process.argv[1] === fileURLToPath(import.meta.url)) {
  const [storage, t] = [new QuotaStorage(), { after() {} }];
  const site = await startSite(t, { hasStream: false });
  const client = await openClient(t, site, { storage, partitions: ['a', 'b'].map(partition) });
  await client.sync.now();
  await site.server.transactWrite({
    TransactItems: ['a', 'b'].map((list) => ({ Put: { TableName, Item: { list, id: '0' } } })),
  });
  client.network.log.length = 0;
  client.network.intercept = (text, deliver) => (text.includes('"b"') ? 'Forbidden' : deliver(text));
  await client.sync.now().catch(() => {});
  await client.db.close();

  const { others, ...named } = client.network.log.map(({ request }) => JSON.parse(request)).find(({ pull }) => pull.length > 0);
  const pulls = [];
  for (const request of [
    { ...named, others },
    { ...named, others: [], isPartial: true },
  ])
    pulls.push({ request, response: JSON.parse(await site.server.handle(JSON.stringify(request), { id: 'ada' })) });
  const tables = {};
  for (const name of [TableName, 'SnowglobeSync']) tables[name] = (await site.db.scan({ TableName: name })).Items;
  const replica = [...storage.entries]
    .filter(([key]) => !key.includes('reserve'))
    .map(([key, value]) => [key, value.toString('base64')]);
  await site.close();
  writeFileSync(SYNC_TIES, `${JSON.stringify({ tables, pulls, replica }, undefined, 2)}\n`, { flag: 'wx' });
}
