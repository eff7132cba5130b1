// A source database with every kind of index, for the tests of restores.

import '../../support/tmpfs.mjs';
import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { ALL, attribute, KEYS_ONLY, key } from '../../support/definitions.mjs';

export const TableName = 'Orders';
export const ORDERS = {
  TableName,
  BillingMode: 'PAY_PER_REQUEST',
  AttributeDefinitions: ['id', 'line', 'group'].map((name) => attribute(name, 'N')),
  KeySchema: [key('id'), key('line', 'RANGE')],
  LocalSecondaryIndexes: [{ IndexName: 'Local', KeySchema: [key('id'), key('group', 'RANGE')], Projection: KEYS_ONLY }],
  GlobalSecondaryIndexes: [{ IndexName: 'ByGroup', KeySchema: [key('group')], Projection: ALL }],
  VectorIndexes: [
    {
      IndexName: 'Near',
      VectorAttribute: { AttributeName: 'place' },
      Dimensions: 2,
      DistanceFunction: 'EUCLIDEAN',
      Projection: KEYS_ONLY,
    },
  ],
  StreamSpecification: { StreamEnabled: true, StreamViewType: 'NEW_IMAGE' },
  TimeToLiveSpecification: { Enabled: true, AttributeName: 'ttl' },
};

const folder = mkdtempSync(join(tmpdir(), 'snowglobe-restore-'));
process.on('exit', () => rmSync(folder, { recursive: true, force: true }));
export const newDirectory = () => ({ directory: mkdtempSync(join(folder, 'data-')) });

export const order = (id, version = 0, more = {}) => ({
  id,
  line: 0,
  group: (id + version) % 7,
  place: [id, version],
  text: 'x'.repeat(200),
  ...more,
});

/** Puts, overwrites and deletes items. `afterRound` runs after each of the three rounds. */
export async function writeOrders(db, count, afterRound, more = {}) {
  const doc = db.documentClient();
  const ids = Array.from({ length: count }, (_, id) => id);
  const rounds = [
    (id) => doc.put({ TableName, Item: order(id, 0, more) }),
    (id) => doc.put({ TableName, Item: order(id, 1, more) }),
    (id) => id % 5 === 0 && doc.delete({ TableName, Key: { id, line: 0 } }),
  ];
  for (const [round, write] of rounds.entries()) {
    await Promise.all(ids.map(write));
    await afterRound(round);
  }
  return ids.filter((id) => id % 5 !== 0).map((id) => order(id, 1, more));
}

export async function scanAll(db, input) {
  const items = [];
  let ExclusiveStartKey;
  do {
    const page = await db.documentClient().scan({ TableName, ...input, ExclusiveStartKey });
    items.push(...page.Items);
    ExclusiveStartKey = page.LastEvaluatedKey;
  } while (ExclusiveStartKey !== undefined);
  return items.sort((a, b) => a.id - b.id);
}

/** Compares the table and each index with the items. */
export async function assertOrders(db, items, table = TableName) {
  const scan = (IndexName) => scanAll(db, { TableName: table, IndexName });
  assert.deepEqual(await scan('ByGroup'), items);
  assert.deepEqual(await scan(), items);
  assert.deepEqual(
    await scan('Local'),
    items.map(({ id, line, group }) => ({ id, line, group })),
  );
  const search = { TableName: table, IndexName: 'Near', SearchVector: [{ N: '0' }, { N: '0' }], TopK: 100 };
  const { SearchResults } = await db.searchVectors(search);
  assert.deepEqual(
    SearchResults.map(({ Item }) => Number(Item.id.N)),
    items.slice(0, 100).map(({ id }) => id),
  );
}

export const ttlStatus = async (db) => (await db.describeTimeToLive({ TableName })).TimeToLiveDescription.TimeToLiveStatus;

/** Flips a bit in the log of the second round, and returns its key. A restore finds that only after it has written the base. */
export function damageLog({ values }, source) {
  const name = [...values.keys()]
    .filter((key) => key.startsWith(`${source}/`) && key.includes('/0/log/'))
    .sort()
    .at(-2);
  const value = values.get(name).slice();
  value[value.length - 8] ^= 1;
  values.set(name, value);
  return name;
}
