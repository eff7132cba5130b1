// GET /ready reports storage failures, and their end without any other request.

import assert from 'node:assert/strict';
import { host } from '../model/host.mjs';
import { DEPLOYMENTS, isBlockRead, itemOf, never, openCold, openOn, simulate } from '../support/cold-database.mjs';

const failure = () => Promise.reject(new Error('a secret path'));

/** The statuses of the health check and of the readiness check, at a load balancer's next visit. */
async function visit({ status }) {
  await host.sleep(1_100);
  return [await status('/'), await status('/ready')];
}

const OUTAGES = {
  'failing writes': (method) => ['put', 'create'].includes(method) && failure(),
  'failing reads': (method, key) => isBlockRead(method, key) && failure(),
  'hanging reads': (method, key) => isBlockRead(method, key) && never(),
};

for (const deployment of Object.keys(DEPLOYMENTS)) {
  for (const [name, hook] of Object.entries(OUTAGES)) {
    simulate(`${deployment}: ${name}`, async () => {
      const opened = await openCold(deployment);
      const { db, doc, hooks, states } = opened;
      assert.deepEqual(await visit(opened), [200, 200]);
      hooks.before = hook;
      await assert.rejects(doc.put({ Item: { id: 1 } }));
      assert.deepEqual(await visit(opened), [200, 503]);
      for (const path of ['/ready?full', '/acme/ready'])
        assert.equal(await (await db.fetch(`http://localhost${path}`)).text(), 'not ready');
      hooks.before = undefined;
      assert.deepEqual(await visit(opened), [200, 200]);
      assert.deepEqual(states.slice(1), ['saved']);
      await db.close();
      assert.equal(await opened.status('/ready'), 503);
    });
  }
}

simulate('a shared database reports the end of a write outage by itself, and leaves no probe behind', async () => {
  const { db, doc, hooks, states, store } = await openCold('shared');
  hooks.before = OUTAGES['failing writes'];
  await assert.rejects(doc.put({ Item: { id: 1 } }));
  await host.sleep(20_000);
  assert.deepEqual(states, ['failing']);
  hooks.before = undefined;
  await host.sleep(6_000);
  assert.deepEqual(states, ['failing', 'saved']);
  assert.doesNotMatch([...store.values.keys()].join(), /probe/);
  await db.close();
});

simulate('an idle owner finds out that it has lost the database', async () => {
  const opened = await openCold('fenced');
  const successor = await openOn(opened.store, 'fenced');
  await successor.doc.put({ Item: { id: 1 } });
  assert.deepEqual(await visit(opened), [200, 503]);
  assert.deepEqual(await visit(successor), [200, 200]);
  await Promise.all([opened.db.close(), successor.db.close()]);
});

simulate('one block that cannot be read takes an instance out only once', async () => {
  const opened = await openCold('locked');
  const { db, hooks, get, states } = opened;
  let bad;
  hooks.before = (method, key) => {
    if (isBlockRead(method, key)) bad ??= key;
    return key === bad && failure();
  };
  for (let n = 0; n < 3; n += 1) {
    await assert.rejects(get(1));
    assert.equal(await opened.status('/ready'), n === 0 ? 503 : 200);
    assert.deepEqual(await visit(opened), [200, 200]);
  }
  assert.deepEqual(states, ['unreadable', 'saved']);
  hooks.before = undefined;
  assert.deepEqual(await get(1), itemOf(1));
  await db.close();
});

simulate('a flood of checks makes the storage calls of one, and writes nothing', async () => {
  const { db, hooks, status } = await openCold('shared');
  hooks.calls.length = 0;
  for (let n = 0; n < 20; n += 1) assert.equal(await status('/ready'), 200);
  assert.deepEqual(hooks.calls, ['get', 'list']);
  await db.close();
});

for (const deployment of Object.keys(DEPLOYMENTS)) {
  simulate(`${deployment}: a write that takes longer than its deadline`, async () => {
    const opened = await openCold(deployment, { readTimeoutMs: 5_000 });
    const { db, doc, hooks } = opened;
    await doc.put({ Item: { id: 1 } });
    const stalled = new Promise((resolve) => {
      hooks.before = (method) => {
        if (!['put', 'create'].includes(method)) return undefined;
        resolve();
        return host.sleep(20_000);
      };
    });
    const write = assert.rejects(doc.put({ Item: { id: 2 } }), { name: 'InternalServerError' });
    await stalled;
    assert.deepEqual(await visit(opened), [200, 200]);
    await host.sleep(5_000);
    assert.deepEqual(await visit(opened), [200, 503]);
    await write;
    hooks.before = undefined;
    await host.sleep(13_000);
    assert.deepEqual(await visit(opened), [200, 200]);
    await db.close();
  });
}
