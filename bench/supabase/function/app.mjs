// The application that the isolates and the unlimited writer run. It has the same calls for both data sets.

import { PostgresStorage, Snowglobe } from 'snowglobe';

async function keyValueStore(storage) {
  const { kvTable, openKv } = await import('snowglobe/kv');
  // `openKv({ storage })` has no `status()`.
  const db = Snowglobe.lazy({ storage, template: [kvTable] });
  const kv = openKv(db);
  return { db, get: (key) => kv.get(key), put: ([key, value]) => kv.set(key, value), delete: (key) => kv.delete(key) };
}

async function indexedTable(storage) {
  const { defineTable } = await import('snowglobe/schema');
  const TableName = 'Orders';
  const template = defineTable(TableName, { key: ['id'], indexes: { ByCustomer: ['customer'], ByProduct: ['product'] } });
  const db = Snowglobe.lazy({ storage, template });
  const doc = db.documentClient();
  return {
    db,
    get: async (id) => (await doc.get({ TableName, Key: { id } })).Item?.value,
    put: ([id, value]) => doc.put({ TableName, Item: { id, customer: value.slice(0, 2), product: value.slice(2, 4), value } }),
    delete: (id) => doc.delete({ TableName, Key: { id } }),
  };
}

export const openApp = (dataSet, client) => ({ kv: keyValueStore, gsi: indexedTable })[dataSet](new PostgresStorage(client));
