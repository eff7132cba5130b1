// An application whose every release doubles all prices, so an item that is converted twice, or not at all, shows. It runs on every host.

import { incompressibleString } from './incompressible.mjs';

const TableName = 'Products';
const IndexName = 'ByPrice';
export const PAGE_ITEMS = 100;

const keyOf = (AttributeName) => [{ AttributeName, KeyType: 'HASH' }];

export const template = {
  TableName,
  BillingMode: 'PAY_PER_REQUEST',
  KeySchema: keyOf('id'),
  AttributeDefinitions: ['id', 'price'].map((AttributeName) => ({ AttributeName, AttributeType: 'N' })),
  GlobalSecondaryIndexes: [{ IndexName, KeySchema: keyOf('price'), Projection: { ProjectionType: 'KEYS_ONLY' } }],
};

async function* pagesOf(doc, request) {
  for (let page; page === undefined || page.LastEvaluatedKey; yield page.Items)
    page = await doc.scan({
      TableName,
      ProjectionExpression: 'id, price',
      ...request,
      ExclusiveStartKey: page?.LastEvaluatedKey,
    });
}

/** Stores the items of version 1. */
export async function fill(db, { count, bytes }) {
  const doc = db.documentClient();
  const put = (id) => doc.put({ TableName, Item: { id, price: id, text: incompressibleString(bytes, id) } });
  for (let done = 0; done < count; done += PAGE_ITEMS)
    await Promise.all(Array.from({ length: Math.min(PAGE_ITEMS, count - done) }, (_, at) => put(done + at + 1)));
}

/** The version, and the number of items by the factor of their price. */
export async function census(db) {
  const count = async (request) => {
    const counts = {};
    for await (const items of pagesOf(db.documentClient(), request))
      for (const { id, price } of items) counts[price / id] = (counts[price / id] ?? 0) + 1;
    return counts;
  };
  return { table: await count(), index: await count({ IndexName }), version: await db.version() };
}

/** The census of a database that is whole. */
export function wholeAt(version, count) {
  const counts = { [2 ** (version - 1)]: count };
  return { table: counts, index: counts, version };
}

export async function doublePrices(db, afterPage) {
  const doc = db.documentClient();
  const double = ({ id }) => doc.update({ TableName, Key: { id }, UpdateExpression: 'SET price = price + price' });
  let number = 0;
  for await (const items of pagesOf(doc, { Limit: PAGE_ITEMS })) {
    await Promise.all(items.map(double));
    await afterPage?.(number++);
  }
}

/**
 * Returns an `upgrade` that calls `reached` after the page `page`, with whether it has written segments by then. It continues, but returns
 * only when `released` has resolved. Without `page`, it calls `reached` as it returns.
 */
export const reportingUpgrade =
  (page, reached, released = new Promise(() => {})) =>
  async (db) => {
    const layout = () => db.storageStats().then(({ segments, runs }) => `${segments} ${runs}`);
    const first = await layout();
    let hasSegments = false;
    await doublePrices(db, async (number) => {
      hasSegments ||= (await layout()) !== first;
      if (number === page) reached(hasSegments);
    });
    if (page === undefined) reached(hasSegments);
    else await released;
  };
