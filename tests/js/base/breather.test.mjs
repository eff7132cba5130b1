// Long work yields to the host also where the clock stands still, as on hosted Workers.

import assert from 'node:assert/strict';
import { test } from 'node:test';

// The package keeps the function that it finds when it is loaded.
performance.now = () => 0;
const { Snowglobe } = await import('snowglobe');

/** Whether a timer runs before `work` is done. */
async function yields(work) {
  let hasRun = false;
  const timer = setTimeout(() => {
    hasRun = true;
  }, 0);
  await work();
  clearTimeout(timer);
  return hasRun;
}

test('a large snapshot and its restore yield, and a small one does not', async () => {
  const db = await Snowglobe.open({ storage: 'memory' });
  await db.createTable({
    TableName: 'Things',
    BillingMode: 'PAY_PER_REQUEST',
    AttributeDefinitions: [{ AttributeName: 'id', AttributeType: 'N' }],
    KeySchema: [{ AttributeName: 'id', KeyType: 'HASH' }],
  });
  await Snowglobe.restore(await db.snapshot(), { storage: 'memory' });
  assert.equal(await yields(() => db.snapshot()), false);
  for (let id = 0; id < 100; id += 1) {
    await db.documentClient().put({ TableName: 'Things', Item: { id, bytes: crypto.getRandomValues(new Uint8Array(60_000)) } });
  }
  assert.equal(await yields(() => db.snapshot()), true);
  const snapshot = await db.snapshot();
  assert.equal(await yields(() => Snowglobe.restore(snapshot, { storage: 'memory' })), true);
});
