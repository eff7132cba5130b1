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
  'failing commits': (method, key) => method !== 'get' && method !== 'list' && /\/(journal|slot)\//.test(key) && failure(),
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

simulate('failing deletes neither prolong nor hide a write outage of a shared database', async () => {
  const opened = await openCold('shared');
  const { db, doc, hooks } = opened;
  const failDeletes = (method) => method === 'delete' && failure();
  for (const id of [1, 2]) {
    hooks.before = (method) => OUTAGES['failing writes'](method) || failDeletes(method);
    await assert.rejects(doc.put({ Item: { id } }));
    assert.deepEqual(await visit(opened), [200, 503]);
    hooks.before = failDeletes;
    assert.deepEqual(await visit(opened), [200, 200]);
  }
  // The probe's key has stayed among the slots.
  const other = await openOn(opened.store, 'shared');
  await other.doc.put({ Item: { id: 3 } });
  await other.db.compact();
  assert.deepEqual(await other.db.verify(), []);
  await Promise.all([db.close(), other.db.close()]);
});

for (const isRepaired of [false, true]) {
  simulate(
    `a shared database ${isRepaired ? 'repeats a checkpoint that has hung' : 'warns of checkpoints that hang'}`,
    async () => {
      const { db, doc, hooks, states } = await openCold('shared');
      const codes = async () => (await host.sleep(60_000).then(() => db.status())).problems.map(({ code }) => code);
      await doc.put({ Item: { id: 1 } });
      hooks.before = (method, key) => method === 'put' && key.includes('/segment/') && never();
      await assert.rejects(db.compact());
      if (isRepaired) hooks.before = undefined;
      assert.deepEqual(await codes(), isRepaired ? [] : ['checkpointFailing']);
      await codes();
      // Polling causes no further outage.
      const { length } = states;
      assert.deepEqual(await codes(), isRepaired ? [] : ['checkpointFailing']);
      assert.equal(states.length, length);
      await db.close();
    },
  );
}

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
