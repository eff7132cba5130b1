// Bursts of writes under a memory limit. All databases of a process share the limit, so these tests have a file of their own.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ALL, attribute, key } from '../../support/definitions.mjs';
import { scaled } from '../../support/scale.mjs';
import { MB, openOn, QuotaStorage, range } from '../support/quota-storage.mjs';
import { TenantStorage } from '../support/tenant-storage.mjs';
import { wasmMemoryBytes } from '../support/wasm-memory.mjs';

const memoryLimitBytes = 64 * MB;
const INDEXED = {
  AttributeDefinitions: [attribute('id', 'N'), attribute('group', 'N')],
  GlobalSecondaryIndexes: [{ IndexName: 'ByGroup', KeySchema: [key('group')], Projection: ALL }],
};

for (const [name, options, table] of [
  ['real clock', {}, INDEXED],
  ['custom clock, relaxed', { clock: Date.now, durability: 'relaxed' }, scaled({}, INDEXED)],
]) {
  test(`${name}: a burst waits until the queue is full, and stays within the limit`, async (t) => {
    // Without range reads, the test takes twice as long.
    const storage = scaled(new TenantStorage(), new QuotaStorage());
    const { db, client, create, put, remove, ids } = await openOn(t, storage, { memoryLimitBytes, ...options });
    const putAll = (all, bytes) => all.map((id) => put('Things', id, bytes, { group: id % 7 }));
    await create('Things', table);
    await Promise.all(putAll(range(2_000, 1_000), 500));
    for (const first of [0, 25, 50, 75]) await Promise.all(putAll(range(25, first), 350_000));
    // A merge that is still running would take a part of the memory.
    await db.compact();

    const results = await Promise.allSettled(putAll(range(200), 350_000));
    const accepted = results.findIndex(({ status }) => status === 'rejected');
    assert.ok(accepted >= 40, `${accepted} writes`);
    for (const { reason } of results.slice(accepted)) assert.match(`${reason}`, /^ServiceUnavailable: Not enough memory/);

    // These requests are tiny, but their old images are not.
    const update = (id) => client.update({ TableName: 'Things', Key: { id }, UpdateExpression: 'SET copied = id' });
    await Promise.all(range(100).map(update));
    await Promise.all(range(100).map((id) => remove('Things', id)));
    assert.deepEqual(await ids('Things'), range(2_000, 1_000));
    assert.ok(wasmMemoryBytes() <= memoryLimitBytes, `${wasmMemoryBytes() / MB} MB`);
  });
}
