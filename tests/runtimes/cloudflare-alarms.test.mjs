// Cloudflare's alarm API and transactions in a SnowglobeObject. Where a plain Durable Object can run a test too, it is the reference.

import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { after, before, describe, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { readJson } from '../released/values.mjs';
import { bundle, here, json, startWorkerd, worker } from './connect/workers.mjs';

const DAY_MS = 24 * 3_600_000;
const TableName = 'Orders';
const CONCURRENT = { concurrency: true, timeout: 300_000 };
const FIRED = { retryCount: 0, isRetry: false, pending: null, isSet: false };
const RECORDS = readJson('object-alarm');

let workerd;
before(async () => {
  const modules = await bundle({ entryPoints: [here('../workerd/alarm-shop.mjs')] });
  const options = worker(modules, ['Native', 'Shop', 'Unwrapped', 'Growing', 'Inheriting', 'Spread'], {
    r2Buckets: ['BUCKET'],
  });
  Object.assign(options.durableObjects, { NATIVELEGACY: { className: 'NativeLegacy' }, LEGACY: { className: 'Legacy' } });
  workerd = startWorkerd(options);
});
after(() => workerd?.dispose());

async function objectOf(t, binding, settings) {
  const name = randomUUID();
  const call = (...command) =>
    json(workerd.dispatchFetch('http://worker/', { method: 'POST', body: JSON.stringify([binding, name, ...command]) }));
  async function until(isDone) {
    while (!(await isDone())) await sleep(20, undefined, { signal: t.signal });
  }
  const log = async () => (await call('tenant')).log;
  await call('tenant', settings);
  return {
    call,
    until,
    log,
    /** The handler's calls, once there have been `count`, and no alarm remains. */
    async fired(count = 1) {
      await until(async () => (await log()).length >= count);
      await until(async () => (await call('state')).own === null);
      return log();
    },
    /** Resolves after a run of the host's alarm. */
    async run() {
      const { runs } = await call('tenant');
      await call('hurry');
      await until(async () => (await call('tenant')).runs > runs);
    },
  };
}

const expiring = () => ({ id: 'a', expires: Math.floor((Date.now() + DAY_MS) / 1000) });

for (const [backend, native, shop] of [
  ['SQLite', 'NATIVE', 'SHOP'],
  ['key-value', 'NATIVELEGACY', 'LEGACY'],
]) {
  describe(`as in a plain object, on ${backend}`, CONCURRENT, () => {
    const inBoth = (title, run) =>
      test(title, (t) => Promise.all([native, shop].map((binding) => run((settings) => objectOf(t, binding, settings)))));

    test('changes, also in transactions, have the same results', async (t) => {
      const [expected, seen] = await Promise.all([native, shop].map(async (one) => (await objectOf(t, one)).call('changes')));
      assert.deepEqual(seen, expected);
      assert.deepEqual(seen[4], [5, 5, true]);
    });

    inBoth('the handler sees no alarm until it sets one, even for the same time', async (open) => {
      const object = await open({ actions: ['repeat', 'repeatInTransaction', 'rollBack'] });
      await object.call('setIn', 10, 'transaction');
      assert.deepEqual(await object.fired(3), [{ ...FIRED, isSet: true }, { ...FIRED, isSet: true }, FIRED]);
    });

    inBoth('a handler that throws is retried', async (open) => {
      const object = await open({ actions: ['throw'] });
      await object.call('setIn', -1_000);
      assert.deepEqual(await object.fired(2), [FIRED, { ...FIRED, retryCount: 1, isRetry: true }]);
    });

    for (const how of backend === 'SQLite' ? ['async', 'sync'] : ['async']) {
      inBoth(`an alarm fires after the rollback of its deletion, ${how}`, async (open) => {
        const object = await open();
        await object.call('rollBackDeletion', how);
        assert.deepEqual(await object.fired(), [FIRED]);
      });
    }

    for (const startsEarly of [false, true]) {
      inBoth(`a constructor sets a missing alarm, ${startsEarly ? 'at once' : 'in blockConcurrencyWhile()'}`, async (open) => {
        const object = await open({ startMs: DAY_MS, startsEarly });
        await object.until(async () => (await object.call('state')).host !== null);
        const { own } = await object.call('state');
        await object.call('reset');
        assert.deepEqual([(await object.call('state')).host, await object.log()], [own, []]);
      });
    }
  });
}

describe('beside the database', CONCURRENT, () => {
  for (const order of ['before', 'after']) {
    test(`an alarm that is set ${order} a write neither delays its upload, nor fires for it`, async (t) => {
      const shop = await objectOf(t, 'SHOP', { hasArchive: true });
      const steps = [() => shop.call('setIn', DAY_MS), () => shop.call('put', { id: 'a' })];
      for (const step of order === 'before' ? steps : steps.reverse()) await step();
      const { own } = await shop.call('state');
      await shop.until(async () => (await shop.call('tenant')).runs > 0);
      await shop.until(async () => (await shop.call('db', 'status')).shards[0].archive.unshippedBytes === 0);
      assert.deepEqual([await shop.log(), (await shop.call('state')).own, own > Date.now()], [[], own, true]);
      await shop.call('setIn', 1);
      assert.deepEqual(await shop.fired(), [FIRED]);
    });
  }

  test("the database's alarm is invisible, also after a reset, and to a class that gains alarm()", async (t) => {
    const shop = await objectOf(t, 'GROWING');
    await shop.call('put', expiring());
    assert.deepEqual(await shop.call('record'), RECORDS.none);
    await shop.call('tenant', { hasAlarm: true });
    for (const count of [0, 1]) {
      await shop.call('reset');
      const { own, host } = await shop.call('state');
      assert.deepEqual([own, host > Date.now()], [null, true]);
      await shop.run();
      assert.equal((await shop.log()).length, count);
      await shop.call('setIn', 1);
      await shop.fired(count + 1);
    }
  });

  test('stored alarms fire, with their counts of failures', async (t) => {
    for (const record of [RECORDS.set, RECORDS.adopted]) {
      const shop = await objectOf(t, 'SHOP');
      await shop.call('record', record);
      await shop.call('reset');
      await shop.run();
      assert.deepEqual(await shop.fired(), [{ ...FIRED, retryCount: record.failures, isRetry: true }]);
    }
  });

  test('alarm() is dropped after six retries, and onAlarm() never', async (t) => {
    const isKept = async (binding, failures) => {
      const shop = await objectOf(t, binding, { actions: ['throw'] });
      await shop.call('record', { ...RECORDS.set, failures });
      await shop.call('reset');
      await shop.run();
      return (await shop.call('state')).own !== null;
    };
    assert.deepEqual([await isKept('SHOP', 5), await isKept('SHOP', 6), await isKept('INHERITING', 6)], [true, false, true]);
  });

  test('the inherited alarm() calls onAlarm()', async (t) => {
    const shop = await objectOf(t, 'INHERITING');
    await shop.run();
    await shop.call('setIn', 1);
    assert.deepEqual(await shop.fired(2), ['alarm', 'onAlarm']);
  });

  test('the class can call its own alarm()', async (t) => {
    const shop = await objectOf(t, 'UNWRAPPED');
    await shop.call('runNow');
    assert.deepEqual(await shop.log(), [{ pending: null, isSet: false }]);
  });

  test('a handler that deletes everything leaves nothing', async (t) => {
    const shop = await objectOf(t, 'SHOP', { actions: ['deleteAll'] });
    await shop.call('put', { id: 'a' });
    await shop.call('setIn', 1);
    await shop.until(async () => (await shop.call('tenant')).runs > 0 && (await shop.log()).length > 0);
    assert.deepEqual(await shop.call('state'), { own: null, host: null, keys: 0 });
  });
});

describe('with static spread', CONCURRENT, () => {
  test("a constructor's alarm creates no database", async (t) => {
    const shop = await objectOf(t, 'SPREAD', { startMs: DAY_MS, startsEarly: true });
    for (let wake = 0; wake < 2; wake += 1) {
      await shop.until(async () => (await shop.call('state')).own !== null);
      assert.equal((await shop.call('state')).keys, 1);
      await shop.call('reset');
    }
  });

  test('a request in a transaction fails unexecuted, before and after a split', async (t) => {
    const shop = await objectOf(t, 'SPREAD');
    const rollBack = async () => {
      const outcomes = await shop.call('rollBack');
      assert.equal(outcomes.length, 3);
      for (const outcome of outcomes) assert.match(outcome, /^ValidationException: .*static spread.*transactWrite\(\)/);
      await shop.call('besideTransaction');
    };
    await rollBack();
    for (let id = 0; id < 12; id += 1) await shop.call('put', { id: `${id}`, text: 'x'.repeat(300) });
    await shop.until(async () => (await shop.call('db', 'shards')).length > 1);
    await rollBack();
    await shop.call('reset');
    assert.equal((await shop.call('db', 'scan', { TableName })).Count, 15);
  });
});
