// A database that is larger than its memory limit. All databases of a process share the limit, so this test has a file of its own.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MemoryStorage, Snowglobe } from 'snowglobe';
import { attribute, key } from '../../support/definitions.mjs';
import { incompressibleString } from '../../support/incompressible.mjs';
import { ID_TABLE } from '../../support/storage.mjs';

const { TableName } = ID_TABLE;
const memoryLimitBytes = 64 * 2 ** 20;

test('a table, its GSI and its stream exceed the memory limit, and no write is rejected', async () => {
  const options = { storage: new MemoryStorage(), memoryLimitBytes };
  const first = await Snowglobe.open(options);
  await first.createTable({
    ...ID_TABLE,
    AttributeDefinitions: [attribute('id', 'N'), attribute('kind', 'N')],
    GlobalSecondaryIndexes: [{ IndexName: 'byKind', KeySchema: [key('kind')], Projection: { ProjectionType: 'ALL' } }],
    StreamSpecification: { StreamEnabled: true, StreamViewType: 'NEW_IMAGE' },
  });
  const text = incompressibleString(100_000);
  for (let id = 0; id < 400; id += 1) await first.documentClient().put({ TableName, Item: { id, kind: id % 50, text } });
  await first.close();

  const db = await Snowglobe.open(options);
  assert.ok((await db.storageStats()).storedBytes > 1.5 * memoryLimitBytes);
  assert.deepEqual([(await db.describeTable({ TableName })).Table.ItemCount, await db.verify()], [400, []]);
  await db.close();
});
