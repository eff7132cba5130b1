// Calls on one database take their turns in call order, whatever code each has to load first.

import assert from 'node:assert/strict';
import { test } from 'node:test';

// The package detects workerd when it loads. There, an opening takes one more step.
globalThis.WebSocketPair = class {};
const { MemoryStorage, Snowglobe } = await import('snowglobe');
const { ID_TABLE } = await import('../../support/storage.mjs');

async function stored() {
  const options = { storage: new MemoryStorage() };
  await using db = await Snowglobe.open(options);
  await db.createTable(ID_TABLE);
  return options;
}

test('an opening waits for an earlier salvage in place', async () => {
  const options = await stored();
  const salvaging = Snowglobe.salvage(options, { inPlace: true });
  await using db = await Snowglobe.open(options);
  assert.deepEqual(await salvaging, { losses: [], skipped: [] });
  assert.deepEqual((await db.listTables({})).TableNames, [ID_TABLE.TableName]);
});

test('a deletion closes the database of an earlier opening', async (t) => {
  t.mock.method(console, 'warn', () => {});
  const options = await stored();
  const [db] = await Promise.all([Snowglobe.open(options), Snowglobe.delete(options)]);
  await assert.rejects(db.listTables({}), { name: 'DatabaseClosedError' });
});
