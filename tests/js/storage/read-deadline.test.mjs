// Storage reads that hang or fail: their deadline, their events, and close().

import assert from 'node:assert/strict';
import { host } from '../model/host.mjs';
import {
  DEPLOYMENTS,
  durationOf,
  filledStore,
  isBlockRead,
  itemOf,
  never,
  openCold,
  openOn,
  simulate,
} from '../support/cold-database.mjs';

const TIMEOUT = /timed out: the storage did not respond within/;
const CONSISTENT = { ConsistentRead: true };
const timedOut = (name) => (error) => error.name === name && TIMEOUT.test(error.cause.message);
const hangBlocks = (method, key) => isBlockRead(method, key) && never();
const hangListings = (method) => method === 'list' && never();

for (const deployment of Object.keys(DEPLOYMENTS)) {
  simulate(`${deployment}: requests fail after 30 seconds without effect, and later ones read again`, async () => {
    const { db, doc, hooks, get, states } = await openCold(deployment);
    hooks.before = hangBlocks;
    const ms = await durationOf(() => assert.rejects(get(1), timedOut('InternalServerError')));
    assert.equal(Math.floor(ms / 1_000), 30);
    await assert.rejects(doc.delete({ Key: { id: 1 }, ReturnValues: 'ALL_OLD' }), timedOut('InternalServerError'));
    assert.deepEqual(states, ['unreadable']);
    hooks.before = undefined;
    assert.deepEqual(await get(1), itemOf(1));
    assert.deepEqual(states, ['unreadable', 'saved']);
    await db.close();
  });

  simulate(`${deployment}: an opening ends whichever of its reads hangs`, async () => {
    for (let hung = 0, reads = 1; hung < reads; hung += 1) {
      const store = await filledStore(deployment);
      const hooks = store.adapter();
      reads = 0;
      hooks.before = (method) => ['get', 'list'].includes(method) && reads++ === hung && never();
      const opened = await openOn(store, deployment, { readTimeoutMs: 100 }, hooks).catch(({ message }) =>
        assert.match(message, TIMEOUT),
      );
      await opened?.db.close();
      reads += opened === undefined ? 1 : 0;
    }
  });
}

for (const deployment of ['fenced', 'shared']) {
  simulate(`${deployment}: the listing of an ownership check has a deadline`, async () => {
    const { db, hooks, get, states } = await openCold(deployment, { readTimeoutMs: 100 });
    hooks.before = hangListings;
    await assert.rejects(get(1, CONSISTENT), timedOut('ServiceUnavailable'));
    hooks.before = undefined;
    assert.deepEqual(await get(1, CONSISTENT), itemOf(1));
    assert.deepEqual(states, ['unreadable', 'saved']);
    await db.close();
  });
}

simulate('forks and snapshots have the deadline', async () => {
  const { db, hooks } = await openCold('locked', { readTimeoutMs: 100 });
  hooks.before = hangBlocks;
  await assert.rejects(db.fork(), TIMEOUT);
  await assert.rejects(db.snapshot(), TIMEOUT);
  await db.close();
});

simulate('reads that fail outright cause one event, and their recovery needs no request', async () => {
  const { db, hooks, get, states } = await openCold('locked');
  hooks.before = (method, key) => isBlockRead(method, key) && Promise.reject(new Error('EIO'));
  for (let id = 0; id < 5; id += 1) await assert.rejects(get(id), ({ cause }) => cause.message === 'EIO');
  await host.sleep(60_000);
  assert.deepEqual(states, ['unreadable']);
  hooks.before = undefined;
  await host.sleep(6_000);
  assert.deepEqual(states, ['unreadable', 'saved']);
  await db.close();
});

simulate('only `saved` ends `failing`, whatever becomes of reads', async () => {
  const { db, doc, hooks, get, states } = await openCold('locked', { cacheBytes: 0 });
  const fail = (...methods) => {
    hooks.before = (method) => methods.includes(method) && Promise.reject(new Error('EIO'));
  };
  fail('put');
  await assert.rejects(doc.put({ Item: { id: 1 } }));
  fail('put', 'get');
  await assert.rejects(get(2));
  fail('put');
  await get(2);
  fail('put', 'get');
  await assert.rejects(get(3));
  assert.deepEqual(states, ['failing']);
  fail('get');
  await db.flush();
  assert.deepEqual(states, ['failing', 'saved', 'unreadable']);
  await db.close();
});

simulate('readTimeoutMs is validated, and Infinity disables the deadline', async () => {
  for (const readTimeoutMs of [0, -1, Number.NaN, '5', null]) {
    await assert.rejects(openCold('locked', { readTimeoutMs }), { name: 'TypeError', message: /readTimeoutMs/ });
  }
  const { db, hooks, get } = await openCold('locked', { readTimeoutMs: Number.POSITIVE_INFINITY });
  hooks.before = () => host.sleep(100_000);
  assert.deepEqual(await get(1), itemOf(1));
  await db.close();
});

const ABORTED = [
  ...Object.keys(DEPLOYMENTS).flatMap((deployment) => ['get', 'delete'].map((method) => [deployment, method, hangBlocks])),
  ['fenced', 'get', hangListings],
  ['shared', 'get', hangListings],
];

for (const [deployment, method, hang] of ABORTED) {
  simulate(`${deployment}: close() does not wait for an aborted ${method} (${hang.name})`, async () => {
    const { db, doc, hooks, states } = await openCold(deployment);
    const controller = new AbortController();
    hooks.before = hang;
    const request = doc[method]({ Key: { id: 1 }, ...(method === 'get' && CONSISTENT) }, { abortSignal: controller.signal });
    setTimeout(() => controller.abort(), 100);
    await assert.rejects(request, { name: 'AbortError' });
    assert.ok((await durationOf(() => db.close())) < 100);
    await host.sleep(60_000);
    assert.deepEqual(states, []);
  });
}

for (const deployment of ['fenced', 'shared']) {
  simulate(`${deployment}: close() waits for the reads of a request that is not aborted`, async () => {
    const { db, hooks, get } = await openCold(deployment);
    hooks.before = () => host.sleep(1_000);
    const [item] = await Promise.all([get(1, CONSISTENT), db.close()]);
    assert.deepEqual(item, itemOf(1));
  });
}

for (const deployment of ['fenced', 'shared']) {
  simulate(`${deployment}: a write whose block times out fails after one deadline, and is not in doubt`, async () => {
    const { db, hooks } = await openCold(deployment);
    hooks.before = never;
    const input = { TableName: 'Things', Item: { id: { N: '1' } } };
    const headers = { 'content-type': 'application/x-amz-json-1.0', 'x-amz-target': 'DynamoDB_20120810.PutItem' };
    const post = async () =>
      (await db.fetch('http://localhost/', { method: 'POST', headers, body: JSON.stringify(input) })).text();
    for (const send of [post, () => db.putItem(input).catch(String)]) {
      assert.ok((await durationOf(async () => assert.match(await send(), /Stored data of table/))) < 31_000);
    }
    await db.close();
  });
}
