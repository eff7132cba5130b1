// `status()` probes the space for a write that was rejected.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { incompressibleBytes } from '../../support/incompressible.mjs';
import { isFull, MB, openOn, QuotaStorage, range } from '../support/quota-storage.mjs';

const Drafts = range(10).map((id) => ({ PutRequest: { Item: { id, data: incompressibleBytes(390_000, id) } } }));

/** The number of small writes that pass after a large one was rejected. */
async function capacity(t, afterPut) {
  let count = 0;
  // After a rejection, the reserve does not grow for a second.
  const clock = () => Date.UTC(2030, 0) + count * 2_000;
  const { db, create, put } = await openOn(t, new QuotaStorage(3 * MB), { clock });
  await create('Drafts');
  await assert.rejects(db.documentClient().batchWrite({ RequestItems: { Drafts } }), isFull);
  await assert.rejects(async () => {
    for (; ; count += 1) await put('Drafts', count, 20_000).then(() => afterPut?.(db));
  }, isFull);
  return count;
}

test('the probe reports a rejected large write, and does not stop the small ones', async (t) => {
  const probed = await capacity(t, async (db) => assert.equal((await db.status()).problems[0].code, 'storageFull'));
  const undisturbed = await capacity(t);
  // The reserve grows in other steps, which can decide the last write.
  assert.ok(undisturbed > 10 && probed >= undisturbed - 1, `${probed} of ${undisturbed}`);
});
