// While onStream() cannot read its stream, the object has no timer and few alarms. Delivery resumes when the storage works.

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { beforeEach, test } from 'node:test';
import { incompressibleString } from '../../support/incompressible.mjs';
import { Quota } from '../../support/storage-quota.mjs';
import { load } from '../support/compiled.mjs';
import { Instance } from './simulated-instance.mjs';
import { time } from './simulated-object.mjs';
import { range, Shop, TableName } from './spread-support.mjs';

const { StreamTrigger } = await load('integrations/cloudflare/object/stream-trigger.js');

const HOUR_MS = 3_600_000;
const IDS = range(0, 150);
const RESIDENCE = { 'an evicted': 10_000, 'a resident': Number.POSITIVE_INFINITY };

let quota;

beforeEach((t) => {
  for (const level of ['error', 'warn']) t.mock.method(console, level, () => {});
  quota = new Quota();
  const { start } = Instance.prototype;
  t.mock.method(Instance.prototype, 'start', function () {
    quota.applyTo(this.ctx.storage);
    return start.call(this);
  });
});

const idsOf = ({ Records }) => Records.map(({ dynamodb }) => Number(dynamodb.Keys.id.N));

async function assertQuiet({ root }, ms, alarmsMax) {
  const before = root.alarmRuns;
  await root.advance(ms);
  assert.equal(root.timers, 0);
  assert.ok(root.alarmRuns - before <= alarmsMax, `${root.alarmRuns - before} alarms`);
}

/** An object whose undelivered records are in segments that it cannot read. */
async function unreadableBacklog(t, idleMs) {
  const handled = [];
  let isDown = true;
  const onStream = (event) => {
    if (isDown) throw new Error('the handler fails');
    handled.push(...idsOf(event));
  };
  const shop = new Shop({ splitBytes: undefined, options: { cacheBytes: 0 }, onStream });
  shop.root.idleMs = idleMs;
  const text = incompressibleString(2_000, 'text');
  await shop.wait(Promise.all(IDS.map((id) => shop.doc.put({ TableName, Item: { id, text } }))));
  await shop.inside(shop.root, ({ instance }) => instance.db.compact());
  // Loads must succeed, because the alarm has another backoff for those.
  let loaded = shop.root.instance;
  const { attach } = StreamTrigger.prototype;
  t.mock.method(StreamTrigger.prototype, 'attach', function (...args) {
    loaded = shop.root.instance;
    attach.apply(this, args);
  });
  quota.fails = (name) => shop.root.instance === loaded && /^SELECT.* value FROM/.test(name);
  isDown = false;
  await assertQuiet(shop, 600_000, 15);
  await assertQuiet(shop, 5 * HOUR_MS, 8);
  assert.ok(handled.length < IDS.length);
  const { shards } = await shop.wait(shop.db.status());
  assert.equal(shards[0].scheduledJobs.find(({ name }) => name === 'stream').state, 'retrying');
  await shop.root.advance(60_000);
  return { shop, handled };
}

test('the stored fixture continues its backoff', async (t) => {
  const [[key, entries]] = Object.entries(
    JSON.parse(readFileSync(new URL('../../released/stream-retries.json', import.meta.url))),
  );
  const { root } = (await unreadableBacklog(t, RESIDENCE['an evicted'])).shop;
  root.disk.values.set(key, new Map(entries));
  await root.advance(root.disk.alarm.time - time.now + 20_000);
  assert.deepEqual([...root.disk.values.get(key)], [['reads', { sequenceNumber: '', count: 10 }]]);
  assert.equal(Math.round((root.disk.alarm.time - time.now) / 60_000), 4);
});

for (const [which, idleMs] of Object.entries(RESIDENCE)) {
  for (const [cause, resume] of Object.entries({
    'a request': (shop) => shop.wait(shop.db.listTables()).then(() => shop.root.advance(100)),
    'the alarm': (shop) => shop.root.advance(HOUR_MS),
  })) {
    test(`${which} object backs off while reads fail, and ${cause} resumes delivery`, async (t) => {
      const { shop, handled } = await unreadableBacklog(t, idleMs);
      quota.end();
      await resume(shop);
      assert.deepEqual(handled, IDS);
      await shop.root.advance(HOUR_MS);
      assert.deepEqual([shop.root.hasNearAlarm, shop.root.disk.values.has('snowglobe/stream-retries')], [false, false]);
    });
  }

  test(`${which} shard has no timer while its commits fail, and accepts the first write afterwards`, async () => {
    const handled = [];
    const shop = new Shop({ onStream: (event) => void handled.push(...idsOf(event)) });
    shop.root.idleMs = idleMs;
    await shop.put(range(0, 30));
    await shop.root.advance(60_000);
    assert.ok((await shop.shards()).length > 1);
    let id = -1;
    let isOfRoot = false;
    shop.fault = (operation, callee) => {
      isOfRoot ||= operation === 'PutItem' && callee === shop.root;
    };
    while (!isOfRoot) await shop.put([++id]);
    await shop.root.advance(60_000);
    quota.fails = (name) => /put|INSERT/.test(name);
    await assert.rejects(shop.put([id], { n: 1 }), { name: 'InternalServerError' });
    // The count of failures cannot be stored either, so the alarm repeats once a minute.
    await assertQuiet(shop, 630_000, 12);
    quota.end();
    handled.length = 0;
    await shop.put([id], { n: 2 });
    await shop.root.advance(100);
    assert.equal(handled.at(-1), id);
  });
}
