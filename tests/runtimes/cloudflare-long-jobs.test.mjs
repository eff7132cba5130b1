// Long jobs do bounded work in each invocation of a Durable Object. The tests of a group share one object, because filling it takes longest.

import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { scaled } from '../support/scale.mjs';
import { bundle, here, json, startWorkerd, worker } from './connect/workers.mjs';

const DAY_MS = 24 * 3_600_000;
const options = { timeout: 300_000 };

let workerd;
before(async () => {
  const modules = await bundle({ entryPoints: [here('../workerd/long-jobs-tenant.mjs')] });
  workerd = startWorkerd(worker(modules, ['Shop', 'Plain'], { compatibilityFlags: ['experimental'] }));
});
after(() => workerd.dispose());

function tenant(binding, name) {
  const call = (...args) =>
    json(workerd.dispatchFetch('http://shop/', { method: 'POST', body: JSON.stringify([binding, name, ...args]) }));
  const storedMb = () => call('segmentMb');
  return {
    call,
    storedMb,
    /** Asserts that `work` has read, written or deleted at least `total` megabytes, and at most `each` in one invocation. */
    async assertSliced(kind, { total, each }, work) {
      await call('takeInvocations');
      await work();
      const all = (await call('takeInvocations')).map((invocation) => Math.round(invocation[kind])).filter(Boolean);
      assert.ok(all.reduce((sum, mb) => sum + mb, 0) >= total && Math.max(...all) <= each, `${kind}: ${all} MB`);
    },
    /** Skips the pauses of the background jobs until they have freed the space. */
    async shrinkTo(mb) {
      for (let requests = 0; (await storedMb()) > mb; requests += 1) {
        assert.ok(requests < 100, `${await storedMb()} MB are left`);
        await call('advance', 1_000);
        await call('listTables');
        // Without an alarm, the pause does not follow the date.
        await sleep(50);
      }
    },
  };
}

describe('in a large SnowglobeObject,', options, () => {
  const { call, assertSliced, shrinkTo, storedMb } = tenant('SHOP', 'large');
  const TABLES = ['First', 'Second', 'Third'];
  before(async () => {
    for (const table of TABLES) await call('fill', table, 30);
  });

  test('compact() continues on the alarm', async () => {
    for (const table of TABLES) await call('remove', table, 1);
    await assertSliced('written', { total: 87, each: 48 }, () => call('compact'));
    const { runs, jobs } = await call('storageStats');
    assert.deepEqual([runs, jobs, Math.floor(await storedMb())], [3, undefined, 87]);
  });

  test('verify() does too, also inside onAlarm()', async () => {
    for (const method of ['verify', 'verifyOnAlarm'])
      await assertSliced('read', { total: 160, each: 64 }, async () => assert.deepEqual(await call(method), []));
  });

  test('verify() ends beside regular rollbacks, and never runs inside one', async () => {
    await assertSliced('read', { total: 10, each: 64 }, () =>
      assert.rejects(call('during', 'verify', ['rollBack', ['put', -1]]), /reloaded 10 times during verify/),
    );
  });

  test('a cleanup deletes dropped tables in slices', async () => {
    await assertSliced('deleted', { total: 87, each: 75 }, async () => {
      for (const TableName of TABLES) await call('deleteTable', { TableName });
      await call('advance', DAY_MS);
      await shrinkTo(1);
    });
  });
});

describe('a compaction of several slices', options, () => {
  const { call, storedMb } = tenant('SHOP', 'busy');
  // Each compaction reads and writes more than the 32 MB of an invocation.
  const filledMb = scaled(22, 30);
  let removedMb = 0;
  before(() => call('fill', 'First', filledMb));

  async function compactBeside(...args) {
    await call('remove', 'First', ++removedMb);
    const times = await call('during', 'compact', ...args);
    assert.equal(Math.floor(await storedMb()), filledMb - removedMb);
    return times;
  }

  test('is completed by one inside a transaction, whose rollback removes only its own writes', async () => {
    assert.equal(await compactBeside(['rollBack', ['put', -1], ['compact']], 1), 1);
    assert.deepEqual([await call('has', -1), await call('has', -100)], [false, true]);
  });

  test('admits writes, and ends although they continue', async () => {
    assert.ok((await compactBeside(['put', -2])) >= 2);
  });

  test('ends beside regular rollbacks', async () => {
    assert.ok((await compactBeside(['putAndRollBack', -2])) >= 2);
    assert.deepEqual(await call('verify'), []);
  });

  test('is completed by close()', async () => {
    await call('remove', 'First', ++removedMb);
    await call('during', 'compact', ['close'], 1);
    assert.equal(Math.floor(await storedMb()), filledMb - removedMb);
  });

  test('does not create a destroyed database again', async () => {
    await call('remove', 'First', ++removedMb);
    await assert.rejects(call('during', 'compact', ['destroy'], 1), /the database was deleted/);
    assert.equal(await call('keyCount'), 0);
  });
});

describe('verify() reports no damage for segments that are removed', options, () => {
  const { call } = tenant('SHOP', 'removed');
  before(() => call('fill', 'First', 10));

  test('by a rollback', async () => {
    assert.deepEqual(await call('verifyBeside', ['rollBack', ['put', 0], ['compact']]), []);
  });

  test('by deleteAll()', async () => {
    assert.deepEqual(await call('verifyBeside', ['deleteAll']), []);
  });
});

describe('with the adapter alone,', options, () => {
  const { call, assertSliced, shrinkTo } = tenant('PLAIN', 'plain');
  before(() => call('fill', 'First', 56));

  test('merges have kept up with the load', async () => {
    assert.ok((await call('storageStats')).runs <= 12);
  });

  test('compact() keeps its progress through a reset', async () => {
    await call('remove', 'First', 1);
    await call('resetAfter', 44);
    await assert.rejects(call('compact'), /reset by the test/);
    // Local workerd may keep the file of an aborted object locked for a moment.
    while (
      !(await call('flush').then(
        () => call('listTables'),
        () => false,
      ))
    )
      await sleep(10);
    await assertSliced('written', { total: 10, each: 20 }, () => call('compact'));
  });

  test('requests run the slices of a cleanup', async () => {
    await call('remove', 'First', 4);
    await assertSliced('written', { total: 52, each: 44 }, () => call('advance', DAY_MS).then(() => shrinkTo(52.9)));
  });
});

test('a full object reclaims the space of deleted items in slices', options, async () => {
  const { call, assertSliced, shrinkTo, storedMb } = tenant('SHOP', 'full');
  await call('limitTo', 28);
  await assert.rejects(call('fill', 'First', 28), /storage is full/);
  for (let id = -1_000; !(await call('status')).shards[0].space.isFull; id += 1) {
    assert.ok(id < 0, 'the object becomes full');
    await call('advance', 1_000);
    await call('put', id, 60_000).catch(({ message }) => assert.match(message, /storage is full/));
  }
  const fullMb = await storedMb();
  await assertSliced('written', { total: 26, each: 24 }, async () => {
    await call('remove', 'First', 1);
    await shrinkTo(fullMb - 0.9);
  });
  // A write that needs the space does not wait for the alarm.
  await call('remove', 'First', 4);
  await call('advance', 1_000);
  await call('put', -1, 60_000);
});
