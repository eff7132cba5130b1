// The alarm of `SnowglobeObject` over hours and days, on a simulated object.

import assert from 'node:assert/strict';
import { beforeEach, test } from 'node:test';
import { attribute, key } from '../../support/definitions.mjs';
import { incompressibleString } from '../../support/incompressible.mjs';
import { scaled } from '../../support/scale.mjs';
import { load } from '../support/compiled.mjs';
import { SimulatedObject, sleep, time } from './simulated-object.mjs';

const MINUTE_MS = 60_000;
const HOUR_MS = 60 * MINUTE_MS;
const DAY_MS = 24 * HOUR_MS;
const TableName = 'Orders';
const template = {
  TableName,
  BillingMode: 'PAY_PER_REQUEST',
  AttributeDefinitions: [attribute('id', 'N')],
  KeySchema: [key('id')],
  StreamSpecification: { StreamEnabled: true, StreamViewType: 'KEYS_ONLY' },
  TimeToLiveSpecification: { AttributeName: 'ttl' },
  PointInTimeRecoverySpecification: { PointInTimeRecoveryEnabled: true },
};

let messages;
beforeEach((t) => {
  messages = [];
  for (const level of ['error', 'warn']) t.mock.method(console, level, (...parts) => messages.push(parts.join(' ')));
});

/** `members` is read for each new instance. */
const objectOf = (members = {}) => new SimulatedObject(() => ({ template, ...members }));
const inSeconds = (seconds) => Math.floor(time.now / 1000) + seconds;
const put = (object, Item) => object.request(({ instance }) => instance.doc.put({ TableName, Item }));
const count = (object) => object.request(async ({ instance }) => (await instance.doc.scan({ TableName })).Count);

const activities = {
  'a transaction with a token': ({ doc }) =>
    doc.transactWrite({ ClientRequestToken: 'token', TransactItems: [{ Put: { TableName, Item: { id: 2 } } }] }),
  'a disabled stream': ({ db }) => db.updateTable({ TableName, StreamSpecification: { StreamEnabled: false } }),
  'a deleted table': ({ db }) => db.deleteTable({ TableName }),
  'a backup': ({ db }) => db.createBackup({ TableName, BackupName: 'backup' }),
  'provisioned capacity': ({ db }) =>
    db.updateTable({
      TableName,
      BillingMode: 'PROVISIONED',
      ProvisionedThroughput: { ReadCapacityUnits: 1, WriteCapacityUnits: 1 },
    }),
  'an item that is deleted before it expires': async ({ doc }) => {
    await doc.put({ TableName, Item: { id: 2, ttl: inSeconds(600) } });
    await doc.delete({ TableName, Key: { id: 2 } });
  },
};
for (const [name, activity] of Object.entries(activities)) {
  test(`the alarms end after ${name}`, async () => {
    const object = objectOf({ onStream() {} });
    await put(object, { id: 1 });
    await object.request(({ instance }) => activity(instance));
    await object.advance(40 * DAY_MS);
    assert.equal(object.disk.alarm, undefined);
    assert.ok(object.alarmRuns <= 4, `${object.alarmRuns} alarms`);
    assert.deepEqual(messages, []);
  });
}

test('a virtual clock, on which nothing becomes due, causes no alarm', async () => {
  const object = objectOf({ options: { clock: 'virtual' } });
  await put(object, { id: 1, ttl: inSeconds(10) });
  await object.advance(DAY_MS);
  assert.equal(object.alarmRuns, 0);
});

test('a new object creates its tables without waiting', async () => {
  const { now } = time;
  await put(objectOf(), { id: 1 });
  assert.equal(time.now, now);
});

test('items that expire every second cause an alarm every 30 seconds', async () => {
  const object = objectOf();
  for (let id = 0; id < 300; id += 1) await put(object, { id, ttl: inSeconds(id) });
  await object.advance(335_000);
  assert.ok(object.alarmRuns <= 11, `${object.alarmRuns} alarms`);
  assert.equal(object.hasNearAlarm, false);
});

for (const [name, delayMs] of Object.entries({ 'a request waits': 300_000, 'requests keep arriving': 0 })) {
  test(`the alarms for TTL are 30 seconds apart while ${name}`, async () => {
    const object = objectOf();
    // A real alarm is late, so a timer or a request has often done its work.
    object.check = () => {
      const { alarm } = object.disk;
      if (alarm !== undefined) alarm.retryAt = alarm.time + 1_500;
    };
    // Each item expires just before a sweep.
    const first = Math.ceil(inSeconds(0) / 5) * 5 + 4;
    for (let id = 0; id < 60; id += 1) await put(object, { id, ttl: first + 5 * id });
    const get = ({ instance }) => instance.doc.get({ TableName, Key: { id: 0 } });
    if (delayMs > 0) await object.request(({ instance }) => void instance.db.faults.next({ operation: 'GetItem', delayMs }));
    for (let step = 0; step < 300; step += 1) {
      void object.call(get);
      await object.advance(1_000);
    }
    assert.ok(object.alarmRuns <= 11, `${object.alarmRuns} alarms`);
  });
}

test('a steady stream of writes sets the alarm once in eight seconds', async () => {
  const object = objectOf({ onStream() {} });
  let writes = 0;
  object.fault = (operation) => void (operation === 'setAlarm' && writes++);
  for (let id = 0; id < 160; id += 1) {
    await put(object, { id, ttl: inSeconds(86_400) });
    await object.advance(500);
  }
  assert.ok(writes <= 21, `${writes} writes`);
});

test('a database that cannot be loaded is retried with backoff, and its work is done after a fix', async () => {
  const members = {};
  const object = objectOf(members);
  await put(object, { id: 1, ttl: inSeconds(60) });
  members.template = { Tabels: [] };
  await object.advance(DAY_MS);
  assert.ok(object.alarmRuns > 20 && object.alarmRuns < 35, `${object.alarmRuns} alarms`);
  delete members.template;
  await object.advance(HOUR_MS + MINUTE_MS);
  assert.equal(object.hasNearAlarm, false);
  assert.equal(object.disk.values.has('snowglobe/alarm-failures'), false);
  assert.equal(await count(object), 0);
});

test('an object without work runs again if its count of failed runs could not be deleted', async (t) => {
  const { SharedAlarm } = await load('integrations/cloudflare/object/alarm.js');
  const [values, alarms] = [new Map([['snowglobe/alarm-failures', 1]]), []];
  const storage = {
    get: async (key) => values.get(key),
    delete: async (key) => values.delete(key),
    getAlarm: async () => null,
    setAlarm: async (at) => alarms.push(at),
  };
  const run = () => new SharedAlarm(storage, { nextTime: () => Number.POSITIVE_INFINITY, run: async () => {} }).run(false);
  t.mock.method(storage, 'delete', () => Promise.reject(new Error('offline')), { times: 1 });
  await run();
  assert.deepEqual([values.size, alarms.length], [1, 1]);
  await run();
  assert.deepEqual([values.size, alarms.length], [0, 1]);
});

test('a handler that always fails is retried once a minute until its records are a day old', async () => {
  const times = [];
  const object = objectOf({
    onStream() {
      times.push(time.now);
      throw new Error('always');
    },
  });
  await put(object, { id: 1 });
  await object.advance(10 * MINUTE_MS);
  const waits = times.slice(1, 10).map((at, n) => at - times[n]);
  assert.deepEqual(waits, [500, 1_000, 2_000, 4_000, 8_000, 16_000, 32_000, 60_000, 60_000]);
  // The object is asleep, so time can jump.
  await object.advance(object.disk.alarm.time - time.now - 1);
  time.now += 2 * DAY_MS;
  await object.advance(10 * MINUTE_MS);
  assert.equal(object.disk.alarm, undefined);
  assert.equal(object.disk.values.has('snowglobe/stream-retries'), false);
});

test('a handler that never returns times out after 15 minutes', async () => {
  const times = [];
  const object = objectOf({ onStream: () => (times.push(time.now) === 1 ? sleep(DAY_MS) : undefined) });
  await put(object, { id: 1 });
  await object.advance(20 * MINUTE_MS);
  assert.equal(times.length, 2);
  assert.ok(times[1] - times[0] >= 15 * MINUTE_MS);
  assert.equal(object.disk.alarm, undefined);
});

test("a slow handler does not delay the application's alarm", async () => {
  const times = [];
  const object = objectOf({ onStream: () => sleep(MINUTE_MS), onAlarm: () => times.push(time.now) });
  await put(object, { id: 1 });
  const at = time.now + 12_000;
  await object.request(({ alarm }) => alarm.setApplicationTime(at));
  await object.advance(2 * MINUTE_MS);
  // The run that waits for the handler ends then, and the next one follows.
  assert.deepEqual(times, [at + 1]);
});

test('an alarm that the host has dropped is set again at the next wake', async () => {
  let calls = 0;
  const object = objectOf({ onAlarm: () => calls++ });
  await object.request(({ alarm }) => alarm.setApplicationTime(time.now + 1_000));
  object.disk.alarm.retryAt = Number.POSITIVE_INFINITY;
  await object.advance(130_000);
  await count(object);
  await object.advance(0);
  assert.equal(calls, 1);
});

test('an alarm that is years away fires on time', async () => {
  const times = [];
  const object = objectOf({ onAlarm: () => times.push(time.now) });
  const at = time.now + 1_000 * DAY_MS;
  await object.request(({ alarm }) => alarm.setApplicationTime(at));
  await object.advance(2_000 * DAY_MS);
  assert.deepEqual([times, object.alarmRuns], [[at], 3]);
});

test('an upgrade that is interrupted at any storage call completes at the next wake', async () => {
  const { TimeToLiveSpecification, StreamSpecification, PointInTimeRecoverySpecification, ...plain } = template;
  const index = (IndexName) => ({ IndexName, KeySchema: [key('id')], Projection: { ProjectionType: 'ALL' } });
  for (let calls = 0, isInterrupted = true; isInterrupted; calls += scaled(5, 1)) {
    const members = { template: plain };
    const object = objectOf(members);
    await put(object, { id: 1 });
    await put(object, { id: 2, ttl: inSeconds(60) });
    object.reset();
    await object.settle();
    members.template = [
      { ...template, GlobalSecondaryIndexes: [index('one'), index('two')] },
      { ...template, TableName: 'More' },
    ];
    let left = calls;
    object.fault = () => (left-- === 0 ? 'late crash' : undefined);
    void object.call(() => {});
    await object.advance(HOUR_MS);
    isInterrupted = left < 0;
    left = -1;
    const states = await object.request(({ instance }) => instance.db.createFrom(members.template));
    assert.deepEqual(
      states.map(({ state }) => state),
      ['same', 'same'],
      `after ${calls} calls`,
    );
    assert.equal(await count(object), 1);
  }
  assert.deepEqual(messages, []);
});

test('a full object stays readable if its template cannot be stored', async () => {
  const members = {};
  const object = objectOf(members);
  await put(object, { id: 1 });
  await object.advance(MINUTE_MS);
  members.template = [template, { ...template, TableName: 'More' }];
  object.fault = (operation) => (operation === 'put' ? 'error' : undefined);
  assert.equal(await count(object), 1);
  assert.match(messages.join(), /the template could not be applied/);
  object.fault = () => {};
  await object.advance(MINUTE_MS);
  assert.deepEqual((await object.request(({ instance }) => instance.db.listTables())).TableNames, ['More', TableName]);
});

test('the alarm outlasts a handler that resets the object more often than the host retries', async () => {
  let calls = 0;
  const object = objectOf({
    onStream() {
      calls += 1;
      if (calls === 1) return sleep(DAY_MS);
      if (calls <= 30) object.reset();
    },
  });
  await put(object, { id: 1 });
  object.reset();
  await object.advance(HOUR_MS);
  assert.deepEqual([calls, object.disk.alarm], [31, undefined]);
});

test('onAlarm() can destroy a database that cannot be loaded', async () => {
  const members = {};
  const object = objectOf(members);
  await object.request(({ alarm }) => alarm.setApplicationTime(time.now + MINUTE_MS));
  Object.assign(members, { template: { Tabels: [] }, onAlarm: () => sleep(100).then(() => object.instance.host.destroy()) });
  await object.advance(HOUR_MS);
  assert.deepEqual([object.disk, object.alarmRuns], [{ values: new Map(), alarm: undefined }, 1]);
});

test('a destroy() that fails leaves the data with its alarm', async () => {
  const object = objectOf();
  await put(object, { id: 1, ttl: inSeconds(86_400) });
  const { time: expiry } = object.disk.alarm;
  object.fault = (operation) => (operation === 'deleteAll' ? 'error' : undefined);
  await assert.rejects(
    object.request((host) => host.destroy()),
    /deleteAll has failed/,
  );
  await object.advance(MINUTE_MS);
  assert.deepEqual([object.disk.alarm.time, await count(object)], [expiry, 1]);
});

test('a full storage with expired items causes an alarm a minute at most', async () => {
  const object = objectOf();
  await put(object, { id: 1, ttl: inSeconds(10) });
  object.fault = (operation) => (operation === 'put' ? 'error' : undefined);
  await object.advance(10 * MINUTE_MS);
  assert.ok(object.alarmRuns <= 10, `${object.alarmRuns} alarms`);
  object.fault = () => {};
  await object.advance(2 * MINUTE_MS);
  assert.deepEqual([object.hasNearAlarm, await count(object)], [false, 0]);
});

const storedWork = {
  'an expiry': ({ doc }) => doc.put({ TableName, Item: { id: 1, ttl: inSeconds(60) } }),
  'a backfill': ({ db }) => {
    const Create = { IndexName: 'index', KeySchema: [key('id')], Projection: { ProjectionType: 'ALL' } };
    return db.updateTable({
      TableName,
      AttributeDefinitions: [attribute('id', 'N')],
      GlobalSecondaryIndexUpdates: [{ Create }],
    });
  },
};
for (const [name, activity] of Object.entries(storedWork)) {
  test(`${name} sets the alarm while another request waits`, async () => {
    const object = objectOf();
    const putAll = ({ doc }) => Promise.all(Array.from({ length: 5_000 }, (_, id) => doc.put({ TableName, Item: { id } })));
    await object.request(({ instance }) => putAll(instance));
    void object.call(({ instance }) => {
      instance.db.faults.next({ operation: 'GetItem', delayMs: DAY_MS });
      return instance.doc.get({ TableName, Key: { id: 0 } });
    });
    await object.advance(2 * MINUTE_MS);
    assert.equal(object.hasNearAlarm, false);
    await object.request(({ instance }) => activity(instance));
    object.reset();
    assert.equal(object.hasNearAlarm, true);
  });
}

test('items expire and reach onStream() with simulated latency', async () => {
  const events = [];
  const object = objectOf({
    options: { cluster: { network: { latencyMs: [5, 40] } } },
    onStream: ({ Records }) => void events.push(...Records.map(({ eventName }) => eventName)),
  });
  await put(object, { id: 1, ttl: inSeconds(100) });
  await object.advance(HOUR_MS);
  assert.deepEqual([events, object.hasNearAlarm], [['INSERT', 'REMOVE'], false]);
});

test('a failing onGap() backs off across evictions, and precedes the later records', async () => {
  const [calls, handled] = [[], []];
  let isDown = true;
  const onStream = ({ Records }) => void handled.push(...Records.map(({ dynamodb }) => dynamodb.Keys.id.N));
  const onGap = () => {
    calls.push(object.instance);
    if (isDown) throw new Error('the search service is down');
    handled.push('gap');
  };
  const members = { onStream, stream: { onGap } };
  const object = objectOf(members);
  await put(object, { id: 1 });
  await object.advance(MINUTE_MS);
  members.onStream = undefined;
  await put(object, { id: 2 });
  await object.advance(25 * HOUR_MS);
  members.onStream = onStream;
  await put(object, { id: 3 });
  await object.advance(10 * MINUTE_MS);
  calls.length = 0;
  await object.advance(HOUR_MS);
  assert.ok(calls.length >= 50 && calls.length <= 130, `${calls.length} calls`);
  assert.ok(new Set(calls).size >= 50, 'the object hibernates between the retries');

  isDown = false;
  await object.advance(5 * MINUTE_MS);
  assert.deepEqual([handled, object.hasNearAlarm], [['1', 'gap', '3'], false]);
});

test('a failing onFailure() loses no batch', async () => {
  const failures = [];
  const onFailure = ({ records }) => {
    if (failures.push(records.length) < 3) throw new Error('the dead-letter queue is down');
  };
  const object = objectOf({
    onStream: () => Promise.reject(new Error('always')),
    stream: { maximumRetryAttempts: 0, onFailure },
  });
  await put(object, { id: 1 });
  await object.advance(HOUR_MS);
  assert.deepEqual([failures, object.disk.alarm], [[1, 1, 1], undefined]);
});

test('a batch that was rolled back does not move the position past later changes', async () => {
  const ids = [];
  const object = objectOf({
    async onStream({ Records }) {
      await sleep(1_000);
      ids.push(...Records.map(({ dynamodb }) => Number(dynamodb.Keys.id.N)));
    },
  });
  await object.request(({ instance: { doc } }, instance) =>
    instance.rollBack(() => Promise.all([1, 2].map((id) => doc.put({ TableName, Item: { id } }))).then(() => sleep(1))),
  );
  await object.advance(2_000);
  await put(object, { id: 3 });
  await object.advance(MINUTE_MS);
  assert.equal(ids.at(-1), 3);
});

for (const isBusy of [true, false]) {
  test(`a template that could not be stored is applied on the alarm of ${isBusy ? 'a busy' : 'an idle'} object`, async () => {
    const members = {};
    const object = objectOf(members);
    await put(object, { id: 1 });
    await object.advance(MINUTE_MS);
    members.template = [template, { ...template, TableName: 'More' }];
    const digest = () => object.disk.values.get('snowglobe/template').join();
    const before = digest();
    object.fault = (operation) => (operation === 'put' ? 'error' : undefined);
    await count(object);
    object.fault = () => {};
    if (isBusy) void object.call(() => sleep(HOUR_MS));
    await object.advance(11 * MINUTE_MS);
    assert.notEqual(digest(), before);
    assert.equal(object.disk.alarm, undefined);
    assert.deepEqual((await object.request(({ instance }) => instance.db.listTables())).TableNames, ['More', TableName]);
  });
}

const ITEMS = scaled(3_000, 6_000);

/** Writes 6 MB of items, nearly all of which end up in segments. */
async function fill(object, attributes) {
  for (let first = 0; first < ITEMS; first += 1_000) {
    const items = Array.from({ length: 1_000 }, (_, at) => ({
      id: first + at,
      text: incompressibleString(6_000_000 / ITEMS),
      ...attributes,
    }));
    await object.request(({ instance }) => Promise.all(items.map((Item) => instance.doc.put({ TableName, Item }))));
  }
  assert.ok([...object.disk.values.keys()].some((name) => name.includes('/segment/')));
}

test('stored items expire on the alarm, and then the alarms end', async () => {
  const object = objectOf();
  await fill(object, { ttl: inSeconds(3_600) });
  await object.advance(2 * HOUR_MS);
  assert.equal(object.hasNearAlarm, false);
  assert.ok(object.alarmRuns <= 6, `${object.alarmRuns} alarms`);
  assert.equal(await count(object), 0);
  assert.deepEqual(messages, []);
});

test('the backfill of stored items completes on the alarm, across evictions', async () => {
  const object = objectOf();
  await fill(object, { kind: 'k' });
  const Create = { IndexName: 'byKind', KeySchema: [key('kind')], Projection: { ProjectionType: 'ALL' } };
  const change = { TableName, AttributeDefinitions: [attribute('kind', 'S')], GlobalSecondaryIndexUpdates: [{ Create }] };
  await object.request(({ instance }) => instance.db.updateTable(change));
  object.reset();
  await object.advance(HOUR_MS);
  assert.equal(object.hasNearAlarm, false);
  const { Table } = await object.request(({ instance }) => instance.db.describeTable({ TableName }));
  assert.deepEqual([Table.GlobalSecondaryIndexes[0].IndexStatus, Table.GlobalSecondaryIndexes[0].ItemCount], ['ACTIVE', ITEMS]);
  assert.deepEqual(messages, []);
});

test('items that were stored before TTL was enabled expire across evictions, and then the alarms end', async () => {
  const object = objectOf({ template: { ...template, TimeToLiveSpecification: undefined } });
  await put(object, { id: 1, ttl: inSeconds(600) });
  await object.request(async ({ instance: { db } }) => {
    await db.compact();
    await db.updateTimeToLive({ TableName, TimeToLiveSpecification: { Enabled: true, AttributeName: 'ttl' } });
  });
  object.reset();
  await object.advance(HOUR_MS);
  assert.equal(object.hasNearAlarm, false);
  assert.equal(await count(object), 0);
});

test('the alarm that reads segments to build a small TTL index also sweeps it, before an eviction can lose it', async () => {
  const { BillingMode, AttributeDefinitions, KeySchema } = template;
  const members = { template: { TableName, BillingMode, AttributeDefinitions, KeySchema }, options: { cacheBytes: 0 } };
  // Only the key-value backend reads asynchronously.
  const object = new SimulatedObject(() => members, { hasSqlite: false });
  for (let id = 0; id < 20; id += 1) await put(object, { id, text: incompressibleString(100_000) });
  await object.request(async ({ instance: { db } }) => {
    await db.compact();
    await db.updateTimeToLive({ TableName, TimeToLiveSpecification: { Enabled: true, AttributeName: 'ttl' } });
  });
  await object.advance(HOUR_MS + 1_234);
  const before = object.alarmRuns;
  await object.request(({ instance }) => instance.doc.get({ TableName, Key: { id: 0 } }));
  await object.advance(HOUR_MS);
  assert.deepEqual([object.alarmRuns - before, object.hasNearAlarm], [1, false]);
});

for (const merge of ['a cleanup', 'compact()']) {
  test(`the alarms end if ${merge} empties a table during the backfill of its TTL index`, async () => {
    const { BillingMode, AttributeDefinitions, KeySchema } = template;
    const object = objectOf({ template: { TableName, BillingMode, AttributeDefinitions, KeySchema } });
    // An eviction between two alarms would end them too.
    object.idleMs = 140_000;
    await put(object, { id: 1 });
    await object.request(async ({ instance: { db, doc } }) => {
      await db.compact();
      await doc.delete({ TableName, Key: { id: 1 } });
      await db.updateTimeToLive({ TableName, TimeToLiveSpecification: { Enabled: true, AttributeName: 'ttl' } });
    });
    await object.advance(10 * MINUTE_MS);
    if (merge === 'compact()') await object.request(({ instance }) => instance.db.compact());
    await object.advance(DAY_MS);
    assert.equal(object.hasNearAlarm, false);
    assert.ok(object.alarmRuns <= 10, `${object.alarmRuns} alarms`);
  });
}
