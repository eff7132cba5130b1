// A seeded model test of `SnowglobeObject`'s host. The object is reset at any storage call, evicted, and given a failing storage.
//
//   SEEDS=500 node --test tests/js/cloudflare/model.test.mjs      SEED=17 runs one seed, and prints its steps

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { attribute, KEYS_ONLY, key } from '../../support/definitions.mjs';
import { load } from '../support/compiled.mjs';
import { generator } from '../support/random.mjs';
import { SimulatedObject, sleep, time } from './simulated-object.mjs';

const { registry } = await load('durable-object/registry.js');

const { SEED, SEEDS = 15 } = process.env;
const STEPS = 60;
const ITEMS = 4;
const HOUR_MS = 3_600_000;
const TABLES = ['First', 'Second'];

const templateOf = (indexes) =>
  TABLES.map((TableName) => ({
    TableName,
    BillingMode: 'PAY_PER_REQUEST',
    AttributeDefinitions: [attribute('id', 'N'), ...(indexes > 0 ? [attribute('version', 'N')] : [])],
    KeySchema: [key('id')],
    GlobalSecondaryIndexes: Array.from({ length: indexes }, (_, n) => ({
      IndexName: `index${n}`,
      KeySchema: [key('version')],
      Projection: KEYS_ONLY,
    })),
    StreamSpecification: { StreamEnabled: true, StreamViewType: 'NEW_AND_OLD_IMAGES' },
    TimeToLiveSpecification: { AttributeName: 'ttl' },
  }));

const tableOf = (id) => TABLES[id % TABLES.length];

class Model {
  /** Every put has a new version. Its expiry is the change `version + 0.5`. */
  versions = 0;
  /** By version, the puts that may have been stored. */
  puts = new Map();
  /** By item, the changes that `onStream` has handled, in the order of their first delivery. */
  handled = Array.from({ length: ITEMS }, () => []);
  /** The times that the application's alarm may have. `isOwed` is set once the last one was acknowledged, until it is handled. */
  alarm = { times: [], isOwed: false };
  indexes = 0;
  isCalm = false;
  fullUntil = 0;
  /** Assertions in handlers would be taken for the handlers' failures. */
  violations = [];

  constructor(seed, trace) {
    const random = generator(seed);
    this.random = random;
    this.trace = (...parts) => trace(time.now - this.start, ...parts);
    this.start = time.now;
    const [resets, errors] = [random.pick([0, 0.003, 0.02]), random.pick([0, 0.003, 0.02])];
    this.failures = random.pick([0, 0.2, 0.6]);
    const stream = { batchSize: random.pick([1, 3, 100]), bisectBatchOnFunctionError: random.below(2) === 0 };
    this.object = new SimulatedObject(
      (instance) => ({
        template: templateOf(this.indexes),
        stream,
        onStream: (event) => instance.busy(() => this.onStream(instance, event)),
        onAlarm: () => this.onAlarm(instance),
      }),
      { hasSqlite: random.below(2) === 0 },
    );
    const faultAt = (operation) => {
      if (this.chance(resets)) return random.pick(['crash', 'late crash']);
      if (operation === 'put' && time.now < this.fullUntil) return 'error';
      // The host resets an object whose alarm it cannot store.
      return operation !== 'setAlarm' && this.chance(errors) ? 'error' : undefined;
    };
    this.object.fault = (operation) => {
      const fault = this.isCalm ? undefined : faultAt(operation);
      if (fault !== undefined) this.trace(fault, 'at', operation);
      return fault;
    };
    if (!this.object.hasSqlite) this.object.latency = () => random.pick([0, 0, 3, 50]);
    this.object.check = () => this.check();
  }

  chance(probability) {
    return !this.isCalm && this.random.next() < probability;
  }

  expect(holds, message) {
    if (!holds) this.violations.push(message);
  }

  /** An effect outside the object, which takes time and may fail. */
  async sideEffect(instance) {
    await instance.outputGate();
    if (this.chance(0.3)) await sleep(this.random.pick([1, 500, 9_000, 40_000]));
    if (this.chance(this.failures)) throw new Error('the handler has failed');
  }

  async onStream(instance, { Records }) {
    await this.sideEffect(instance);
    for (const { eventName, dynamodb } of Records) {
      const version = Number((dynamodb.NewImage ?? dynamodb.OldImage).version.N);
      const change = eventName === 'REMOVE' ? version + 0.5 : version;
      const put = this.puts.get(version);
      this.trace('handled', change);
      // It was rolled back or destroyed.
      if (put === undefined) continue;
      const handled = this.handled[put.id];
      if (handled.includes(change)) continue;
      this.expect(
        handled.every((earlier) => earlier < change),
        `${change} arrived after ${handled}`,
      );
      this.expect(change === version || put.ttl * 1000 <= time.now, `${version} expired early`);
      handled.push(change);
    }
  }

  async onAlarm(instance) {
    const { alarm } = this;
    this.trace('onAlarm');
    this.expect(
      alarm.times.some((at) => at <= time.now),
      `onAlarm() at ${time.now}, for ${alarm.times}`,
    );
    await this.sideEffect(instance);
    if (this.chance(0.3)) await this.setAlarm(instance.host, instance);
    alarm.isOwed = false;
  }

  async setAlarm(host, instance) {
    const wait = this.random.pick([null, 0, 3_000, 20_000, 600_000]);
    const at = wait === null ? null : time.now + wait;
    const times = at === null ? [] : [at];
    const alarm = { times: [...this.alarm.times, ...times], isOwed: at !== null };
    this.alarm = alarm;
    this.trace('setAlarm', wait);
    await host.alarm.setApplicationTime(at);
    await instance.outputGate();
    Object.assign(alarm, { times, isAcknowledged: true });
  }

  put({ instance: { doc } }) {
    const { below, pick } = this.random;
    const lifetime = pick([undefined, undefined, -10, 1, 40, 900]);
    const Item = {
      id: below(ITEMS),
      version: ++this.versions,
      ...(lifetime && { ttl: Math.floor(time.now / 1000) + lifetime }),
    };
    const put = { ...Item };
    this.puts.set(Item.version, put);
    this.trace('put', Item);
    // Large items cause checkpoints.
    const text = 'x'.repeat(pick([0, 0, 60_000]));
    return doc.put({ TableName: tableOf(Item.id), Item: { ...Item, text } }).then(() => put);
  }

  acknowledged(id) {
    return [...this.puts.values()].filter((put) => put.id === id && put.isAcknowledged);
  }

  async get({ instance: { doc } }, id) {
    const last = this.acknowledged(id).at(-1);
    const { Item } = await doc.get({ TableName: tableOf(id), Key: { id }, ConsistentRead: true });
    if (last === undefined || !this.puts.has(last.version)) return Item;
    const later = [...this.puts.values()].filter((put) => put.id === id && put.version >= last.version);
    const isExplained = later.some((put) => (Item === undefined ? put.ttl * 1000 <= time.now : put.version === Item.version));
    this.expect(isExplained, `item ${id} has version ${Item?.version} after ${last.version}`);
    return Item;
  }

  /** What the object still has to do without being called. */
  get owed() {
    const owed = this.alarm.isAcknowledged && this.alarm.isOwed ? ['onAlarm()'] : [];
    for (const [id, handled] of this.handled.entries()) {
      for (const { version } of this.acknowledged(id)) if (!handled.includes(version)) owed.push(`change ${version}`);
      const last = [...this.puts.values()].findLast((put) => put.id === id);
      if (last?.isAcknowledged && last.ttl && !handled.includes(last.version + 0.5)) owed.push(`expiry of ${last.version}`);
    }
    return owed;
  }

  check() {
    const { object, alarm } = this;
    assert.deepEqual(this.violations, []);
    const stored = object.disk.alarm;
    if (stored === undefined) assert.deepEqual(this.owed, [], 'work remains, but no alarm is stored');
    if (object.isIdle) assert.equal(object.timers, 0, 'an idle object has a timer');
    if (alarm.isAcknowledged && alarm.isOwed && time.now < alarm.times[0] && object.instance?.firing === undefined) {
      // A run that is retried first sets the alarm a minute ahead, in case it crashes again.
      assert.ok(
        stored.time <= Math.max(alarm.times[0], object.retriedAt + 60_000),
        "the alarm is later than the application's",
      );
    }
  }

  /** Sends an event, and does not wait for it. */
  send(work) {
    return this.object.call(work).catch((error) => this.trace('failed:', error.message));
  }

  async destroy() {
    const { object } = this;
    this.isCalm = true;
    await object.request((host) => {
      this.puts.clear();
      this.handled = this.handled.map(() => []);
      // A run that has begun may still call the handler.
      this.alarm = { times: this.alarm.times };
      return host.destroy();
    });
    await object.advance(100_000);
    assert.deepEqual(object.disk, { values: new Map(), alarm: undefined });
    this.isCalm = false;
  }

  steps = {
    put: [12, () => this.send((host) => this.put(host)).then((put) => put && Object.assign(put, { isAcknowledged: true }))],
    get: [2, () => this.send((host) => this.get(host, this.random.below(ITEMS)))],
    setAlarm: [3, () => this.send((host, instance) => this.setAlarm(host, instance))],
    reset: [2, () => this.object.reset()],
    'free the engine': [2, () => registry.evict()],
    close: [1, () => this.send((host) => host.instance.db.close())],
    'fill the storage': [1, () => (this.fullUntil = time.now + this.random.pick([1, 6_000, 200_000]))],
    deploy: [
      1,
      () => {
        this.object.reset();
        this.indexes = Math.min(this.indexes + 1, 3);
      },
    ],
    'roll back': [
      1,
      () =>
        this.object.isIdle &&
        this.send((host, instance) => instance.rollBack(() => this.put(host).then(({ version }) => this.puts.delete(version)))),
    ],
  };

  async run() {
    const { object, random } = this;
    const choices = Object.entries(this.steps).flatMap(([name, [weight, step]]) => Array(weight).fill([name, step]));
    for (let steps = 0; steps < STEPS; steps += 1) {
      const [name, step] = random.pick(choices);
      this.trace(name);
      void step();
      // Some requests overlap.
      if (name === 'put' && this.chance(0.3)) void this.steps[random.pick(['put', 'get', 'setAlarm'])][1]();
      await object.advance(random.pick([0, 0, 0, 5, 1_000, 9_000, 15_000, 120_000]));
      if (this.chance(0.01)) await this.destroy();
    }

    this.trace('nobody calls any more');
    this.isCalm = true;
    await object.advance(3 * HOUR_MS);
    assert.deepEqual(this.owed, []);
    const { alarmRuns } = object;
    await object.advance(100 * HOUR_MS);
    assert.ok(object.alarmRuns <= alarmRuns + 20, `${object.alarmRuns - alarmRuns} alarms without work`);
    assert.deepEqual([object.disk.alarm, object.instance], [undefined, undefined]);

    for (const [id, handled] of this.handled.entries()) {
      const item = await object.request((host) => this.get(host, id));
      await object.advance(0);
      assert.equal(
        item?.version,
        Number.isInteger(handled.at(-1)) ? handled.at(-1) : undefined,
        'the stream and the table differ',
      );
      assert.equal(item?.ttl, undefined);
    }
    const { Table } = await object.request(({ instance }) => instance.db.describeTable({ TableName: TABLES[1] }));
    assert.deepEqual(
      (Table.GlobalSecondaryIndexes ?? []).map(({ IndexStatus }) => IndexStatus),
      Array(this.indexes).fill('ACTIVE'),
    );
    await this.destroy();
  }
}

const trace = SEED === undefined ? () => {} : console.log;

for (const seed of SEED === undefined ? Array.from({ length: Number(SEEDS) }, (_, n) => n + 1) : [Number(SEED)]) {
  test(`SEED=${seed}: no write or change is lost, and an alarm is stored whenever work remains`, async (t) => {
    t.mock.method(console, 'error', (...parts) => trace(parts.join(' ')));
    while (registry.evict());
    // Sweeps are aligned with the clock.
    time.now = Math.ceil(time.now / HOUR_MS) * HOUR_MS;
    await new Model(seed, trace).run();
  });
}
