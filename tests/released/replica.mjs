// A replica with each kind of stored state, in a catalog and in the journal. `node tests/released/replica.mjs` wrote replica.json, which is
// never written again.

import { fileURLToPath } from 'node:url';
import { Store } from '../js/shared/store.mjs';
import { LAYOUTS } from '../js/support/layouts.mjs';
import { offline, openClient, partition, startSite } from '../js/sync/support.mjs';
import { writeFixture } from './shared.mjs';

export const REPLICA = fileURLToPath(new URL('replica.json', import.meta.url));

if (process.argv[1] === fileURLToPath(import.meta.url)) {
  const [store, t] = [new Store(), { after() {} }];
  const authorize = ({ Key }) => Key.list !== 'secret' && 'write';
  const site = await startSite(t, { authorize, validate: ({ changes }) => !changes[0].newItem.isBad || 'Bad' });
  const partitions = ['home', 'secret', 'left'].map(partition);
  const client = await openClient(t, site, { storage: LAYOUTS.fenced(store), version: 3, partitions });
  await client.add('counter');
  await client.put('rejected', { isBad: true });
  await client.sync.now();
  await client.put('accepted');
  await client.put('doomed', { isBad: true });
  client.network.intercept = (text, deliver) => (JSON.parse(text).push ? deliver(text) : offline());
  await client.sync.now().catch(() => {});
  await client.db.compact();
  await client.add('counter', 10);
  await client.put('last', { list: 'left' });
  await client.sync.unsubscribe(partition('left'));
  await client.sync.subscribe(partition('new'));
  await Promise.all([client.db.close(), site.close()]);
  await writeFixture(REPLICA, store);
}
