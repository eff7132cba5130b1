// Requests for a table of orders. Keys are uniformly random, and reads are strongly consistent.

import assert from 'node:assert/strict';
import { seededRandom } from '../clients.mjs';
import { COLLECTION_SIZE, key } from '../documents.mjs';
import { order } from '../orders.mjs';
import { TABLE as TableName } from '../snowglobe-subject.mjs';

export const BATCH_ITEMS = 25;

/** `load` appends orders, and the other requests expect the first `count`. Their random keys spare the first item collection. */
export function requestsOn(db, count) {
  const doc = db.documentClient();
  const random = seededRandom();
  const any = () => COLLECTION_SIZE + Math.floor(random() * (count - COLLECTION_SIZE));
  const distinct = (length) => {
    const numbers = new Set();
    while (numbers.size < length) numbers.add(any());
    return [...numbers];
  };
  const read = { TableName, ConsistentRead: true };
  const getItem = async (n) => assert.ok((await doc.get({ ...read, Key: key(n) })).Item);
  let loaded = 0;
  let revision = 0;
  let ExclusiveStartKey;
  return {
    distinct,
    getItem,
    get: () => getItem(any()),
    getAbsent(attribute) {
      const Key = key(any());
      Key[attribute] += `-${any()}`;
      return doc.get({ ...read, Key });
    },
    batchGet: () => doc.batchGet({ RequestItems: { [TableName]: { Keys: distinct(100).map(key), ConsistentRead: true } } }),
    query: () =>
      doc.query({
        ...read,
        KeyConditionExpression: 'pk = :pk',
        ExpressionAttributeValues: { ':pk': key(any()).pk },
        Limit: 20,
      }),
    async scan() {
      ExclusiveStartKey = (await doc.scan({ ...read, ExclusiveStartKey })).LastEvaluatedKey;
    },
    async load() {
      const puts = Array.from({ length: BATCH_ITEMS }, () => ({ PutRequest: { Item: order(loaded++) } }));
      assert.deepEqual((await doc.batchWrite({ RequestItems: { [TableName]: puts } })).UnprocessedItems, {});
    },
    insert: () => doc.put({ TableName, Item: { ...order(any()), pk: `guest#${++revision}` } }),
    overwrite: () => doc.put({ TableName, Item: order(any(), ++revision) }),
    transaction: () =>
      doc.transactWrite({ TransactItems: distinct(10).map((n) => ({ Put: { TableName, Item: order(n, ++revision) } })) }),
  };
}
