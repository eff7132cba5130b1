// Compactions and TTL sweeps on a shared store.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { incompressibleString } from '../../support/incompressible.mjs';
import { ID_TABLE } from '../../support/storage.mjs';
import { host } from '../model/host.mjs';
import { preload } from '../support/preload.mjs';
import { generator } from '../support/random.mjs';
import { ObjectStore } from './hosts/object-store.mjs';
import { customAdapter } from './hosts/services.mjs';

host.installImmediates();
const { Snowglobe } = await import('snowglobe');
const { TableName } = ID_TABLE;

await preload(await import('snowglobe'));

function simulate(name, run) {
  const store = new ObjectStore(generator(1));
  const connect = () => customAdapter(store.connect(), {});
  const open = (options) => Snowglobe.open({ template: ID_TABLE, storage: connect(), ...options });
  test(name, () => host.until(run(open, connect())));
}

const put = (db, id, attributes) => db.documentClient().put({ TableName, Item: { id, ...attributes } });
const fill = (db, count, attributes) =>
  Promise.all(Array.from({ length: count }, (_, id) => put(db, id, { text: incompressibleString(100_000), ...attributes })));

for (const puts of [1, 2, 3, 4, 12, 13]) {
  simulate(`compact() erases a deleted item from the copies in the log, after ${puts} puts`, async (open, storage) => {
    const db = await open();
    const text = incompressibleString(12, 'secret');
    const keysWithText = async () => {
      const keys = await storage.list('');
      const values = await Promise.all(keys.map(async (key) => Buffer.from(await storage.get(key)).toString('latin1')));
      const decoded = (value) => value.replace(/[\w+/]{20,}/g, (base64) => Buffer.from(base64, 'base64').toString('latin1'));
      return keys.filter((_, at) => (values[at] + decoded(values[at])).includes(text));
    };
    for (let version = 0; version < puts; version += 1) await put(db, 1, { text, version });
    await db.documentClient().delete({ TableName, Key: { id: 1 } });
    assert.notDeepEqual(await keysWithText(), []);
    await db.compact();
    assert.deepEqual(await keysWithText(), []);
    await db.close();
  });
}

simulate('the compaction of a large table ends although another instance writes during each step', async (open, storage) => {
  const other = await open();
  await fill(other, 370);
  await put(other, 0);
  let steps = 0;
  const store = storage.put.bind(storage);
  storage.put = async (key, value) => {
    if (key.includes('/draft/')) {
      // Ten steps rewrite the table once, and a merge may be in progress.
      assert.ok(++steps <= 24, 'too many steps');
      await put(other, 0, { steps });
    }
    return store(key, value);
  };
  const db = await open({ storage });
  await db.compact();
  assert.ok(steps > 3);
  await Promise.all([db.close(), other.close()]);
});

simulate('an idle instance deletes a TTL backlog that takes several commits', async (open, storage) => {
  let delayMs = 0;
  const create = storage.create.bind(storage);
  storage.create = (key, value) => host.sleep(delayMs).then(() => create(key, value));
  const db = await open({ storage });
  await db.updateTimeToLive({ TableName, TimeToLiveSpecification: { Enabled: true, AttributeName: 'ttl' } });
  await fill(db, 180, { ttl: Math.floor(Date.now() / 1000) + 60 });
  delayMs = 6_000;
  await host.sleep(300_000);
  assert.equal((await db.describeTable({ TableName })).Table.ItemCount, 0);
  await db.close();
});
