// Sends one request of a load to the engine.
import type { Snowglobe } from 'snowglobe';
import type { ConsumedCapacity } from '../../base/types/api.js';
import type { Item } from './items.js';
import type { LoadLine } from './plan.js';
import { DEFAULT_LIMIT, type Workload } from './workload.js';

const ReturnConsumedCapacity = 'INDEXES';
const UPDATE = { UpdateExpression: 'ADD updates :one', ExpressionAttributeValues: { ':one': { N: '1' } } };

/** Executes a request for an item, and returns the units that it consumed in each place. */
export async function execute(db: Snowglobe, workload: Workload, line: LoadLine, item: Item): Promise<number[]> {
  const capacity = line.transactional
    ? (await transact(db, workload, line, item)).ConsumedCapacity?.[0]
    : (await send(db, workload, line, item)).ConsumedCapacity;
  let own = capacity?.Table?.CapacityUnits ?? 0;
  for (const local of Object.values(capacity?.LocalSecondaryIndexes ?? {})) own += local.CapacityUnits ?? 0;
  return workload.places.map(({ index }) =>
    index === undefined ? own : (capacity?.GlobalSecondaryIndexes?.[index]?.CapacityUnits ?? 0),
  );
}

function send(
  db: Snowglobe,
  workload: Workload,
  line: LoadLine,
  item: Item,
): Promise<{ ConsumedCapacity?: ConsumedCapacity | undefined }> {
  const { request, table: TableName, index, limit: Limit = DEFAULT_LIMIT, consistent: ConsistentRead = false } = line;
  if (request === 'put') return db.putItem({ TableName, ReturnConsumedCapacity, Item: item });
  const Key = workload.maker.keyOf(item);
  if (request === 'get') return db.getItem({ TableName, ReturnConsumedCapacity, Key, ConsistentRead });
  if (request === 'delete') return db.deleteItem({ TableName, ReturnConsumedCapacity, Key });
  if (request === 'update') return db.updateItem({ TableName, ReturnConsumedCapacity, Key, ...UPDATE });
  const page = {
    TableName,
    ...(index !== undefined && { IndexName: index }),
    Limit,
    ConsistentRead,
    ReturnConsumedCapacity,
  } as const;
  if (request === 'scan') return db.scan(page);
  const names = workload.queriedKey(index).partition;
  return db.query({
    ...page,
    KeyConditionExpression: names.map((_, at) => `#k${at} = :k${at}`).join(' AND '),
    ExpressionAttributeNames: Object.fromEntries(names.map((name, at) => [`#k${at}`, name])),
    ExpressionAttributeValues: Object.fromEntries(names.map((name, at) => [`:k${at}`, item[name]!])),
    ScanIndexForward: false,
  });
}

function transact(
  db: Snowglobe,
  { maker }: Workload,
  line: LoadLine,
  item: Item,
): Promise<{ ConsumedCapacity?: ConsumedCapacity[] | undefined }> {
  const { request, table: TableName } = line;
  const keyed = { TableName, Key: maker.keyOf(item) };
  if (request === 'get') return db.transactGetItems({ ReturnConsumedCapacity, TransactItems: [{ Get: keyed }] });
  const other = request === 'update' ? { Update: { ...keyed, ...UPDATE } } : { Delete: keyed };
  const action = request === 'put' ? { Put: { TableName, Item: item } } : other;
  return db.transactWriteItems({ ReturnConsumedCapacity, TransactItems: [action] });
}
