// Cloudflare's alarm API beside the database's work, on a simulated object. tests/runtimes/cloudflare-alarms.test.mjs has the real host.

import assert from 'node:assert/strict';
import { beforeEach, test } from 'node:test';
import { incompressibleString } from '../../support/incompressible.mjs';
import { scaled } from '../../support/scale.mjs';
import { generator } from '../support/random.mjs';
import { ArchivedShop, DAY_MS, restore } from './archive-support.mjs';
import { time } from './simulated-object.mjs';
import { TableName } from './spread-support.mjs';

const KEY = 'snowglobe/alarm';
/** A run that has crashed, or that waits for the bucket, delays the next. */
const LATE_MS = 5 * 60_000;

beforeEach((t) => {
  for (const level of ['error', 'warn']) t.mock.method(console, level, () => {});
});

/** `fired` has the time of each call of the class's `alarm()`. */
function shopOf(handler) {
  const fired = [];
  const alarm = (instance) => {
    fired.push(time.now);
    return handler?.(instance);
  };
  const shop = new ArchivedShop({ splitBytes: undefined, archive: { intervalMs: 1_000 }, alarm });
  const call = (method, ...args) => shop.inside(shop.root, (_, { ctx }) => ctx.storage[method](...args));
  return Object.assign(shop, { fired, call });
}

const archivedCount = ({ bucket: { values } }) => restore({ values }, async (doc) => (await doc.scan({ TableName })).Count);

/** Returns in a run of the host's alarm that waits for the bucket. */
async function untilUploading(shop) {
  shop.bucket.fault = () => 'hang';
  await shop.put([1]);
  while (shop.root.instance?.firing === undefined) await shop.root.advance(500);
}

for (const fault of ['hang', 'lose request']) {
  test(`the alarm fires once and on time while the bucket's calls ${fault}`, async () => {
    const shop = shopOf();
    await shop.put([0]);
    shop.bucket.fault = () => fault;
    await shop.put([1]);
    const times = [];
    for (const ms of [3_000, 60_000, 1_800_000]) {
      times.push(time.now + ms);
      await shop.call('setAlarm', times.at(-1));
      await shop.root.advance(ms + 1_000);
    }
    // An alarm that follows a run is a millisecond later.
    const isPunctual = shop.fired.map((at, index) => [0, 1].includes(at - times[index]));
    assert.deepEqual(isPunctual, [true, true, true]);
    shop.bucket.fault = () => undefined;
    await shop.root.advance(DAY_MS);
    assert.deepEqual([await shop.wait(archivedCount(shop)), shop.fired.length], [2, 3]);
  });
}

test("a reset during the database's work does not revive a deleted alarm", async () => {
  const shop = shopOf();
  await shop.call('setAlarm', time.now + 30 * DAY_MS);
  await untilUploading(shop);
  await shop.call('deleteAlarm');
  shop.root.reset();
  await shop.root.advance(LATE_MS);
  assert.deepEqual(shop.fired, []);
});

test("a reset during the database's work does not repeat a handler that has returned", async () => {
  const shop = shopOf();
  await untilUploading(shop);
  await shop.call('setAlarm', time.now);
  while (shop.fired.length === 0) await shop.root.advance(500);
  await shop.root.advance(500);
  assert.notEqual(shop.root.instance.firing, undefined);
  shop.root.reset();
  await shop.root.advance(LATE_MS);
  assert.equal(shop.fired.length, 1);
});

test('the chain of alarms continues in a full object', async () => {
  const shop = shopOf(({ ctx }) => ctx.storage.setAlarm(Date.now() + DAY_MS));
  shop.limits.storageBytes = 400_000;
  let id = 0;
  for (const length of [20_000, 200]) {
    const fill = async () => {
      for (;;) await shop.put([id++], { text: incompressibleString(length) });
    };
    await assert.rejects(fill(), /full/);
  }
  await shop.call('setAlarm', time.now + DAY_MS);
  await shop.root.advance(3 * DAY_MS + LATE_MS);
  assert.deepEqual([shop.fired.length, shop.exceeded], [3, []]);
});

test('writes, wakes and uploads store the record only once', async () => {
  const shop = shopOf();
  await shop.put([0]);
  await shop.untilAsleep();
  const record = shop.root.disk.values.get(KEY);
  assert.deepEqual(record, {});
  for (const id of [1, 2, 3]) {
    await shop.put([id]);
    await shop.root.advance(2 * DAY_MS);
  }
  assert.equal(shop.root.disk.values.get(KEY), record);
});

test('in seeded histories, alarm() runs once for each alarm that is due, and never otherwise', async () => {
  for (let seed = 0; seed < scaled(8, 200); seed += 1) {
    const random = generator(seed + 1);
    const [steps, early] = [[], []];
    let due = null;
    const shop = shopOf(({ ctx }) => {
      if (due === null || time.now < due) early.push(time.now);
      due = random.next() < 0.3 ? time.now + delay() : null;
      return due && ctx.storage.setAlarm(due);
    });
    const delay = () => random.pick([1, 500, 4_000, 60_000, 2 * LATE_MS]);
    const change = (method, ms) =>
      shop.inside(shop.root, (_, { ctx }) => {
        due = ms === undefined ? null : time.now + ms;
        return ctx.storage[method](due);
      });
    const STEPS = {
      set: () => change('setAlarm', delay()),
      delete: () => change('deleteAlarm'),
      write: () => shop.put([steps.length], { ttl: Math.ceil((time.now + delay()) / 1000) }),
      wait: () => shop.root.advance(delay()),
      pause: () => shop.root.advance(2_000),
      reset: () => shop.root.settle().then(() => shop.root.reset()),
      outage() {
        const fault = random.pick([undefined, 'hang', 'lose request']);
        shop.bucket.fault = () => fault;
      },
    };
    await shop.put([-1]);
    // Half of the objects begin with a host's alarm that the class has set under 0.8.0.
    if (seed % 2 === 1) {
      await shop.untilAsleep();
      due = time.now + delay();
      shop.root.disk.values.delete(KEY);
      shop.root.disk.alarm = { time: due, retries: 0 };
    }
    while (steps.length < 40) {
      steps.push(random.pick(Object.keys(STEPS)));
      await STEPS[steps.at(-1)]();
      const history = `seed ${seed}: ${steps}`;
      assert.deepEqual(early, [], history);
      assert.ok(due === null || time.now < due + LATE_MS, history);
    }
  }
});
