// The table of the large loads. Each partition is named after its number of items.

export const TableName = 'Tasks';
export const FIRST_ID = 1_000_000;
export const template = [
  {
    TableName,
    BillingMode: 'PAY_PER_REQUEST',
    AttributeDefinitions: ['list', 'id'].map((AttributeName) => ({ AttributeName, AttributeType: 'S' })),
    KeySchema: [
      { AttributeName: 'list', KeyType: 'HASH' },
      { AttributeName: 'id', KeyType: 'RANGE' },
    ],
  },
];

export const subscribe = (db, count, loadOrder) => db.sync.subscribe({ TableName, Key: { list: `${count}` }, loadOrder });

export async function load(db, count, loadOrder) {
  await subscribe(db, count, loadOrder);
  await db.sync.now();
}

export async function checkCount(db, expected) {
  let [count, ExclusiveStartKey] = [0, undefined];
  do {
    const page = await db.scan({ TableName, Select: 'COUNT', ExclusiveStartKey });
    count += page.Count;
    ExclusiveStartKey = page.LastEvaluatedKey;
  } while (ExclusiveStartKey);
  if (count !== expected) throw new Error(`The replica has ${count} items instead of ${expected}`);
}
