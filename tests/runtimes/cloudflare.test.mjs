// `SnowglobeObject` through an object's life cycle, in workerd: templates, the alarm, `onStream`, `destroy()` and `options()`. Most tests
// wait for the host's evictions and alarms, so they run concurrently. tests/js/cloudflare has the same rules under injected faults.

import assert from 'node:assert/strict';
import { cp, mkdtemp } from 'node:fs/promises';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { ALL, attribute, KEYS_ONLY, key } from '../support/definitions.mjs';
import { incompressibleString } from '../support/incompressible.mjs';
import { packedProject } from '../support/packed.mjs';
import { scaled } from '../support/scale.mjs';
import { bundleWorker } from '../support/workerd.mjs';
import { startWorkerd } from './connect/workers.mjs';

const MB = 2 ** 20;
const DAY_MS = 86_400_000;
/** The host evicts an object after ten seconds without events. */
const IDLE_MS = 11_000;
const PATIENCE_MS = 150_000;
const CONCURRENT = { concurrency: true };
/** A backfill copies about 2,000 items in each step. */
const ITEMS = scaled(2_500, 5_000);

const TableName = 'Orders';
const STREAM = { StreamSpecification: { StreamEnabled: true, StreamViewType: 'NEW_IMAGE' } };
const TTL = { TimeToLiveSpecification: { Enabled: true, AttributeName: 'ttl' } };
const table = (more) => ({
  TableName,
  BillingMode: 'PAY_PER_REQUEST',
  AttributeDefinitions: [attribute('id', 'N')],
  KeySchema: [key('id')],
  ...more,
});
const index = (name, Projection = KEYS_ONLY) => ({ IndexName: name, KeySchema: [key('group')], Projection });
const indexes = (...GlobalSecondaryIndexes) => ({
  AttributeDefinitions: [attribute('id', 'N'), attribute('group', 'N')],
  GlobalSecondaryIndexes,
});
const PLAIN = { template: table() };
const STREAMING = { template: table({ ...STREAM, ...TTL }), hasHandler: true };

const inSeconds = (seconds) => Math.floor(Date.now() / 1000) + seconds;
const range = (length) => Array.from({ length }, (_, n) => n);

/**
 * Returns a function that runs its arguments one at a time. workerd closes a connection whose request is not read within seconds, which
 * happens on a loaded machine if all isolates start at once, or if dozens of connections wait for one.
 */
function queue() {
  let last = Promise.resolve();
  return (work) => {
    const result = last.then(work);
    last = result.catch(() => {});
    return result;
  };
}

const startInTurn = queue();
const start = (options) => startInTurn(() => startNow(options));

let packed;
let modules;
let shared;
before(async () => {
  packed = await packedProject();
  for (const path of ['workerd/tenant.mjs', 'workerd/host-alarm.mjs', '../support/incompressible.mjs']) {
    await cp(new URL(path, import.meta.url), join(packed.project, 'runtimes', path));
  }
  modules = await bundleWorker(join(packed.project, 'runtimes', 'workerd', 'tenant.mjs'), packed.project);
  shared = await start();
});
after(async () => {
  await shared.stop();
  await packed.remove();
});

/** Starts an isolate. `config` is that of all its objects. With the `folder` of an earlier one, it is a new deployment. */
async function startNow({
  folder,
  config = {},
  className = 'Tenant',
  useSQLite = true,
  compatibilityDate = '2026-12-08',
} = {}) {
  folder ??= await mkdtemp(join(packed.project, 'objects-'));
  const miniflare = startWorkerd({
    modules,
    compatibilityDate,
    bindings: { CONFIG: config, KEY: range(32), OTHER_KEY: range(32).reverse() },
    durableObjects: { TENANT: { className, useSQLite, unsafeUniqueKey: 'tenants' } },
    resourcePersistencePath: folder,
  });
  await miniflare.ready;
  const inTurn = queue();
  const send = async (body) => (await miniflare.dispatchFetch('http://worker/', { method: 'POST', body })).json();
  const methods = (name, target, own = {}) =>
    new Proxy(own, {
      get(_, method) {
        if (method in own || method === 'then') return own[method];
        return async (...args) => {
          const body = JSON.stringify({ name, target, method, args });
          const { result, error } = await inTurn(() => send(body));
          if (error !== undefined) throw Object.assign(new Error(), error);
          return result;
        };
      },
    });
  let stopping;
  return {
    folder,
    stop: () => (stopping ??= miniflare.dispose()),
    /** The methods of `Tenant`, and in `db` and `doc` those of `connect()`. */
    object: (name = 'shop') => methods(name, 'object', { db: methods(name, 'db'), doc: methods(name, 'doc') }),
  };
}

async function ownIsolate(t, options) {
  const isolate = await start(options);
  t.after(isolate.stop);
  return isolate;
}

/** A new object for a test. */
async function tenant(t, config, isolate = shared) {
  const object = isolate.object(t.name);
  await object.configure(config);
  return object;
}

/** The same in an isolate of its own, so that its thousands of items do not block other tests. */
const largeTenant = async (t, config) => tenant(t, config, await ownIsolate(t));

async function until(what, look) {
  for (const deadline = Date.now() + PATIENCE_MS; Date.now() < deadline; await sleep(400)) {
    const found = await look();
    if (found) return found;
  }
  assert.fail(`timed out: ${what}`);
}

// None of these wakes the object.
const events = async (object, name) => (await object.log()).filter(({ event }) => event === name);
const changes = async (object, name = 'handled') => (await events(object, name)).flatMap(({ changes }) => changes);
const ids = async (object, name) => (await changes(object, name)).map(({ id }) => id);
const untilEvents = (object, name, count = 1) =>
  until(`${count} times ${name}`, () => events(object, name).then((found) => found.length >= count && found));
const untilHandled = (object, count) => until(`${count} changes`, async () => (await changes(object)).length >= count);
const untilLogged = (object, pattern) =>
  until(pattern, async () => (await object.messages()).some((text) => pattern.test(text)));
/** Waits until an alarm has ended without setting another, except the one that erases obsolete data. */
async function untilLastAlarm(object) {
  const isLast = (next) => next === null || next > Date.now() + DAY_MS / 2;
  const isOver = async () => isLast((await object.log()).findLast(({ event }) => event !== 'constructor')?.next);
  await until('the last alarm', isOver).catch(async (error) => {
    assert.fail(`${error.message}: ${JSON.stringify((await object.log()).slice(-20))}`);
  });
}

const deploy = (object, config) => assert.rejects(object.abort(config), /reset by the test/);
const reset = (object) => deploy(object, {});
const put = (object, id, more) => object.doc.put({ Item: { id, ...more } });
const described = async (object) => (await object.db.describeTable({ TableName })).Table;

/** Leaves the object alone until the host has evicted it, which a pending timer would prevent. Then wakes it. */
async function evict(object) {
  const { length } = await events(object, 'constructor');
  await until('an eviction', async () => {
    await sleep(IDLE_MS);
    await object.getAlarm();
    return (await events(object, 'constructor')).length > length;
  });
}

async function assertNoAlarm(object) {
  assert.equal((await object.stored()).alarm, null);
}

const NOTHING = { alarm: null, sizes: {} };

describe('SnowglobeObject', CONCURRENT, () => {
  describe('static template', CONCURRENT, () => {
    const vectors = {
      VectorIndexes: [
        {
          IndexName: 'near',
          VectorAttribute: { AttributeName: 'v' },
          Projection: ALL,
          Dimensions: 2,
          DistanceFunction: 'COSINE',
        },
      ],
    };
    const PITR = { PointInTimeRecoverySpecification: { PointInTimeRecoveryEnabled: true } };
    const upgraded = [
      table({ ...indexes(index('one'), index('two', ALL)), ...vectors, ...STREAM, ...TTL, ...PITR }),
      table({ TableName: 'More' }),
    ];

    async function assertUpgraded(shop, items) {
      const { GlobalSecondaryIndexes, VectorIndexes, StreamSpecification } = await described(shop);
      assert.deepEqual(
        [...GlobalSecondaryIndexes, ...VectorIndexes].map(({ IndexName, IndexStatus }) => `${IndexName} ${IndexStatus}`),
        ['one ACTIVE', 'two ACTIVE', 'near ACTIVE'],
      );
      assert.deepEqual([await shop.count({ IndexName: 'one' }), await shop.count({ IndexName: 'two' })], [items, items]);
      assert.deepEqual({ StreamSpecification }, STREAM);
      assert.equal((await shop.db.describeTimeToLive({ TableName })).TimeToLiveDescription.AttributeName, 'ttl');
      const { ContinuousBackupsDescription: backups } = await shop.db.describeContinuousBackups({ TableName });
      assert.equal(backups.PointInTimeRecoveryDescription.PointInTimeRecoveryStatus, 'ENABLED');
      assert.deepEqual((await shop.db.listTables()).TableNames, ['More', TableName]);
    }

    test('a deployment adds what is new before the first request, and a rollback removes nothing', async (t) => {
      let isolate = await ownIsolate(t, { config: PLAIN });
      await isolate.object().fill(0, ITEMS);
      for (const template of [upgraded, table()]) {
        await isolate.stop();
        isolate = await ownIsolate(t, { folder: isolate.folder, config: { template } });
        await assertUpgraded(isolate.object(), ITEMS);
        const messages = await isolate.object().messages();
        assert.equal(messages.length, template === upgraded ? 0 : 1);
        for (const message of messages) assert.match(message, /Orders, time to live: ttl; .* That TTL is paused/);
      }
    });

    test('a wake with an unchanged template writes nothing', async (t) => {
      const shop = await largeTenant(t, { template: upgraded, hasHandler: true });
      await shop.fill(0, ITEMS, { ttl: inSeconds(86_400) });
      await untilHandled(shop, ITEMS);
      await until('the alarm of the expiry', async () => (await shop.log()).at(-1).next > Date.now() + DAY_MS / 2);
      const stored = await shop.stored();
      await reset(shop);
      await assertUpgraded(shop, ITEMS);
      assert.deepEqual(await shop.stored(), stored);
      assert.equal(await shop.rowsWritten(), 0);
    });

    test('an upgrade completes a backfill that a reset has interrupted', async (t) => {
      const shop = await largeTenant(t, PLAIN);
      await shop.fill(0, 6_000);
      const update = {
        AttributeDefinitions: [attribute('group', 'N')],
        GlobalSecondaryIndexUpdates: [{ Create: index('one') }],
      };
      await assert.rejects(shop.requestAndAbort('db', 'updateTable', update, { template: upgraded }), /reset by the test/);
      await assertUpgraded(shop, 6_000);
    });

    test('CloudFormation works as an object and as YAML', async (t) => {
      const Properties = table(TTL);
      const shop = await tenant(t, { template: { Resources: { Orders: { Type: 'AWS::DynamoDB::Table', Properties } } } });
      await put(shop, 1);
      const template = `
Resources:
  Notes:
    Type: AWS::DynamoDB::Table
    Properties:
      BillingMode: PAY_PER_REQUEST
      AttributeDefinitions: [{ AttributeName: id, AttributeType: S }]
      KeySchema: [{ AttributeName: id, KeyType: HASH }]`;
      await deploy(shop, { template });
      assert.deepEqual((await shop.db.listTables()).TableNames, ['Notes', TableName]);
    });

    test('an invalid template fails requests with its cause, and loses nothing', async (t) => {
      const shop = await tenant(t, PLAIN);
      await put(shop, 1);
      const invalid = [
        [{ Tabels: [] }, /A template must have Resources.*this has Tabels/],
        [table({ TableName: 'More', AttributeDefinitions: [] }), /The table More cannot be created: /],
        [5, /A template must be an object/],
        ['template.yaml', /static template must be the template itself, not a path/],
      ];
      for (const [template, message] of invalid) {
        await deploy(shop, { template });
        await assert.rejects(put(shop, 2), { name: 'InternalServerError', message });
      }
      await deploy(shop, PLAIN);
      assert.equal(await shop.count(), 1);
    });

    test('a misspelt field fails the load', async (t) => {
      const shop = await tenant(t, { template: table({ TimeToLiveSpecifcation: { AttributeName: 'ttl' } }) });
      await assert.rejects(put(shop, 1), /Orders of the template has the unknown or malformed field TimeToLiveSpecifcation/);
    });

    test('a conflict is logged, and the table stays usable', async (t) => {
      const shop = await tenant(t, { template: table(indexes(index('conflicting'))) });
      await put(shop, 1, { group: 1 });
      await deploy(shop, { template: table(indexes(index('conflicting', ALL), index('x'), index('added'))) });
      assert.equal(await shop.count({ IndexName: 'added' }), 1);
      await untilLogged(shop, /differs from the template: Orders, index conflicting: .*KEYS_ONLY; in the template: .*ALL/);
      await untilLogged(shop, /not fully applied: UpdateTable on Orders failed: .*indexName/);
    });

    test('it is applied again after deleteAll(), and onStream continues', async (t) => {
      const shop = await tenant(t, STREAMING);
      await shop.fill(0, 3);
      await untilHandled(shop, 3);
      await shop.deleteAll();
      assert.equal(await shop.count(), 0);
      await put(shop, 3);
      await untilHandled(shop, 4);
      await reset(shop);
      assert.equal(await shop.count(), 1);
    });

    test('it is applied again after the application has deleted each key', async (t) => {
      const shop = await tenant(t, PLAIN);
      for (const isSynchronous of [false, true]) {
        await shop.fill(0, 3);
        await shop.deleteEach(isSynchronous);
        await put(shop, 3);
        await reset(shop);
        assert.equal(await shop.count(), 1);
      }
    });

    test('it is applied again after a rollback', async (t) => {
      const shop = await tenant(t, PLAIN);
      await shop.deleteAll();
      await shop.rollBack('fill', 0, 3);
      await put(shop, 3);
      await reset(shop);
      assert.equal(await shop.count(), 1);
    });
  });

  describe('background work', CONCURRENT, () => {
    test('auto scaling does not keep setting the alarm', async (t) => {
      const ProvisionedThroughput = { ReadCapacityUnits: 1, WriteCapacityUnits: 5 };
      const shop = await tenant(t, { template: table({ BillingMode: 'PROVISIONED', ProvisionedThroughput }) });
      await shop.autoscale();
      await shop.setAlarm(Date.now());
      await untilLastAlarm(shop);
    });

    test('an idle object has no alarm, and is evicted', async (t) => {
      const shop = await tenant(t, { template: table({ ...STREAM, ...TTL }) });
      await shop.doc.transactWrite({ TransactItems: [{ Put: { TableName, Item: { id: 1 } } }] });
      await evict(shop);
      await assertNoAlarm(shop);
      assert.deepEqual(await events(shop, 'alarm'), []);
    });

    test('an item that expires tomorrow sets the alarm, and lets the object sleep', async (t) => {
      const shop = await tenant(t, { template: table(TTL) });
      const ttl = inSeconds(86_400);
      await shop.fill(0, 1, { ttl });
      await evict(shop);
      const { alarm } = await shop.stored();
      assert.ok(alarm > ttl * 1000 && alarm < ttl * 1000 + 60_000, `${alarm}`);
    });

    test('a TTL in milliseconds sets an alarm that the host accepts', async (t) => {
      const shop = await tenant(t, { template: table(TTL) });
      await put(shop, 1, { ttl: Date.now() });
      await reset(shop);
      assert.equal(await shop.count(), 1);
      const { alarm } = await shop.stored();
      assert.ok(alarm === null || alarm > Date.now() + 300 * DAY_MS, `${alarm}`);
    });

    test('an object with a failing storage is evicted', async (t) => {
      const shop = await tenant(t, PLAIN);
      await put(shop, 1);
      await assert.rejects(shop.fillWithBrokenStorage(2, 3), /disk is full/);
      await evict(shop);
      await put(shop, 3);
      assert.equal(await shop.count(), 2);
    });

    test('items expire in an object that was reset right after the write, and the alarms end', async (t) => {
      const shop = await tenant(t, STREAMING);
      await assert.rejects(shop.requestAndAbort('doc', 'put', { Item: { id: 1, ttl: inSeconds(2) } }), /reset by the test/);
      await until('REMOVE', async () => (await changes(shop)).some(({ eventName }) => eventName === 'REMOVE'));
      await untilLastAlarm(shop);
      assert.equal(await shop.count(), 0);
    });

    test('items expire in an evicted object', async (t) => {
      const shop = await tenant(t, STREAMING);
      await shop.count();
      const ttl = inSeconds(35);
      await shop.fill(0, 3, { ttl });
      await untilHandled(shop, 6);
      assert.deepEqual((await changes(shop)).map(({ eventName }) => eventName).slice(3), ['REMOVE', 'REMOVE', 'REMOVE']);
      assert.ok((await events(shop, 'handled')).at(-1).at >= ttl * 1000);
      await untilLastAlarm(shop);
    });

    test('expiry alarms are 30 seconds apart', async (t) => {
      const shop = await tenant(t, { template: table(TTL) });
      await shop.count();
      const first = inSeconds(1);
      const requests = range(25).map((id) => ({ PutRequest: { Item: { id, ttl: first + 5 * id } } }));
      await shop.doc.batchWrite({ RequestItems: { [TableName]: requests } });
      const [{ next }] = await untilEvents(shop, 'alarm ended');
      // If the first alarm has woken the object, that constructor has deleted the items. A later one belongs to the second alarm.
      const log = await shop.log();
      const alarm = log.findIndex(({ event }) => event === 'alarm');
      const { at } = log[alarm > 1 ? alarm - 1 : alarm];
      assert.ok(next - at >= 30_000, `${next - at}`);
    });

    for (const count of scaled([25_000], [5_000, 25_000])) {
      test(`${count} expired items go without a request`, async (t) => {
        const shop = await largeTenant(t, { template: table(TTL) });
        await shop.fill(0, count, { ttl: inSeconds(0) });
        await untilLastAlarm(shop);
        assert.equal(await shop.count(), 0);
      });
    }

    test('the first Scan after a wake returns no expired item', async (t) => {
      // On the virtual clock, nothing expires.
      const shop = await largeTenant(t, { template: table(TTL), options: { clock: { virtual: Date.now() - DAY_MS } } });
      // More than the 10,000 that an alarm deletes in a partition.
      const count = scaled(12_000, 25_000);
      await shop.fill(0, count, { ttl: inSeconds(-3_600) });
      assert.equal(await shop.count(), count);
      await deploy(shop, { options: {} });
      assert.equal(await shop.count(), 0);
    });

    test('a backfill finishes on the alarm', async (t) => {
      const shop = await largeTenant(t, PLAIN);
      await shop.fill(0, 10_000);
      const update = {
        AttributeDefinitions: [attribute('group', 'N')],
        GlobalSecondaryIndexUpdates: [{ Create: index('late') }],
      };
      const { TableDescription } = await shop.db.updateTable({ TableName, ...update });
      assert.equal(TableDescription.GlobalSecondaryIndexes[0].IndexStatus, 'CREATING');
      await untilLastAlarm(shop);
      assert.equal((await described(shop)).GlobalSecondaryIndexes[0].IndexStatus, 'ACTIVE');
      assert.equal(await shop.count({ IndexName: 'late' }), 10_000);
    });
  });

  describe('setAlarm()', CONCURRENT, () => {
    test("the host's alarm is the earlier of the application's and the database's", async (t) => {
      const shop = await tenant(t, { template: table(TTL) });
      await put(shop, 1, { ttl: inSeconds(86_400) });
      const { alarm: expiry } = await shop.stored();
      for (const time of [expiry - 3_600_000, expiry + 3_600_000, expiry - 1_000_000, null]) {
        await shop.setAlarm(time);
        await reset(shop);
        assert.equal(await shop.getAlarm(), time);
        const { alarm } = await shop.stored();
        assert.ok(Math.abs(alarm - Math.min(time ?? expiry, expiry)) < 60_000, `${alarm} for ${time}`);
      }
      await assert.rejects(shop.setAlarm('soon'), /expects a Date, epoch milliseconds or null/);
    });

    test('null leaves no alarm', async (t) => {
      const shop = await tenant(t, PLAIN);
      await shop.setAlarm(Date.now() + DAY_MS);
      await shop.setAlarm(null);
      await assertNoAlarm(shop);
    });

    test("onAlarm() is called once and not early, across the database's alarms and an eviction", async (t) => {
      const shop = await tenant(t, STREAMING);
      await put(shop, 1);
      const time = Date.now() + 30_000;
      await shop.setAlarm(time);
      await untilEvents(shop, 'onAlarm');
      await untilLastAlarm(shop);
      const calls = await events(shop, 'onAlarm');
      assert.deepEqual(
        calls.map(({ at, pending }) => [at >= time, pending]),
        [[true, null]],
      );
      assert.equal(await shop.getAlarm(), null);
    });

    test('onAlarm() is retried if it throws, and can set the next alarm', async (t) => {
      const shop = await tenant(t, { ...PLAIN, alarmFailures: 2, alarmRepeats: 2 });
      await shop.setAlarm(0);
      await untilLastAlarm(shop);
      const times = (await events(shop, 'onAlarm')).map(({ at }) => at);
      assert.equal(times.length, 5);
      assert.ok(times[1] - times[0] >= 2_000 && times[2] - times[1] >= 4_000, `${times}`);
    });

    test('an alarm that was rolled back does not hide a later one', async (t) => {
      const shop = await tenant(t, { template: table(TTL) });
      await shop.rollBack('setAlarm', Date.now() + DAY_MS / 2);
      await put(shop, 1, { ttl: inSeconds(86_400) });
      assert.equal(await shop.getAlarm(), null);
      assert.notEqual((await shop.stored()).alarm, null);
    });

    test("it keeps the database's alarm while the database cannot be loaded", async (t) => {
      const shop = await tenant(t, { template: table(TTL), keyBinding: 'KEY' });
      await put(shop, 1, { ttl: inSeconds(86_400) });
      const { alarm } = await shop.stored();
      await deploy(shop, { keyBinding: 'OTHER_KEY' });
      await shop.setAlarm(null);
      assert.equal((await shop.stored()).alarm, alarm);
    });
  });

  describe('onStream()', CONCURRENT, () => {
    test('it does not hold the response, and nothing is repeated after an eviction', async (t) => {
      const shop = await tenant(t, { ...STREAMING, isHeld: true });
      for (const version of range(5)) await put(shop, 1, { version });
      assert.deepEqual(await changes(shop), []);
      await shop.configure({ isHeld: false });
      await untilLastAlarm(shop);
      await evict(shop);
      await put(shop, 1, { version: 5 });
      await untilHandled(shop, 6);
      assert.deepEqual(
        (await changes(shop, 'onStream')).map(({ version }) => version),
        range(6),
      );
    });

    test('changes arrive in order when the handler resets the object and nobody calls it', async (t) => {
      const shop = await tenant(t, { ...STREAMING, stream: { batchSize: 2 }, isHeld: true });
      for (const version of range(6)) await put(shop, 1, { version });
      await shop.configure({ isHeld: false, resets: 2 });
      await untilHandled(shop, 6);
      assert.deepEqual(
        (await changes(shop)).map(({ version }) => version),
        range(6),
      );
      assert.ok((await events(shop, 'constructor')).length >= 3);
      await untilLastAlarm(shop);
    });

    test('a failing handler lets the object sleep, and its attempts are counted across evictions', async (t) => {
      const stream = { maximumRetryAttempts: 6, batchSize: 1 };
      // The retries begin after both writes, because a late one would keep the object awake during the longest backoff.
      const shop = await tenant(t, { ...STREAMING, stream, failsOn: [1], isHeld: true });
      await put(shop, 1);
      await put(shop, 2);
      await shop.configure({ isHeld: false });
      await untilHandled(shop, 1);
      assert.deepEqual(await ids(shop, 'onStream'), [1, 1, 1, 1, 1, 1, 1, 2]);
      assert.deepEqual(
        (await events(shop, 'onFailure')).map(({ ids, attempts }) => [ids, attempts]),
        [[[1], 7]],
      );
      assert.ok((await events(shop, 'constructor')).length > 1);
      await untilLastAlarm(shop);
      assert.equal((await shop.stored()).sizes['snowglobe/stream-retries'], undefined);
    });

    const isolating = { bisectBatchOnFunctionError: true, reportBatchItemFailures: false };
    for (const [name, stream, discarded] of [
      ['bisectBatchOnFunctionError', isolating, [5]],
      ['reportBatchItemFailures', { reportBatchItemFailures: true }, [5, 6, 7]],
    ]) {
      test(`${name} limits what is discarded`, async (t) => {
        const shop = await tenant(t, { template: table(STREAM) });
        for (const id of range(8)) await put(shop, id);
        const options = { ...stream, maximumRetryAttempts: 1, startingPosition: 'TRIM_HORIZON' };
        await deploy(shop, { hasHandler: true, stream: options, failsOn: [5] });
        await shop.count();
        await untilLastAlarm(shop);
        assert.deepEqual(
          (await events(shop, 'onFailure')).map(({ ids }) => ids),
          [discarded],
        );
        assert.deepEqual(
          await ids(shop),
          range(8).filter((id) => !discarded.includes(id)),
        );
      });
    }

    test('filters drop records for good', async (t) => {
      const shop = await tenant(t, { ...STREAMING, stream: { filters: [{ eventName: ['MODIFY'] }] } });
      for (const id of [1, 2, 1, 3]) await put(shop, id, { version: Math.random() });
      await untilLastAlarm(shop);
      await deploy(shop, { stream: {} });
      await put(shop, 4);
      await untilHandled(shop, 2);
      assert.deepEqual(await ids(shop), [1, 4]);
    });

    test('a handler that a later deployment adds starts at the latest record', async (t) => {
      const first = await ownIsolate(t, { config: { template: table(STREAM) } });
      await put(first.object(), 1);
      await first.stop();
      const shop = (await ownIsolate(t, { folder: first.folder, config: STREAMING })).object();
      await put(shop, 2);
      await untilHandled(shop, 1);
      assert.deepEqual(await ids(shop), [2]);
    });

    test('a deployment delivers what the previous one has failed on', async (t) => {
      const first = await ownIsolate(t, { config: { ...STREAMING, failsOn: [1] } });
      for (const id of [1, 2]) await put(first.object(), id);
      await first.stop();
      const shop = (await ownIsolate(t, { folder: first.folder, config: STREAMING })).object();
      await shop.count();
      await untilHandled(shop, 2);
      assert.deepEqual(await ids(shop), [1, 2]);
    });

    test('it follows all tables: those created later, and streams that are disabled and enabled', async (t) => {
      const shop = await tenant(t, { ...STREAMING, isHeld: true });
      await put(shop, 1);
      await shop.db.createTable(table({ TableName: 'Later', ...STREAM }));
      await shop.doc.put({ TableName: 'Later', Item: { id: 2 } });
      await shop.db.updateTable({ TableName, StreamSpecification: { StreamEnabled: false } });
      await put(shop, 3);
      await shop.db.updateTable({ TableName, ...STREAM });
      await put(shop, 4);
      await deploy(shop, { isHeld: false });
      await untilHandled(shop, 3);
      const handled = await changes(shop);
      const of = (name) => handled.filter(({ table }) => table === name).map(({ id }) => id);
      assert.deepEqual([of(TableName), of('Later')], [[1, 4], [2]]);
    });

    test('it can write through this.doc', async (t) => {
      const template = [table(STREAM), table({ TableName: 'Copies' })];
      const shop = await tenant(t, { template, hasHandler: true, copiesTo: 'Copies' });
      await shop.fill(0, 250);
      await untilHandled(shop, 250);
      await reset(shop);
      assert.equal(await shop.count({ TableName: 'Copies' }), 250);
    });

    test('changes that are rolled back are not delivered, and do not hide those that reuse their ids', async (t) => {
      const shop = await tenant(t, STREAMING);
      await shop.rollBack('fill', 0, 50);
      await put(shop, 100);
      await untilHandled(shop, 1);
      assert.deepEqual(await ids(shop, 'onStream'), [100]);
    });

    test('a handler that rolls back a transaction gets each change once', async (t) => {
      const shop = await tenant(t, { ...STREAMING, rollsBack: true });
      await put(shop, 1);
      await untilHandled(shop, 1);
      await put(shop, 2);
      await untilLastAlarm(shop);
      assert.deepEqual(await ids(shop), [1, 2]);
    });

    test('invalid options are named', async (t) => {
      const shop = await tenant(t, { ...STREAMING, stream: { batchSize: 0 } });
      await assert.rejects(put(shop, 1), /batchSize must be 1 to 10000/);
    });
  });

  describe('destroy()', CONCURRENT, () => {
    test('a rotated key outlives db.close(), and a new database has the key of options()', async (t) => {
      const shop = await tenant(t, { ...PLAIN, keyBinding: 'KEY', rotates: true });
      await put(shop, 1);
      await shop.rotate('OTHER_KEY');
      await shop.closeDatabase();
      assert.equal(await shop.count(), 1);
      await shop.destroy();
      await shop.fill(0, 2);
      await reset(shop);
      assert.equal(await shop.count(), 2);
    });

    test("the application's named subscription gets a position in the new database", async (t) => {
      const shop = await tenant(t, STREAMING);
      await shop.subscribeByName();
      await shop.destroy();
      await put(shop, 1);
      assert.deepEqual(await shop.subscriptionNames(), ['own']);
    });

    test('it leaves nothing, and the next call finds a new database', async (t) => {
      const shop = await tenant(t, { ...STREAMING, failsOn: [1] });
      await put(shop, 1, { ttl: inSeconds(3_600) });
      await shop.setAlarm(Date.now() + DAY_MS);
      await untilEvents(shop, 'onStream');
      assert.deepEqual(await shop.destroyAndLook(), NOTHING);
      assert.equal(await shop.getAlarm(), null);
      await put(shop, 2);
      await untilHandled(shop, 1);
      assert.deepEqual([await ids(shop), await shop.count()], [[2], 1]);
    });

    for (const useSQLite of [true, false]) {
      test(`requests in flight do not create it again, ${useSQLite ? 'with' : 'without'} SQLite`, async (t) => {
        const shop = await tenant(t, STREAMING, useSQLite ? shared : await ownIsolate(t, { useSQLite }));
        for (const turns of [0, 1, 2, 3, 5, 8, 13, 21, 34, 55, 89, 144]) {
          assert.equal(await shop.count(), 0);
          assert.deepEqual(await shop.destroyWhileBusy(turns), NOTHING, `after ${turns} turns`);
        }
      });
    }

    test('a handler and an alarm in flight do not create it again', async (t) => {
      const shop = await tenant(t, { ...STREAMING, isHeld: true, alarmFailures: 1 });
      await put(shop, 1);
      await shop.setAlarm(0);
      await untilEvents(shop, 'onAlarm');
      await shop.destroy();
      await shop.configure({ isHeld: false });
      await untilEvents(shop, 'handled');
      await untilEvents(shop, 'alarm ended');
      await assertDestroyed(shop);
    });

    for (const [destroysIn, lastEvent] of [
      ['onStream', 'handled'],
      ['onAlarm', 'alarm ended'],
    ]) {
      test(`it works inside ${destroysIn}()`, async (t) => {
        const shop = await tenant(t, { ...STREAMING, destroysIn, isHeld: true });
        await put(shop, 1, { ttl: inSeconds(3_600) });
        if (destroysIn === 'onAlarm') await shop.setAlarm(0);
        await shop.configure({ isHeld: false });
        await untilEvents(shop, lastEvent);
        await assertDestroyed(shop);
      });
    }

    /** A wake would create the template's tables. Without a template or a handler, it only reads. */
    async function assertDestroyed(shop) {
      await shop.configure({ template: null, hasHandler: false });
      await sleep(200);
      assert.deepEqual(await shop.stored(), NOTHING);
    }
  });

  describe('set-up', CONCURRENT, () => {
    test('options() may be asynchronous, and take a key from env', async (t) => {
      const shop = await tenant(t, { ...STREAMING, optionsAre: 'async', keyBinding: 'KEY', options: { region: 'eu-west-1' } });
      await put(shop, 1);
      assert.match((await described(shop)).TableArn, /eu-west-1/);
      await deploy(shop, { keyBinding: 'OTHER_KEY' });
      await assert.rejects(put(shop, 2), { name: 'InternalServerError', message: /key/ });
      await deploy(shop, { keyBinding: 'KEY' });
      assert.equal(await shop.count(), 1);
      await untilHandled(shop, 1);
    });

    test('an object with a wrong key can be destroyed', async (t) => {
      const shop = await tenant(t, { ...PLAIN, keyBinding: 'KEY' });
      await put(shop, 1);
      await deploy(shop, { keyBinding: 'OTHER_KEY' });
      assert.deepEqual(await shop.destroyAndLook(), NOTHING);
      assert.equal(await shop.count(), 0);
    });

    test('options() cannot be called over RPC', async (t) => {
      await assert.rejects((await tenant(t, PLAIN)).options(), /does not implement the method "options"/);
    });

    test('options() that throw or are invalid fail requests with their cause', async (t) => {
      const shop = await tenant(t, PLAIN);
      for (const [config, message] of [
        [{ optionsAre: 'throwing' }, /no options today/],
        [{ optionsAre: 'sync', options: { durability: 'relaxed' } }, /durability.*'strict' in a SnowglobeObject/],
        [{ options: { storage: 'memory' } }, /the object's storage/],
        [{ options: { regoin: 'x' } }, /regoin/],
        [{ options: null }, /The result of options\(\)/],
      ]) {
        await shop.configure(config);
        await assert.rejects(put(shop, 1), message);
      }
      await shop.configure({ options: {} });
      await put(shop, 1);
    });

    test("a subclass's blockConcurrencyWhile() can use the database, and precedes onStream()", async (t) => {
      const shop = await tenant(t, { template: table(STREAM) });
      await put(shop, 1);
      await deploy(shop, { usesDatabaseEarly: true, hasHandler: true, stream: { startingPosition: 'TRIM_HORIZON' } });
      await shop.count();
      await untilHandled(shop, 1);
      const log = await shop.log();
      const [early, initialised, stream] = log.slice(log.findIndex(({ event }) => event === 'too early'));
      assert.match(early.message, /use it inside ctx.blockConcurrencyWhile/);
      assert.deepEqual([initialised.tables, initialised.count, stream.event], [[TableName], 1, 'onStream']);
    });

    test('the database reopens after db.close(), also for onStream() and TTL', async (t) => {
      const shop = await tenant(t, { ...STREAMING, isHeld: true });
      await put(shop, 1);
      await shop.closeDatabase();
      await put(shop, 2, { ttl: inSeconds(3) });
      await shop.closeDatabase();
      await shop.configure({ isHeld: false });
      await until('REMOVE', async () => (await changes(shop)).some(({ eventName }) => eventName === 'REMOVE'));
      assert.deepEqual([...new Set(await ids(shop))], [1, 2]);
      assert.equal(await shop.count(), 1);
    });

    test('an object that opened its database itself keeps its data', async (t) => {
      const first = await ownIsolate(t, { className: 'PlainTenant' });
      await first.object().create('shop', table());
      await first.stop();
      const config = { ...STREAMING, options: { name: 'shop' } };
      const shop = (await ownIsolate(t, { folder: first.folder, config })).object();
      await put(shop, 2);
      await untilHandled(shop, 1);
      assert.deepEqual([await shop.count(), (await shop.stored()).sizes.own], [2, 5]);
    });

    for (const options of [{ useSQLite: true }, { useSQLite: false }, { compatibilityDate: '2025-05-05' }]) {
      test(`streams, TTL and alarms survive a reset with ${JSON.stringify(options)}`, async (t) => {
        const shop = await tenant(t, STREAMING, await ownIsolate(t, options));
        await shop.configure({ isHeld: true });
        await put(shop, 1, { ttl: inSeconds(2) });
        await shop.setAlarm(Date.now() + 1_000);
        await untilEvents(shop, 'onAlarm');
        // Both handlers are running.
        await deploy(shop, { isHeld: false });
        await untilEvents(shop, 'onAlarm', 2);
        await until('REMOVE', async () => (await changes(shop)).some(({ eventName }) => eventName === 'REMOVE'));
        await untilLastAlarm(shop);
        await shop.setAlarm(Date.now() + DAY_MS);
        assert.deepEqual(await shop.destroyAndLook(), NOTHING);
      });
    }
  });

  describe('memory', CONCURRENT, () => {
    // durable-object.test.mjs always fills the budget.
    const [tenants, items] = scaled([40, 200], [200, 500]);

    test(`${tenants} tenants of ${items} items sleep and wake within 64 MB`, async (t) => {
      const isolate = await ownIsolate(t, { config: PLAIN });
      const shops = range(tenants).map((n) => isolate.object(`tenant ${n}`));
      for (const shop of shops) await shop.fill(0, items);
      await evict(shops.at(-1));
      for (const shop of shops) await put(shop, items);
      for (const shop of shops) assert.equal(await shop.count(), items + 1);
      assert.ok((await shops[0].memoryBytes()) <= 64 * MB);
    });

    test('an engine that gives way to others still delivers its changes and expires its items', async (t) => {
      // This cache size makes the others resident. Smaller caches would shrink before an engine is unloaded.
      const isolate = await ownIsolate(t, { config: { ...PLAIN, options: { cacheBytes: 2 ** 32 } } });
      const shop = await tenant(t, { ...STREAMING, isHeld: true }, isolate);
      await put(shop, 1);
      await put(shop, 2, { ttl: inSeconds(10) });
      // The held handler keeps the object alive.
      const text = incompressibleString(300_000);
      for (let other = 0; await shop.isInMemory(); other += 1) {
        assert.ok(other < 100, 'the engine is never freed');
        await isolate.object(`other ${other}`).fill(0, 25, { text });
      }
      await shop.configure({ isHeld: false });
      await untilHandled(shop, 3);
      await untilLastAlarm(shop);
      assert.deepEqual(
        (await changes(shop)).map(({ eventName, id }) => `${eventName} ${id}`),
        ['INSERT 1', 'INSERT 2', 'REMOVE 2'],
      );
    });
  });
});
