// docs/guide/schema.md gives the migration that renames an attribute as two expressions, which no example runs.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Snowglobe } from 'snowglobe';
import { page } from '../../support/manual.mjs';
import { ID_TABLE } from '../../support/storage.mjs';

test('the rename keeps a newer value, and skips a migrated item', async (t) => {
  const recipe = /use the condition `(.+)`\s+and the update `(.+)`/;
  const [, ConditionExpression, UpdateExpression] = recipe.exec(await page('guide/schema'));
  const db = await Snowglobe.open({ storage: 'memory', template: ID_TABLE });
  t.after(() => db.close());
  const doc = db.documentClient();
  const { TableName } = ID_TABLE;
  async function rename(attributes) {
    await doc.put({ TableName, Item: { id: 1, ...attributes } });
    const request = { TableName, Key: { id: 1 }, ConditionExpression, UpdateExpression, ReturnValues: 'ALL_NEW' };
    return (await doc.update(request)).Attributes;
  }
  assert.deepEqual(await rename({ quantity: 6 }), { id: 1, amount: 6 });
  assert.deepEqual(await rename({ quantity: 6, amount: 5 }), { id: 1, amount: 5 });
  await assert.rejects(rename({ amount: 5 }), { name: 'ConditionalCheckFailedException' });
});
