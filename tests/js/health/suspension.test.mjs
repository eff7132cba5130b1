// A machine that sleeps advances only the date. A process that is frozen finds both clocks advanced, and its timers overdue.

import assert from 'node:assert/strict';
import { host } from '../model/host.mjs';
import { never, openCold, openOn, simulate } from '../support/cold-database.mjs';

const HOUR_MS = 3_600_000;
const isCommit = (method, key) => ['put', 'create', 'append'].includes(method) && /\/(journal|slot)\//.test(key);
const problemsOf = async (db) => (await db.status()).problems.map(({ code, message }) => `${code}: ${message}`);

for (const [name, stepMs] of Object.entries({ 'a sleep': HOUR_MS, 'a sleep and a step back of the date': -HOUR_MS })) {
  simulate(`after ${name}, a shared store serves no stale read`, async () => {
    const reader = await openCold('shared', { staleMs: 60_000 });
    const writer = await openOn(reader.store, 'shared');
    assert.equal(await reader.get(-1), undefined);
    await writer.doc.put({ Item: { id: -1 } });
    assert.equal(await reader.get(-1), undefined);
    host.moveClock(stepMs);
    assert.deepEqual(await reader.get(-1), { id: -1 });
    await Promise.all([reader.db.close(), writer.db.close()]);
  });
}

for (const deployment of ['locked', 'shared', 'object']) {
  for (const readTimeoutMs of [30_000, 600_000, Number.POSITIVE_INFINITY]) {
    simulate(`${deployment}, readTimeoutMs ${readTimeoutMs}: a freeze during a write is no failure`, async () => {
      const { db, doc, hooks } = await openCold(deployment, { readTimeoutMs });
      await doc.put({ Item: { id: 1 } });
      let release;
      const released = new Promise((resolve) => (release = resolve));
      hooks.before = (method, key) => isCommit(method, key) && released;
      const put = doc.put({ Item: { id: 2 } });
      await host.sleep(100);
      host.freeze(HOUR_MS);
      assert.deepEqual(await problemsOf(db), []);
      await host.sleep(100);
      assert.deepEqual(await problemsOf(db), []);
      await host.sleep(10_000);
      assert.deepEqual(await problemsOf(db), ['storageFailing: No response within 10 s']);
      release();
      await put;
      assert.deepEqual(await problemsOf(db), []);
      await db.close();
    });
  }
}

simulate('a slow write that a shared store has given up is not reported after the recovery', async () => {
  const { db, doc, hooks } = await openCold('shared');
  hooks.before = (method, key) => isCommit(method, key) && never();
  await assert.rejects(doc.put({ Item: { id: 1 } }));
  hooks.before = undefined;
  await host.sleep(10_000);
  hooks.before = (method, key) => isCommit(method, key) && host.sleep(1_000);
  const put = doc.put({ Item: { id: 2 } });
  await host.sleep(100);
  assert.deepEqual(await problemsOf(db), []);
  await put;
  await db.close();
});
