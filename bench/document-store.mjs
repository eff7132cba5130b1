// A document client as the store of order-requests.mjs.

import { TABLE as TableName } from './snowglobe-subject.mjs';

export function documentStore(doc) {
  const put = (Item) => doc.put({ TableName, Item });
  const itemsOf = async (page) => (await page).Items;
  return {
    get: async (Key) => (await doc.get({ TableName, Key, ConsistentRead: true })).Item,
    query: ({ pk, sk }, Limit) =>
      itemsOf(
        doc.query({
          TableName,
          KeyConditionExpression: 'pk = :pk AND sk >= :sk',
          ExpressionAttributeValues: { ':pk': pk, ':sk': sk },
          Limit,
          ConsistentRead: true,
        }),
      ),
    queryIndex: (seller, since, Limit) =>
      itemsOf(
        doc.query({
          TableName,
          IndexName: 'bySeller',
          KeyConditionExpression: 'seller = :seller AND placedAt >= :since',
          ExpressionAttributeValues: { ':seller': seller, ':since': since },
          Limit,
        }),
      ),
    scan: (last, Limit) =>
      itemsOf(doc.scan({ TableName, ExclusiveStartKey: last && { pk: last.pk, sk: last.sk }, Limit, ConsistentRead: true })),
    put,
    putConcurrently: put,
    async putBatch(items) {
      const RequestItems = { [TableName]: items.map((Item) => ({ PutRequest: { Item } })) };
      if ((await doc.batchWrite({ RequestItems })).UnprocessedItems[TableName]) throw new Error('A batch was throttled');
    },
  };
}
