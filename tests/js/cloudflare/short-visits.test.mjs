// With the adapter alone, an object has no alarm, and each visit runs one slice of a cleanup.

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { CLEANUP_PROGRESS, overwrite, TABLES, VisitedObject } from '../../released/cleanup-progress.mjs';

/** The number of visits that take checkpoints, of at most ten. */
async function busyVisits(object, day, work) {
  let visits = 0;
  while (visits < 10 && (await object.visit(day, work))) visits += 1;
  return visits;
}

for (const day of [1, 28]) {
  test(`the cleanup of day ${day} ends, although each visit overwrites items`, async () => {
    const object = new VisitedObject();
    await object.fill();
    assert.ok(object.has(0));
    const visits = await busyVisits(object, day, overwrite);
    assert.ok(visits > 1 && visits < 10, `${visits} visits`);
    assert.equal(object.has(0), false);
  });
}

test('what is deleted during a cleanup is erased by the next one, and then none is due', async () => {
  const object = new VisitedObject();
  await object.fill();
  await object.visit(28, overwrite);
  await busyVisits(object, 28);
  assert.deepEqual([object.has(0), object.has(1)], [false, true]);
  await busyVisits(object, 29);
  assert.equal(object.has(1), false);
  assert.equal(await object.visit(100), false);
});

test('a visit that ends an old cleanup continues with the next', async () => {
  const object = new VisitedObject();
  await object.fill();
  await object.visit(28, overwrite);
  object.checkpointLimits = undefined;
  await object.visit(100);
  assert.deepEqual([object.has(0), object.has(1)], [false, false]);
});

test('the stored fixture continues its cleanup', async () => {
  const object = new VisitedObject();
  for (const { key, value } of JSON.parse(readFileSync(CLEANUP_PROGRESS)))
    object.disk.values.set(key, new Uint8Array(Buffer.from(value, 'base64')));
  assert.ok(object.has(0));
  assert.equal(await busyVisits(object, 28), 1);
  // Starting over would also have erased item 1, which the first visit has overwritten.
  assert.deepEqual([object.has(0), object.has(1)], [false, true]);
  await object.visit(28, async (doc) => {
    for (const TableName of TABLES) assert.equal((await doc.scan({ TableName })).Count, 29);
  });
});
