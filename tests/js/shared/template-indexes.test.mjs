// The backfills that the opening of a shared store waits for.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ALL, attribute, include, key } from '../../support/definitions.mjs';
import { ID_TABLE } from '../../support/storage.mjs';
import { host } from '../model/host.mjs';
import { load } from '../support/compiled.mjs';
import { preload } from '../support/preload.mjs';
import { Store } from './store.mjs';

host.installImmediates();
const entry = await load('entries/node.js');
await preload(entry);

const { TableName } = ID_TABLE;
const ITEMS = 6_000;
const AttributeDefinitions = [...ID_TABLE.AttributeDefinitions, attribute('group', 'N')];
const ADDED = { IndexName: 'Added', KeySchema: [key('group')], Projection: ALL };
const OTHER = { ...ADDED, IndexName: 'Other', Projection: include('other') };
const indexed = (index) => ({ ...ID_TABLE, AttributeDefinitions, GlobalSecondaryIndexes: [index] });

async function visit(store, options, use) {
  const db = await entry.Snowglobe.open({ storage: store.adapter(), template: ID_TABLE, cacheBytes: 65_536, ...options });
  return use(db).finally(() => db.close());
}

async function statuses(db) {
  const { Table } = await db.describeTable({ TableName });
  return Table.GlobalSecondaryIndexes.map(({ IndexStatus }) => IndexStatus);
}

async function backfillingStore() {
  const store = new Store();
  await visit(store, {}, async (db) => {
    const batch = (_, at) => {
      const puts = Array.from({ length: 25 }, (_, group) => ({ PutRequest: { Item: { id: at * 25 + group, group } } }));
      return db.documentClient().batchWrite({ RequestItems: { [TableName]: puts } });
    };
    await Promise.all(Array.from({ length: ITEMS / 25 }, batch));
    await db.compact();
    await db.updateTable({ TableName, AttributeDefinitions, GlobalSecondaryIndexUpdates: [{ Create: ADDED }] });
  });
  return store;
}

for (const [name, options, expected] of [
  ['does not wait for an index that its template lacks', {}, ['CREATING']],
  ['waits for an index of its template', { template: indexed(ADDED) }, ['ACTIVE']],
  ['adds its own index after the running backfill', { template: indexed(OTHER) }, ['ACTIVE', 'ACTIVE']],
  ['waits for all indexes after its upgrade', { version: 1, atomicUpgrade: false, upgrade() {} }, ['ACTIVE']],
]) {
  test(`an opening ${name}`, async () => {
    const found = backfillingStore().then((store) => visit(store, options, statuses));
    await host.until(found);
    assert.deepEqual(await found, expected);
  });
}
