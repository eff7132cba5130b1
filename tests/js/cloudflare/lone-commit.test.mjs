// In a `SnowglobeObject` with SQLite, a lone write commits within its call.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { hasFinished } from '../../support/fast-disk.mjs';
import { SimulatedNamespace } from './simulated-namespace.mjs';

const { ID_TABLE } = await import('../../support/storage.mjs');
const { TableName } = ID_TABLE;

/** Runs a scenario inside an object that has had a few lone writes, and returns the ids that it has after a reset. */
async function idsAfter(scenario) {
  const namespace = new SimulatedNamespace({ template: ID_TABLE });
  for (const id of [0, 1]) await namespace.wait(namespace.doc.put({ TableName, Item: { id } }));
  await namespace.inside(namespace.root, (host, instance) => {
    const doc = host.instance.db.documentClient();
    return scenario((id) => doc.put({ TableName, Item: { id } }), instance, namespace);
  });
  await namespace.deploy({});
  const { Items } = await namespace.wait(namespace.doc.scan({ TableName }));
  return Items.map(({ id }) => id).sort();
}

test('a lone write is stored within its call, and concurrent ones share a commit', async () => {
  const ids = await idsAfter(async (put, _, namespace) => {
    let puts = 0;
    namespace.storageFault = (name) => {
      if (name === 'put') puts += 1;
    };
    const requests = [2, 3, 4, 5].map(put);
    assert.deepEqual(requests.map(hasFinished), [true, false, false, false]);
    await Promise.all(requests);
    await Promise.all([6, 7, 8].map(put));
    assert.equal(puts, 3);
  });
  assert.deepEqual(ids, [0, 1, 2, 3, 4, 5, 6, 7, 8]);
});

test('a write does not commit within its call inside a transaction', async () => {
  let isFinished;
  const ids = await idsAfter((put, instance) =>
    instance.rollBack(() => {
      const request = put(2);
      isFinished = hasFinished(request);
      return request;
    }),
  );
  assert.deepEqual([isFinished, ids], [false, [0, 1]]);
});

test("the application's own put() sees every commit", async (t) => {
  await idsAfter(async (put, { ctx }) => {
    const { mock } = t.mock.method(ctx.storage, 'put');
    await put(2);
    assert.equal(mock.callCount(), 1);
  });
});

test('a commit that fails within its call is rejected, and retried', async (t) => {
  t.mock.method(console, 'error', () => {});
  const ids = await idsAfter(async (put, { host }, namespace) => {
    namespace.storageFault = (name) => (name === 'put' ? 'error' : undefined);
    const request = put(2);
    namespace.storageFault = () => undefined;
    await assert.rejects(request, { name: 'InternalServerError' });
    await host.instance.db.flush();
  });
  assert.deepEqual(ids, [0, 1, 2]);
});
