// A storage write that exceeds `readTimeoutMs` begins an outage, whichever value it is for.

import assert from 'node:assert/strict';
import { incompressibleString } from '../../support/incompressible.mjs';
import { host } from '../model/host.mjs';
import { DEPLOYMENTS, durationOf, ITEMS, itemOf, never, openCold, openOn, simulate } from '../support/cold-database.mjs';

const { Snowglobe } = await import('snowglobe');
const { Store } = await import('../shared/store.mjs');

const TIMEOUT_MS = 1_000;
const OPTIONS = { readTimeoutMs: TIMEOUT_MS };
const FENCED = ['fenced', 'shared'];
const CALLS = {
  journal: /^write .*\/(journal|slot)\//,
  segment: /^write .*\/segment\//,
  reserve: /^write .*\/reserve\//,
  checkpoint: /^write .*\/(manifest|head)\//,
  delete: /^delete /,
};

function describeCall(method, target) {
  if (method === 'batch') return `${target[0].value ? 'write' : 'delete'} ${target[0].key}`;
  return `${{ put: 'write', create: 'write' }[method] ?? method} ${target}`;
}

/** Holds the first call that matches, until `resolve()` or `reject()`. */
function hang(hooks, pattern) {
  const hung = {};
  hooks.before = (method, target) => {
    if (hung.since !== undefined || !pattern.test(describeCall(method, target))) return undefined;
    return new Promise((resolve, reject) => Object.assign(hung, { since: host.elapsed, resolve, reject }));
  };
  return hung;
}

const isTimeout = (error) => error.reason === 'failed' && error.cause.name === 'TimeoutError';
const codesOf = async (db) => (await db.status()).problems.map(({ code }) => code);

/** Writes and compacts until a call has timed out. `acknowledged` counts the new items. */
async function inOutage(deployment, pattern, options) {
  const opened = await openCold(deployment, { ...OPTIONS, ...options });
  const { db, doc, hooks } = opened;
  const hung = hang(hooks, pattern);
  const failing = new Promise((resolve) => db.on('storage', ({ error }) => resolve([error, host.elapsed - hung.since])));
  let acknowledged = 0;
  await assert.rejects(async () => {
    while (acknowledged < 9) {
      await doc.put({ Item: { id: ITEMS + acknowledged, text: incompressibleString(300_000, acknowledged) } });
      acknowledged += 1;
      await db.compact();
    }
  }, /timed out/);
  const [error, ms] = await failing;
  assert.deepEqual([isTimeout(error), Math.round(ms)], [true, TIMEOUT_MS]);
  return { ...opened, hung, acknowledged };
}

async function assertIntact(store, deployment, acknowledged) {
  const { db, get } = await openOn(store, deployment);
  for (let n = 0; n < acknowledged; n += 1) assert.ok(await get(ITEMS + n));
  assert.deepEqual([await get(1), await db.verify()], [{ id: 1 }, []]);
  await db.close();
}

for (const deployment of Object.keys(DEPLOYMENTS)) {
  for (const [call, pattern] of Object.entries(CALLS)) {
    simulate(`${deployment}: a hung ${call} call is an outage, which its completion ends`, async () => {
      const { db, doc, get, hung, states, status, store, acknowledged } = await inOutage(deployment, pattern);
      const ms = await durationOf(async () => {
        await assert.rejects(
          doc.put({ Item: { id: 1 } }),
          ({ name, cause }) => name === 'ServiceUnavailable' && isTimeout(cause),
        );
        await assert.rejects(db.compact(), isTimeout);
        assert.deepEqual(await get(1, { ConsistentRead: true }), itemOf(1));
        assert.equal(await get(ITEMS + acknowledged), undefined);
        assert.equal((await doc.scan({ Limit: 3 })).Count, 3);
        assert.equal((await db.listTables({})).TableNames.length, 1);
        assert.deepEqual([await status('/ready'), await codesOf(db), states], [503, ['storageFailing'], ['failing']]);
      });
      assert.ok(ms < 100, `${ms} ms`);
      hung.resolve();
      await host.sleep(500);
      assert.deepEqual([states, await codesOf(db)], [['failing', 'saved'], []]);
      await doc.put({ Item: { id: 1 } });
      await db.close();
      await assertIntact(store, deployment, acknowledged);
    });

    if (!FENCED.includes(deployment)) continue;
    simulate(`${deployment}: a hung ${call} call damages nothing under a new owner`, async () => {
      const { db, hooks, hung, store, acknowledged } = await inOutage(deployment, pattern);
      await db.close();
      const next = await openOn(store, deployment);
      await next.doc.put({ Item: { id: 2 } });
      await next.db.compact();
      hooks.calls.length = 0;
      hung.resolve();
      await host.sleep(10_000);
      assert.deepEqual(hooks.calls, []);
      await next.doc.put({ Item: { id: 1 } });
      await next.db.close();
      await assertIntact(store, deployment, acknowledged);
    });
  }

  simulate(`${deployment}: a commit that completes late is persisted without a retry`, async () => {
    const { db, doc, get, hooks, states } = await openCold(deployment, OPTIONS);
    let commits = 0;
    hooks.before = (...call) => CALLS.journal.test(describeCall(...call)) && ++commits && host.sleep(2 * TIMEOUT_MS);
    const put = assert.rejects(doc.put({ Item: { id: 1 } }), { name: 'InternalServerError' });
    assert.deepEqual(await get(1, { ConsistentRead: true }), itemOf(1));
    await put;
    await host.sleep(1.1 * TIMEOUT_MS);
    assert.deepEqual([await get(1), states, commits], [{ id: 1 }, ['failing', 'saved'], 1]);
    await db.close();
  });

  simulate(`${deployment}: a hung write that fails leaves an ordinary outage`, async () => {
    const { db, doc, hung, states } = await inOutage(deployment, CALLS.journal);
    hung.reject(new Error('connection reset'));
    await host.sleep(6_000);
    assert.deepEqual(states, ['failing', 'saved']);
    await doc.put({ Item: { id: 1 } });
    await db.close();
  });

  simulate(`${deployment}: the deadline is for each call, not for a whole checkpoint`, async () => {
    const { db, doc, hooks, states } = await openCold(deployment, OPTIONS);
    // In an object, one transaction has several deletions.
    hooks.before = (method) => method !== 'delete' && host.sleep((deployment === 'object' ? 0.1 : 0.9) * TIMEOUT_MS);
    await doc.put({ Item: { id: 1, text: incompressibleString(300_000) } });
    await db.compact();
    await db.close();
    assert.deepEqual(states, []);
  });

  simulate(`${deployment}: every call of a life cycle settles, whichever write hangs`, async () => {
    for (let [skipped, left] = [0, -1]; left < 0; skipped += 1) {
      const store = new Store();
      const hooks = store.adapter();
      left = skipped;
      hooks.before = (method) => !['get', 'list'].includes(method) && left-- <= 0 && never();
      const live = async () => {
        const { db } = await openOn(store, deployment, { ...OPTIONS, encryptionKey: new Uint8Array(32) }, hooks);
        await db.changeKey(new Uint8Array(32).fill(1)).finally(() => db.close());
        await Snowglobe.delete({ storage: DEPLOYMENTS[deployment](hooks, store.values).storage, ...OPTIONS });
      };
      const outcome = await Promise.race([live().catch(String), host.sleep(5 * TIMEOUT_MS).then(() => 'pending')]);
      assert.match(outcome ?? 'done', left < 0 ? /timed out/ : /done/, `write ${skipped}: ${outcome}`);
    }
  });
}

simulate('without a fence, close() rejects, and the lock stays until the write settles', async () => {
  const store = new Store();
  const hooks = store.adapter();
  let closings = 0;
  const storage = { ...hooks, isExclusive: true, close: async () => (closings += 1) };
  const open = () => openOn(store, 'locked', { ...OPTIONS, storage });
  const { db, doc } = await open();
  const hung = hang(hooks, CALLS.journal);
  await Promise.all([
    assert.rejects(doc.put({ Item: { id: 1 } }), { name: 'InternalServerError' }),
    assert.rejects(db.flush(), isTimeout),
    assert.rejects(db.close(), isTimeout),
  ]);
  await assert.rejects(open(), { reason: 'busy' });
  await assert.rejects(Snowglobe.delete({ storage }), { reason: 'busy' });
  assert.equal(closings, 0);
  hung.resolve();
  await host.sleep(1);
  assert.equal(closings, 1);
  const next = await open();
  assert.deepEqual(await next.get(1), { id: 1 });
  await next.db.close();
});

simulate('with a fence, close() still rejects if relaxed writes are not stored', async () => {
  const { db, get } = await inOutage('fenced', CALLS.journal, { durability: 'relaxed' });
  assert.ok(await get(ITEMS));
  await assert.rejects(db.close(), isTimeout);
});

simulate('a commit that overtakes a hung segment does not end the outage', async () => {
  const { db, doc, hooks, states } = await openCold('locked', OPTIONS);
  await doc.put({ Item: { id: 1 } });
  hooks.before = (...call) => {
    const described = describeCall(...call);
    return CALLS.segment.test(described) ? never() : CALLS.journal.test(described) && host.sleep(0.3 * TIMEOUT_MS);
  };
  const compaction = assert.rejects(db.compact(), isTimeout);
  await assert.rejects(async () => {
    for (let n = 0; n < 20; n += 1) await doc.put({ Item: { id: 1, n } });
  }, /timed out/);
  await Promise.all([compaction, host.sleep(20_000)]);
  await assert.rejects(doc.put({ Item: { id: 1 } }), { name: 'ServiceUnavailable' });
  assert.deepEqual(states, ['failing']);
  await assert.rejects(db.close(), isTimeout);
});

simulate('a shared database continues without the hung write once the store responds', async () => {
  const { db, doc, hooks, states } = await inOutage('shared', CALLS.journal);
  hooks.before = (method) => method === 'create' && never();
  await host.sleep(60_000);
  assert.deepEqual(states, ['failing']);
  hooks.before = undefined;
  await host.sleep(10_000);
  assert.deepEqual(states, ['failing', 'saved']);
  await doc.put({ Item: { id: 1 } });
  await db.close();
});

simulate('a shared store whose segments always exceed the deadline still gets a checkpoint', async () => {
  const { db, doc, hooks } = await openCold('shared', OPTIONS);
  await doc.put({ Item: { id: 1 } });
  hooks.before = (...call) => CALLS.segment.test(describeCall(...call)) && host.sleep(1.5 * TIMEOUT_MS);
  await assert.rejects(db.compact(), isTimeout);
  await host.sleep(TIMEOUT_MS);
  await db.compact();
  await db.close();
});

simulate('sequential writes share one timer', async (t) => {
  const { db, doc, hooks } = await openCold('locked');
  await doc.put({ Item: { id: 1 } });
  hooks.before = () => host.sleep(1);
  const { mock } = t.mock.method(host, 'schedule');
  for (let n = 0; n < 50; n += 1) await doc.put({ Item: { id: 1, n } });
  assert.equal(mock.calls.filter(({ arguments: [, ms] }) => ms > 1_000).length, 1);
  await db.close();
});
