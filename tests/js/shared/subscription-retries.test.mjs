// A subscription on a shared store retries the reads that its instance rejects for a while.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ID_TABLE } from '../../support/storage.mjs';
import { host } from '../model/host.mjs';
import { load } from '../support/compiled.mjs';
import { preload } from '../support/preload.mjs';
import { generator } from '../support/random.mjs';
import { Isolate } from './hosts/compute.mjs';
import { ObjectStore } from './hosts/object-store.mjs';
import { customAdapter } from './hosts/services.mjs';

await Isolate.install();
const snowglobe = await load('entries/node.js');
await preload(snowglobe);

const template = [
  { ...ID_TABLE, StreamSpecification: { StreamEnabled: true, StreamViewType: 'KEYS_ONLY' } },
  { ...ID_TABLE, TableName: 'Others' },
];

/** Calls `disturb` in the handler of the first of two records, so that it affects the read of the second. */
async function checkDelivery(disturb) {
  const store = new ObjectStore(generator(1));
  const storage = customAdapter(store.connect(), {});
  const db = await snowglobe.Snowglobe.open({ storage, template, staleMs: 0, memoryLimitBytes: 64 * 2 ** 20 });
  const doc = db.documentClient();
  for (const id of [1, 2]) await doc.put({ TableName: ID_TABLE.TableName, Item: { id } });
  const ids = [];
  let disturbed;
  const handler = async ({ Records: [{ dynamodb }] }) => {
    ids.push(dynamodb.Keys.id.N);
    if (ids.length === 1) disturbed = disturb(db, store);
    await host.sleep(0.01);
  };
  const subscription = db.streams.subscribe(ID_TABLE.TableName, handler, { startingPosition: 'TRIM_HORIZON', batchSize: 1 });
  await subscription.drained();
  await disturbed;
  assert.deepEqual(ids.sort(), ['1', '2']);
  await db.close();
}

test('a burst of writes that fills the memory for requests does not end a subscription', () =>
  host.until(
    checkDelivery(async (db) => {
      const put = (bytes) => db.documentClient().put({ TableName: 'Others', Item: { id: 0, data: 'x'.repeat(bytes) } });
      const sizes = [...Array(50).fill(390_000), ...Array(3_500).fill(900), ...Array(10).fill(0)];
      const last = (await Promise.allSettled(sizes.map(put))).at(-1);
      assert.match(last.reason.message, /^Not enough memory/);
    }),
  ));

test('a read that times out in the queue does not end a subscription', async () => {
  for (let count = 1; count <= 6; count += 1) {
    const pause = (db, store) => {
      let left = count;
      store.travelMs = (_call, _connection, direction) => {
        // The isolate is paused until this response arrives.
        if (direction === 'response' && --left === 0) host.schedule(() => host.freeze(60_000), 0);
        return 1;
      };
      // It takes several rounds, and starts the queued requests in each.
      return db.compact();
    };
    await host.until(checkDelivery(pause));
  }
});
