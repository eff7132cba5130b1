// A cache miss in a Durable Object reads its block synchronously, with few billed rows.

import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { bundle, here, json, startWorkerd, worker } from './connect/workers.mjs';

const ORDERS = 12;
const LINES = Array.from({ length: 25 }, (_, line) => line);

let workerd;
before(async () => {
  workerd = startWorkerd(worker(await bundle({ entryPoints: [here('../workerd/direct-reads-tenant.mjs')] }), ['Shop']));
});
after(() => workerd.dispose());

let names = 0;

/** An object with one segment of several parts. Its cache has only the head, and a block of order 0. */
async function tenant(settings) {
  settings.name = `${++names}`;
  const call = (...command) =>
    json(workerd.dispatchFetch('http://shop/', { method: 'POST', body: JSON.stringify([settings, ...command]) }));
  // Local workerd may keep the SQLite file of an aborted object locked for a moment.
  const wake = () =>
    call('version', 0).catch((error) => (/SQLITE_BUSY|internal error/.test(error) ? wake() : Promise.reject(error)));
  call.restart = () => assert.rejects(call('abort'), /reset by the test/).then(wake);
  await call('fill', ORDERS, 1);
  await call.restart();
  return call;
}

/** A range that crosses the end of a part takes two rows. */
function assertOneRead({ result, direct, rounds }, expected) {
  assert.deepEqual([result, rounds], [expected, 0]);
  assert.ok(direct === 1 || direct === 2, `${direct} direct reads`);
}

test('the reads of a load have deadlines only if the application has replaced get()', async () => {
  for (const hasNativeGet of [true, false]) {
    const call = await tenant({ hasNativeGet });
    const { result } = await call('timersSinceWake');
    assert.equal(result === 0, hasNativeGet, `${result} timers`);
  }
});

for (const layout of [undefined, 'key-value']) {
  describe(`the ${layout ?? 'table'} layout`, () => {
    test('a get reads its block directly, and caches it', async () => {
      const call = await tenant({ layout });
      assertOneRead(await call('version', 1), 1);
      assert.deepEqual(await call('version', 1), { result: 1, direct: 0, rounds: 0 });
    });

    test('a query reads its range at once, in either direction', async () => {
      const call = await tenant({ layout });
      for (let id = 1; id < ORDERS; id += 1) {
        const ScanIndexForward = id % 2 === 0;
        assertOneRead(await call('lines', id, { ScanIndexForward }), ScanIndexForward ? LINES : LINES.toReversed());
      }
    });

    test('a query does not read far beyond its limit', async () => {
      const call = await tenant({ layout });
      assert.deepEqual((await call('lines', 1, { Limit: 2 })).result, [0, 1]);
      assertOneRead(await call('version', 1), 1);
    });

    test('a round repeats a read that has failed, and reports its cause', async () => {
      const settings = { layout };
      const call = await tenant(settings);
      settings.failing = ['direct'];
      assert.equal((await call('version', 1)).result, 1);
      settings.failing = ['direct', 'rounds'];
      await assert.rejects(call('version', 2), /cannot be read/);
      assert.match(JSON.stringify(await call('database', 'status')), /Exceeded allowed rows read/);
      settings.failing = [];
      assert.equal((await call('version', 2)).result, 1);
      assert.equal((await call('database', 'status')).result.state, 'ok');
      assertOneRead(await call('version', 3), 1);
    });

    test('encrypted blocks and jobs take rounds', async () => {
      const [encrypted, plain] = [await tenant({ layout, isEncrypted: true }), await tenant({ layout })];
      for (const [{ result, direct, rounds }, expected] of [
        [await encrypted('lines', 1), LINES],
        [await plain('database', 'verify'), []],
      ]) {
        assert.deepEqual([result, direct, rounds > 0], [expected, 0, true]);
      }
    });

    test('after deleteAll(), no reader mixes old and new segments', async () => {
      const call = await tenant({ layout });
      assert.deepEqual((await call('forkAcrossDeleteAll')).result, { before: 1, emptied: null, after: 1 });
      await call.restart();
      assertOneRead(await call('version', 3), 2);
    });
  });
}
