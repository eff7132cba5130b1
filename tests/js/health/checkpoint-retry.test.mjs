// The job that repeats a failed checkpoint, and that checks an overlong journal.

import assert from 'node:assert/strict';
import { incompressibleString } from '../../support/incompressible.mjs';
import { host } from '../model/host.mjs';
import { DEPLOYMENTS, filledStore, openCold, openOn, simulate } from '../support/cold-database.mjs';

const { Snowglobe } = await import('snowglobe');

const HOUR_MS = 3_600_000;
const isWrite = (method) => method !== 'get' && method !== 'list';
/** The storage of an object puts several keys at once, and a batch has a list. */
const keysOf = (key) =>
  typeof key === 'string' ? key : Array.isArray(key) ? key.map((one) => one.key ?? one) : Object.keys(key);
const isDeletion = (method, key) => method === 'delete' || (method === 'batch' && key[0].value === undefined);
const failure = () => Promise.reject(new Error('the write has failed'));
const failPuts = (pattern) => (method, key) =>
  isWrite(method) && !isDeletion(method, key) && pattern.test(`${keysOf(key)}`) && failure();
const failSegments = failPuts(/\/segment\//);

const codes = async (db) => (await db.status()).problems.map(({ code }) => code);
const jobOf = async (db) => (await db.status()).shards[0].scheduledJobs.find(({ name }) => name === 'checkpointRetry');

async function failCheckpoint(deployment, fault = failSegments, options = {}) {
  const opened = await openCold(deployment, options);
  await opened.doc.put({ Item: { id: 1 } });
  opened.hooks.before = fault;
  await assert.rejects(opened.db.compact());
  return opened;
}

/** A store whose journal exceeds its limit. */
async function overlongStore(deployment) {
  const { db, doc, store } = await failCheckpoint(deployment);
  for (let id = 0; id < 7; id += 1) await doc.put({ Item: { id, text: incompressibleString(100_000, id) } });
  await db.close();
  return store;
}

for (const deployment of ['locked', 'fenced', 'shared']) {
  simulate(`${deployment}: a failed checkpoint is retried with a backoff, and without a request`, async () => {
    const { db, hooks, states } = await failCheckpoint(deployment);
    const waits = [];
    for (let attempt = 0; attempt < 9; attempt += 1) {
      const { dueAt, ...job } = await jobOf(db);
      assert.deepEqual(job, {
        name: 'checkpointRetry',
        state: 'retrying',
        failures: attempt + 1,
        error: 'the write has failed',
      });
      waits.push(Math.round((dueAt - Date.now()) / 5_000) * 5);
      await host.sleep(dueAt - Date.now() + 500);
    }
    assert.deepEqual(waits, [5, 10, 20, 40, 80, 160, 320, 600, 600]);
    hooks.before = undefined;
    await host.sleep(600_000);
    assert.deepEqual(states, ['growing', 'saved']);
    assert.deepEqual([await codes(db), await jobOf(db)], [[], undefined]);
    await db.close();
  });

  const FAULTS = {
    segments: failSegments,
    ...(deployment === 'shared' && { 'later segments': failPuts(/\/segment\/\w+-\w+-0*[1-9]/) }),
    roots: failPuts(/\/(manifest|head)\//),
    deletions: (method, key) => isDeletion(method, key) && failure(),
  };
  for (const [name, fault] of Object.entries(FAULTS)) {
    simulate(`${deployment}: retries leave no garbage while ${name} fail`, async () => {
      const { db, hooks, store } = await failCheckpoint(deployment, fault);
      await host.sleep(20_000);
      const { size } = store.values;
      await host.sleep(HOUR_MS);
      assert.ok((await jobOf(db)).failures > 10);
      assert.equal(store.values.size, size);
      hooks.before = undefined;
      await host.sleep(600_000);
      assert.deepEqual([await codes(db), await db.verify()], [[], []]);
      await db.close();
    });
  }

  simulate(`${deployment}: a retry that hangs is the last one`, async () => {
    const hang = (method, key) => method === 'put' && key.includes('/segment/') && host.sleep(60_000).then(failure);
    const { db, hooks, states } = await failCheckpoint(deployment, hang);
    await host.sleep(HOUR_MS);
    assert.deepEqual([await codes(db), (await jobOf(db)).state], [['checkpointFailing'], 'failed']);
    assert.equal(states.filter((state) => state === 'failing').length, 2);
    hooks.before = undefined;
    await db.compact();
    assert.deepEqual(await codes(db), []);
    await db.close();
  });
}

for (const deployment of ['locked', 'fenced', 'shared', 'object']) {
  const hasLock = deployment === 'locked' || deployment === 'object';

  simulate(`${deployment}: after a restart, status() finds that checkpoints still fail`, async () => {
    const store = await overlongStore(deployment);
    const hooks = Object.assign(store.adapter(), { before: failSegments });
    const { db, doc } = await openOn(store, deployment, {}, hooks);
    if (!hasLock) await doc.put({ Item: { id: 1 } });
    assert.deepEqual(await codes(db), ['checkpointFailing']);
    hooks.before = undefined;
    await host.sleep(5_000);
    assert.deepEqual(await codes(db), []);
    await db.close();
  });

  for (const readOnly of deployment === 'object' ? [false] : [false, true]) {
    simulate(
      `${deployment}: a ${readOnly ? 'read-only database' : 'reader'} of an overlong journal writes nothing`,
      async () => {
        const store = await overlongStore(deployment);
        const { db, get, hooks } = await openOn(store, deployment, { readOnly, template: undefined });
        hooks.calls.length = 0;
        await get(1);
        if (!hasLock || readOnly) assert.deepEqual(await codes(db), []);
        await host.sleep(900_000);
        await db.close();
        assert.deepEqual(hooks.calls.filter(isWrite), []);
      },
    );
  }
}

simulate('an object whose engine was evicted keeps the warning, until a retry clears it', async () => {
  const store = await filledStore('object');
  const hooks = store.adapter();
  const options = DEPLOYMENTS.object(hooks, store.values);
  const { db, states } = await openOn(store, 'object', options);
  // Two openings in one object take turns.
  const evict = async () => (await Snowglobe.open(options)).close();
  hooks.before = failSegments;
  await assert.rejects(db.compact());
  await evict();
  assert.deepEqual(await codes(db), ['checkpointFailing']);
  await evict();
  hooks.before = undefined;
  assert.deepEqual(await codes(db), []);
  assert.deepEqual(states, ['growing', 'saved', 'growing', 'saved']);
  await db.close();
});

simulate('an instance that writes to an overlong log takes a checkpoint by itself', async () => {
  const store = await overlongStore('shared');
  const segments = store.keys('segment');
  const { db, doc } = await openOn(store, 'shared');
  await doc.put({ Item: { id: 1 } });
  await host.sleep(6_000);
  await db.close();
  assert.ok(store.keys('segment').some((key) => !segments.includes(key)));
});

simulate('a retry writes nothing to a shared database that was deleted', async () => {
  const { db, hooks, store } = await failCheckpoint('shared');
  await Snowglobe.delete({ storage: store.adapter() });
  const keys = [...store.values.keys()];
  hooks.before = undefined;
  await host.sleep(60_000);
  assert.deepEqual([...store.values.keys()], keys);
  await db.close().catch(() => {});
});

simulate('a shared store commits a root whose first attempt has failed', async () => {
  let isSealed = false;
  const failRoots = (method, key) => {
    isSealed ||= isWrite(method) && `${keysOf(key)}`.includes('/segment/');
    return isSealed && method === 'create' && failure();
  };
  const { db, get, hooks, store } = await failCheckpoint('shared', failRoots);
  const { size } = store.values;
  await host.sleep(HOUR_MS);
  assert.deepEqual([await codes(db), store.values.size], [['checkpointFailing'], size]);
  hooks.before = undefined;
  await host.sleep(600_000);
  assert.deepEqual([await codes(db), await db.verify(), await get(1)], [[], [], { id: 1 }]);
  await db.close();
});
