// What a simulated object does without a request while its stored version differs from `version`.

import assert from 'node:assert/strict';
import { beforeEach, test } from 'node:test';
import { load } from '../support/compiled.mjs';
import { SimulatedBucket } from './archive-support.mjs';
import { never } from './simulated-instance.mjs';
import { sleep, time } from './simulated-object.mjs';
import { INDEXED, itemOf, PLAIN, range, Shop, SPLIT_BYTES, TableName } from './spread-support.mjs';

const { registry } = await load('hosts/durable-object/registry.js');

const HOUR_MS = 3_600_000;
const DAY_MS = 24 * HOUR_MS;
const IDS = range(0, 4);
const WITHOUT_TTL = { ...PLAIN, TimeToLiveSpecification: undefined };

let warnings;
beforeEach((t) => {
  warnings = [];
  t.mock.method(console, 'error', () => {});
  t.mock.method(console, 'warn', (message) => warnings.push(message));
});

const inDays = (days) => Math.floor((time.now + days * DAY_MS) / 1000);
const fail = () => Promise.reject(new Error('a defect'));
const disable = (db) => db.updateTimeToLive({ TableName, TimeToLiveSpecification: { Enabled: false, AttributeName: 'ttl' } });
/** Exempts the first item from TTL, if it is still there. */
async function exempt(db) {
  const doc = db.documentClient();
  if ((await doc.get({ TableName, Key: { id: 0 } })).Item) await doc.put({ TableName, Item: itemOf(0, { at: Date.now() }) });
}

/** A tenant of version 1, whose items expire in five days. */
class Tenant extends Shop {
  attempts = 0;

  static async create({ atomicUpgrade = true, ...members } = {}) {
    const tenant = new Tenant({ splitBytes: undefined, options: { version: 1 }, ...members });
    tenant.atomicUpgrade = atomicUpgrade;
    await tenant.put(IDS, { ttl: inDays(5) });
    await tenant.root.advance(2 * DAY_MS);
    return tenant;
  }

  release(version, upgrade, template = this.members.template) {
    const counted = upgrade && ((db) => ++this.attempts && upgrade(db));
    return this.deploy({ template, options: { version, upgrade: counted, atomicUpgrade: this.atomicUpgrade } });
  }

  async ids() {
    return (await this.items()).map(({ id }) => id);
  }

  async ttl() {
    return (await this.wait(this.db.describeTimeToLive({ TableName }))).TimeToLiveDescription.AttributeName;
  }

  /** The alarms and the attempts of the next day. */
  async day() {
    const [alarms, attempts] = [this.root.alarmRuns, this.attempts];
    await this.root.advance(DAY_MS);
    return { alarms: this.root.alarmRuns - alarms, attempts: this.attempts - attempts };
  }
}

for (const [kind, upgrade, expired, atomicUpgrade] of [
  ['its upgrade', exempt, [1, 2, 3]],
  ['a slow upgrade', (db) => sleep(200_000).then(() => exempt(db)), [1, 2, 3]],
  [
    'a slow upgrade that loses its engine',
    (db) =>
      sleep(200_000).then(() =>
        exempt(
          db,
          registry.revokeIdle(() => true),
        ),
      ),
    [1, 2, 3],
    false,
  ],
  ['a version without an upgrade', undefined, IDS],
]) {
  test(`the items of an idle tenant expire after ${kind}, and then its alarms end`, async () => {
    const removed = [];
    const onStream = ({ Records }) => void removed.push(...Records.filter(({ eventName }) => eventName === 'REMOVE'));
    const tenant = await Tenant.create({ onStream, atomicUpgrade });
    await tenant.release(2, upgrade);
    await tenant.wait(tenant.db.status());
    assert.equal((await tenant.day()).attempts, 0);
    await tenant.root.advance(2 * DAY_MS + HOUR_MS);
    assert.deepEqual(removed.map(({ dynamodb }) => Number(dynamodb.Keys.id.N)).sort(), expired);
    await tenant.root.advance(40 * DAY_MS);
    assert.deepEqual([tenant.root.disk.alarm, tenant.attempts], [undefined, upgrade ? 1 : 0]);
  });
}

test('the alarm of an expiry that was postponed starts no upgrade', async () => {
  const tenant = await Tenant.create();
  await tenant.inside(tenant.root, ({ instance }) => instance.db.compact());
  await tenant.put(IDS, { ttl: inDays(100) });
  await tenant.release(2, exempt);
  await tenant.root.advance(50 * DAY_MS);
  assert.equal(tenant.attempts, 0);
});

test('a new TTL follows the upgrade, and the first request sees no expired item', async () => {
  const tenant = await Tenant.create({ template: WITHOUT_TTL });
  await tenant.root.advance(10 * DAY_MS);
  await tenant.release(2, fail, PLAIN);
  await assert.rejects(tenant.ids(), /a defect/);
  await tenant.release(1, undefined, WITHOUT_TTL);
  assert.deepEqual([await tenant.ids(), await tenant.ttl()], [IDS, undefined]);
  await tenant.release(3, exempt, PLAIN);
  await tenant.wait(tenant.db.status());
  await tenant.untilAsleep();
  assert.deepEqual([await tenant.ids(), warnings], [[0], []]);
});

for (const isComplete of [true, false]) {
  test(`a rollback brings back no TTL, index or table (the upgrade is complete: ${isComplete})`, async () => {
    const template = [INDEXED, { ...PLAIN, TableName: 'Removed' }];
    const tenant = await Tenant.create({ template, atomicUpgrade: isComplete });
    const upgrade = async (db) => {
      await disable(db);
      await db.updateTable({ TableName, GlobalSecondaryIndexUpdates: [{ Delete: { IndexName: 'ByGroup' } }] });
      await db.deleteTable({ TableName: 'Removed' });
      if (!isComplete) await fail();
    };
    await tenant.release(2, upgrade, WITHOUT_TTL);
    await (isComplete ? tenant.ids() : assert.rejects(tenant.ids(), /a defect/));
    await tenant.root.advance(10 * DAY_MS);
    await tenant.release(1, undefined, template);
    await assert.rejects(tenant.ids(), /has version 2/);
    await tenant.release(2, () => {}, WITHOUT_TTL);
    const [{ Table }, { TableNames }] = await tenant.wait(
      Promise.all([tenant.db.describeTable({ TableName }), tenant.db.listTables()]),
    );
    assert.deepEqual(
      [await tenant.ids(), await tenant.ttl(), Table.GlobalSecondaryIndexes, TableNames],
      [IDS, undefined, undefined, [TableName]],
    );
  });
}

const writeAndFail = (db) => exempt(db).then(fail);

for (const [state, attempts, begin] of [
  ['a failing upgrade', 24, (tenant) => tenant.release(3, writeAndFail)],
  ['an upgrade that resets the object', 24, (tenant) => tenant.release(3, () => never(tenant.root.reset()))],
  ['a lower version', 0, (tenant) => tenant.release(1)],
  ['a full object', 0, (tenant) => tenant.release(3, exempt).then(() => (tenant.limits.storageBytes = 1))],
]) {
  test(`with ${state}, a due expiry is retried hourly until a release repairs it`, async () => {
    const tenant = await Tenant.create({ options: { version: 2 } });
    const { storageBytes } = tenant.limits;
    await begin(tenant);
    await tenant.root.advance(4 * DAY_MS);
    const day = await tenant.day();
    assert.ok(day.alarms >= 23 && day.alarms <= 50 && Math.abs(day.attempts - attempts) <= 1, JSON.stringify(day));
    tenant.limits.storageBytes = storageBytes;
    let found;
    await tenant.release(4, async (db) => (found = (await db.scan({ TableName })).Count));
    await tenant.root.advance(HOUR_MS + 60_000);
    assert.equal(found, IDS.length);
  });
}

test("a failing upgrade's own stream records repeat it hourly, and a request after five minutes", async () => {
  const tenant = await Tenant.create({ atomicUpgrade: false, template: WITHOUT_TTL, onStream() {} });
  await tenant.release(2, writeAndFail);
  await assert.rejects(tenant.ids(), /a defect/);
  await tenant.day();
  const { alarms, attempts } = await tenant.day();
  assert.ok(alarms <= 30 && attempts >= 23 && attempts <= 24, `${alarms} alarms, ${attempts} attempts`);
  await tenant.release(2, exempt);
  await tenant.root.advance(5 * 60_000);
  assert.deepEqual(await tenant.ids(), IDS);
});

test('while the storage rejects writes, a due expiry is retried every five minutes', async () => {
  const tenant = await Tenant.create();
  await tenant.release(2, exempt);
  const before = tenant.root.alarmRuns;
  tenant.root.fault = (call) => (call === 'put' ? 'error' : undefined);
  await tenant.root.advance(3 * DAY_MS + 12 * 60_000);
  assert.equal(tenant.root.alarmRuns - before, 3);
  tenant.root.fault = () => undefined;
  await tenant.root.advance(5 * 60_000);
  assert.equal(tenant.attempts, 1);
});

test('a table that the upgrade has deleted stays so through evictions of the engine', async () => {
  const tenant = await Tenant.create({ atomicUpgrade: false });
  await tenant.release(2, async (db) => {
    await db.deleteTable({ TableName });
    for (const _ of range(0, 2)) {
      await sleep(10_000);
      registry.revokeIdle(() => true);
      assert.deepEqual((await db.listTables()).TableNames, []);
    }
  });
  assert.deepEqual([await tenant.ttl(), tenant.attempts], ['ttl', 1]);
});

test('a new table gets its TTL, although a restored one had its name', async () => {
  const archive = { storage: new SimulatedBucket() };
  const tenant = await Tenant.create({ options: { version: 1, archive } });
  await tenant.inside(tenant.root, (host) => host.destroy());
  await tenant.wait(tenant.db.restore());
  await tenant.root.advance(5_000);
  assert.equal(await tenant.ttl(), undefined);
  await tenant.wait(tenant.db.deleteTable({ TableName }));
  await tenant.deploy({ options: { version: 2, upgrade() {}, archive } });
  assert.equal(await tenant.ttl(), 'ttl');
});

test('a restored tenant reports its TTL until that is enabled, and a later template then changes it', async () => {
  const archive = { storage: new SimulatedBucket() };
  const tenant = await Tenant.create({ options: { version: 1, archive } });
  const codes = async () => (await tenant.wait(tenant.db.status())).problems.map(({ code }) => code);
  await tenant.put(IDS, { until: inDays(5) });
  await tenant.inside(tenant.root, (host) => host.destroy());
  await tenant.wait(tenant.db.restore());
  await tenant.root.advance(5_000);
  assert.deepEqual(await codes(), []);
  await tenant.root.advance(2 * DAY_MS);
  assert.deepEqual([await codes(), await tenant.ttl()], [['ttlOff'], undefined]);
  await tenant.wait(tenant.db.updateTimeToLive(PLAIN));
  await tenant.root.advance(60 * DAY_MS);
  const template = { ...PLAIN, TimeToLiveSpecification: { Enabled: true, AttributeName: 'until' } };
  await tenant.deploy({ template, options: { version: 2, upgrade: disable, archive } });
  assert.deepEqual([await tenant.ids(), await codes()], [IDS, []]);
  await tenant.root.advance(HOUR_MS);
  assert.equal(await tenant.ttl(), 'until');
  await tenant.root.advance(60_000);
  assert.deepEqual(await tenant.ids(), []);
});

test('without a version, a partly upgraded tenant keeps its expired items, and does not wake for them', async () => {
  const tenant = await Tenant.create({ atomicUpgrade: false });
  await tenant.release(2, writeAndFail);
  await assert.rejects(tenant.ids(), /a defect/);
  await tenant.release(undefined);
  await tenant.root.advance(100 * DAY_MS);
  assert.equal(tenant.root.disk.alarm, undefined);
  assert.deepEqual(await tenant.ids(), IDS);
  await tenant.release(2, exempt);
  assert.deepEqual(await tenant.ids(), [0]);
});

test('without a version, the status of a partly upgraded tenant reports its expired items', async () => {
  const tenant = await Tenant.create({ atomicUpgrade: false });
  const problems = async () => (await tenant.wait(tenant.db.status())).problems;
  await tenant.release(2, writeAndFail);
  await assert.rejects(tenant.ids(), /a defect/);
  await tenant.release(undefined);
  assert.deepEqual(await problems(), []);
  await tenant.root.advance(100 * DAY_MS);
  const [{ code, severity, message }, ...others] = await problems();
  assert.deepEqual([code, severity, others], ['ttlOff', 'warning', []]);
  assert.match(message, /has version 2, and is open without it/);
  await tenant.release(2, exempt);
  assert.deepEqual([await tenant.ids(), await problems()], [[0], []]);
});

test('a spread database sweeps despite the incomplete upgrade of its past', async () => {
  const tenant = await Tenant.create({ atomicUpgrade: false });
  await tenant.release(2, writeAndFail);
  await assert.rejects(tenant.ids(), /a defect/);
  await tenant.deploy({ splitBytes: SPLIT_BYTES, options: {} });
  await tenant.root.advance(4 * DAY_MS);
  assert.deepEqual([await tenant.ids(), warnings], [[0], []]);
});

test('onGap waits for a failing upgrade, as a delivery does', async () => {
  let gaps = 0;
  const onGap = () => void ++gaps;
  const tenant = await Tenant.create({ atomicUpgrade: false, template: WITHOUT_TTL, onStream() {}, stream: { onGap } });
  await tenant.put(IDS);
  await tenant.untilAsleep();
  await tenant.release(2, writeAndFail);
  await assert.rejects(tenant.ids(), /a defect/);
  await tenant.root.advance(DAY_MS + 2 * HOUR_MS);
  assert.equal(gaps, 0);
  await tenant.release(3, exempt);
  await tenant.root.advance(HOUR_MS + 60_000);
  assert.equal(gaps, 1);
});

test('a later wake enables a TTL whose attribute the upgrade has changed', async () => {
  const tenant = await Tenant.create();
  await tenant.release(2, disable, { ...PLAIN, TimeToLiveSpecification: { Enabled: true, AttributeName: 'until' } });
  assert.equal(await tenant.ttl(), undefined);
  const [, from] = /TTL is off.* after (\S+) will enable it/.exec(warnings.pop());
  await tenant.root.advance(Date.parse(from) - time.now);
  assert.equal(await tenant.ttl(), 'until');
});

test('a TTL that has left the template gives one warning, after the upgrade', async () => {
  const tenant = await Tenant.create();
  await tenant.release(2, () => assert.deepEqual(warnings, []), WITHOUT_TTL);
  assert.deepEqual([await tenant.ttl(), warnings.length], ['ttl', 1]);
  assert.match(warnings[0], /That TTL is paused/);
});

test('a tenant whose class gains spread keeps its upgrades, and stays in one object', async () => {
  const tenant = await Tenant.create();
  await tenant.release(2, exempt);
  await tenant.deploy({ splitBytes: SPLIT_BYTES });
  await tenant.put(range(0, 60));
  await tenant.untilAsleep();
  assert.deepEqual([tenant.attempts, tenant.stored.length], [1, 1]);
  assert.match(warnings[0], /stays in one object, because static spread does not support version/);
});
