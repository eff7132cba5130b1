// The skippable records 133, 134, 140 to 144 and 155 have no format version of their own, and so no folder in fixtures/.
// `node tests/released/skippable.mjs` wrote tests/js/fixtures/skippable-records.json. Never write it again: later releases must read it.

import { writeFile } from 'node:fs/promises';
import { fileURLToPath } from 'node:url';
import { MemoryStorage, Snowglobe } from 'snowglobe';

export const FILE = fileURLToPath(new URL('../js/fixtures/skippable-records.json', import.meta.url));
export const [FIRST, SECOND, WITNESS] = ['eu-west-1', 'eu-west-2', 'eu-central-1'];
export const START = Date.UTC(2030, 0, 1);
export const PAYMENT = {
  ClientRequestToken: 'pay-1',
  TransactItems: [
    {
      Update: {
        TableName: 'Orders',
        Key: { id: 'total' },
        UpdateExpression: 'ADD v :v',
        ExpressionAttributeValues: { ':v': 10 },
      },
    },
  ],
};

const table = (TableName) => ({
  TableName,
  BillingMode: 'PAY_PER_REQUEST',
  AttributeDefinitions: [{ AttributeName: 'id', AttributeType: 'S' }],
  KeySchema: [{ AttributeName: 'id', KeyType: 'HASH' }],
});

async function writeOneRegion(storage) {
  let now = START;
  const options = { name: 'shop', storage, seed: 1, clock: () => now, history: 35, durability: 'relaxed' };
  const db = await Snowglobe.open(options);
  const doc = db.documentClient();
  await db.createTable({ ...table('Orders'), StreamSpecification: { StreamEnabled: true, StreamViewType: 'NEW_IMAGE' } });
  const subscription = db.streams.subscribe('Orders', () => {}, { name: 'search' });
  await doc.transactWrite(PAYMENT);
  await subscription.drained();
  subscription.close();
  // These seconds share one group.
  for (const v of [1, 2, 3]) {
    now += 2000;
    await doc.put({ TableName: 'Orders', Item: { id: 'a', v } });
  }
  await db.close();
  now -= 1000;
  const behind = await Snowglobe.open(options);
  await behind.documentClient().put({ TableName: 'Orders', Item: { id: 'b', v: 4 } });
  await behind.close();
}

async function writeRegions(storage) {
  const open = (names) => Snowglobe.openRegions(names, { name: 'stock', storage, seed: 1, clock: 'virtual' });
  const create = (RegionName) => [{ Create: { RegionName } }];
  let regions = await open([FIRST, SECOND, WITNESS]);
  for (const name of ['Stock', 'Carts']) await regions.get(FIRST).createTable(table(name));
  await regions.get(FIRST).updateTable({ TableName: 'Carts', ReplicaUpdates: create(SECOND) });
  await regions.get(FIRST).updateTable({
    TableName: 'Stock',
    MultiRegionConsistency: 'STRONG',
    ReplicaUpdates: create(SECOND),
    GlobalTableWitnessUpdates: create(WITNESS),
  });
  await regions.replicated();
  await regions.close();
  // The second region misses a write and a change of settings.
  regions = await open([FIRST, WITNESS]);
  const first = regions.get(FIRST);
  await first.documentClient().put({ TableName: 'Stock', Item: { id: 'fig', left: 2 } });
  await first.updateTimeToLive({ TableName: 'Carts', TimeToLiveSpecification: { Enabled: true, AttributeName: 'until' } });
  await regions.close();
}

if (process.argv[1] === fileURLToPath(import.meta.url)) {
  const storage = new MemoryStorage();
  await writeOneRegion(storage);
  await writeRegions(storage);
  const entries = [];
  for (const key of await storage.list(''))
    entries.push({ key, value: Buffer.from(await storage.get(key)).toString('base64') });
  await writeFile(FILE, `${JSON.stringify(entries, undefined, 1)}\n`, { flag: 'wx' });
}
