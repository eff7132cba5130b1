// `connect().restore()` on simulated Durable Objects, with and without `spread`.

import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { beforeEach, test } from 'node:test';
import { scaled } from '../../support/scale.mjs';
import { ArchivedShop } from '../cloudflare/archive-support.mjs';
import { sleep, time } from '../cloudflare/simulated-object.mjs';
import { load } from '../support/compiled.mjs';
import { assertOrders, damageLog, ORDERS, order, TableName, ttlStatus, writeOrders } from './restore-support.mjs';

const { splitmix32 } = await load('base/random.js');
const SEEDS = Number(process.env.RESTORE_SEEDS ?? scaled(1, 3));
const KINDS = { 'one object': undefined, spread: 5_000 };
const RESTORING = { name: 'ServiceUnavailable', message: /being restored/ };

beforeEach((t) => {
  for (const level of ['warn', 'error']) t.mock.method(console, level, () => {});
});

/** A namespace without stored data, on a copy of a bucket. */
class Site extends ArchivedShop {
  constructor({ values }, members) {
    super({ template: ORDERS, ...members });
    this.bucket.values = new Map(values);
    // It gives splits time between the pieces.
    this.bucket.latencyMs = () => 20;
    this.bucket.fault = () => (this.isDown?.() ? 'lose request' : undefined);
  }

  restore(options) {
    return this.wait(this.build.connect(this, 'shop').restore(options));
  }

  /** Returns as soon as a request succeeds. */
  async untilAvailable() {
    for (let waitMs = 20; waitMs < 600_000; waitMs *= 1.3) {
      if (await this.wait(this.db.listTables({}).catch(() => {}))) return;
      await this.root.advance(Math.ceil(waitMs));
    }
    assert.fail('the restore has not ended');
  }

  check(items) {
    return this.wait(assertOrders(this.db, items));
  }
}

/** The archive has a base, and logs that overwrite it. `times` has the end of each round of writes. */
async function archived(count, members, more) {
  const [site, times] = [new Site({}, { splitBytes: undefined, ...members }), []];
  const { options } = site.members;
  await site.deploy({ options: {} });
  await site.wait(writeOrders(site.db, count, () => {}, { text: `${order(0).text} in the base` }));
  await site.root.advance(5_000);
  await site.inside(site.root, ({ instance }) => instance.db.compact());
  await site.deploy({ options });
  const afterRound = async () => {
    await site.db.flushArchive();
    times.push(time.now);
    await sleep(1_000);
  };
  await site.wait(
    site.db
      .listTables({})
      .then(() => site.db.flushArchive())
      .then(() => sleep(1_000)),
  );
  const items = await site.wait(writeOrders(site.db, count, afterRound, more));
  return { bucket: site.bucket, items, times };
}

const source = await archived(30);
/** Each of its shards gives pieces of its own. */
const spreadSource = await archived(30, { splitBytes: KINDS.spread });

for (const [kind, splitBytes] of Object.entries(KINDS)) {
  test(`${kind}: the template adds an index but not TTL, and onStream() gets only later writes`, async () => {
    const { VectorIndexes, ...template } = ORDERS;
    const { bucket, items } = await archived(30, { splitBytes, template }, { ttl: Math.floor(time.now / 1000) + 600 });
    const seen = [];
    const site = new Site(bucket, {
      splitBytes,
      onStream: ({ Records }) => void seen.push(...Records.map(({ dynamodb }) => dynamodb.Keys.id.N)),
    });
    await site.restore();
    await site.root.advance(3_600_000);
    await site.deploy({ template: [ORDERS, { ...template, TableName: 'Other' }] });
    await site.check(items);
    assert.equal(await site.wait(ttlStatus(site.db)), 'DISABLED');
    await site.wait(site.doc.put({ TableName, Item: order(99) }));
    await site.untilAsleep();
    assert.deepEqual(seen, ['99']);
    assert.equal(site.stored.length > 2, splitBytes !== undefined);
  });

  test(`${kind}: after damage, every shard rejects requests until an earlier time is restored`, async () => {
    const site = new Site(source.bucket, { splitBytes });
    const name = damageLog(site.bucket, 'shop');
    await site.restore();
    await site.untilAsleep();
    assert.equal(site.stored.length > 2, splitBytes !== undefined);
    for (const object of site.stored) {
      await assert.rejects(
        site.inside(object, ({ instance }) => instance.doc.put({ TableName, Item: order(1) })),
        RESTORING,
      );
    }
    const status = async () => (await site.wait(site.db.status())).restore;
    const { state, error } = await status();
    assert.ok(state === 'failed' && error.includes(name), error);
    await site.restore({ at: new Date(error.split(' ').at(-1)) });
    await site.untilAvailable();
    await site.check(Array.from({ length: 30 }, (_, id) => order(id)));
    assert.equal(await status(), undefined);
  });

  test(`${kind}: a write that races with restore() is kept or rejected`, async () => {
    const outcomes = new Set();
    for (const steps of scaled([0, 4, 99], [0, 2, 4, 6, 9, 99])) {
      const site = new Site(source.bucket, { splitBytes });
      for (const Item of source.items) await site.wait(site.doc.put({ TableName, Item }));
      await site.root.advance(5_000);
      for (const { id } of source.items) await site.wait(site.doc.delete({ TableName, Key: { id, line: 0 } }));
      await site.root.advance(1_000);
      const TransactItems = [97, 98, 99].map((id) => ({ Put: { TableName, Item: order(id) } }));
      let [written, left] = [undefined, steps];
      const write = () => (written ??= site.doc.transactWrite({ TransactItems }).catch((error) => error));
      site.fault = () => void (left-- === 0 && write());
      const rejection = await site.restore({ at: source.times[2] }).catch((error) => error);
      const isWritten = !((await site.wait(write())) instanceof Error);
      await site.untilAsleep();
      if (rejection !== undefined) assert.match(rejection.message, /has items/);
      await site.check([...(rejection ? [] : source.items), ...(isWritten ? TransactItems.map(({ Put }) => Put.Item) : [])]);
      outcomes.add(rejection === undefined);
    }
    assert.equal(outcomes.size, 2);
  });
}

test('one object: a reset at any write, and only the alarm resumes', async () => {
  for (let step = 0, left = -1; left < 0; step += scaled(3, 1)) {
    const site = new Site(source.bucket, { splitBytes: undefined });
    await site.wait(site.db.listTables({}));
    left = step;
    site.storageFault = (operation) =>
      /put|delete|set/.test(operation) && left-- === 0 ? ['crash', 'late crash'][step % 2] : undefined;
    await site.restore();
    await site.untilAsleep();
    site.storageFault = () => undefined;
    await site.check(source.items);
  }
});

for (let seed = 1; seed <= SEEDS; seed += 1) {
  test(`spread: lost and late messages, resets and bucket failures, seed ${seed}`, async () => {
    const [site, random] = [new Site(spreadSource.bucket, { splitBytes: 3_000 }), splitmix32(seed)];
    await site.restore();
    site.lateMs = () => Math.ceil(2 ** (random() * 15));
    site.fault = (operation) =>
      operation === '#peer' ? ['late request', 'late request', 'lose response'][Math.floor(random() * 14)] : undefined;
    site.storageFault = () => ['crash', 'late crash'][Math.floor(random() * 300)];
    site.isDown = () => random() < 0.01;
    await site.untilAvailable();
    site.fault = site.storageFault = site.isDown = () => undefined;
    await site.check(source.items);
    assert.ok((await site.settledShards()).length > 2);
    await site.check(source.items);
  });
}

test('spread: a database with a damaged block is restored whole under another name', async () => {
  const site = new Site({}, { splitBytes: KINDS.spread });
  const items = await site.wait(writeOrders(site.db, 30, () => {}));
  await site.root.advance(60_000);
  assert.ok(site.stored.length > 2);
  for (const object of site.stored) await site.inside(object, ({ instance }) => instance.db.compact());
  await site.wait(site.db.flushArchive());
  for (const object of site.stored) {
    object.reset();
    for (const [key, value] of object.disk.values) {
      const at = key.includes('/segment/') ? Buffer.from(value).indexOf('text') : -1;
      if (at >= 0) object.disk.values.set(key, value.with(at, 0));
    }
  }
  await assert.rejects(site.check(items), { name: 'InternalServerError' });
  assert.ok((await site.wait(site.db.status())).problems.some(({ code }) => code === 'dataDamaged'));
  const copy = site.build.connect(site, 'copy');
  await site.wait(copy.restore({ from: 'shop' }));
  await site.root.advance(600_000);
  await site.wait(assertOrders(copy, items));
});

test('spread: repeating every earlier message between the pieces undoes nothing', async () => {
  const site = new Site(spreadSource.bucket, { splitBytes: 3_000 });
  const [get, sent] = [site.get.bind(site), []];
  site.get = (id) => ({
    async snowglobe(frame, hint) {
      const response = await get(id).snowglobe(frame, hint);
      if (!Buffer.from(frame).includes('#peer')) return response;
      for (const earlier of sent.filter(({ to }) => to === `${id}`)) await get(id).snowglobe(earlier.frame);
      if (Buffer.from(frame).includes(order(0).text)) sent.unshift({ to: `${id}`, frame: frame.slice() });
      return response;
    },
  });
  await site.restore();
  await site.untilAvailable();
  await site.check(source.items);
  const changed = source.items.map(({ id }) => order(id, 2));
  for (const Item of changed) await site.wait(site.doc.put({ TableName, Item }));
  await site.untilAsleep();
  await site.check(changed);
});

test('it outlasts an outage of the bucket, and rejects other calls', async () => {
  const site = new Site(source.bucket, { splitBytes: undefined });
  await assert.rejects(site.restore({ at: 'now' }), TypeError);
  await assert.rejects(site.restore({ from: 'other' }), { name: 'ResourceNotFoundException' });
  await assert.rejects(site.restore({ at: 1 }), { name: 'InvalidRestoreTimeException' });
  await site.restore();
  await site.restore();
  await assert.rejects(site.restore({ at: source.times[0] }), { name: 'ResourceInUseException' });
  site.isDown = () => true;
  await site.root.advance(600_000);
  await assert.rejects(site.wait(site.db.listTables({})), RESTORING);
  await assert.rejects(
    site.inside(site.root, ({ instance }) => instance.db.snapshot()),
    /being restored/,
  );
  assert.equal((await site.wait(site.db.fetch('http://shop/ready'))).status, 503);
  site.isDown = undefined;
  await site.untilAsleep();
  await site.check(source.items);
  const request = {
    method: 'POST',
    headers: { 'x-amz-target': 'DynamoDB_20120810.#restore', 'content-type': 'application/x-amz-json-1.0' },
    body: '{"source":"shop"}',
  };
  assert.match(await site.wait(site.db.fetch('http://shop/', request).then((response) => response.text())), /UnknownOperation/);
  await site.deploy({ options: {} });
  await assert.rejects(site.restore(), /needs the option archive/);
});

test('its backoff outlasts evictions', async () => {
  const [[key, count]] = Object.entries(
    JSON.parse(readFileSync(new URL('../../released/restore-failures.json', import.meta.url))),
  );
  const site = new Site(source.bucket, { splitBytes: undefined });
  await site.restore();
  site.isDown = () => true;
  await site.root.advance(300_000);
  assert.equal(site.root.disk.values.get(key), count);
  const { alarmRuns } = site.root;
  await site.root.advance(600_000);
  // The restore and the upload are each retried once a minute.
  assert.ok(site.root.alarmRuns - alarmRuns <= 20, `${site.root.alarmRuns - alarmRuns} alarms`);
  site.isDown = undefined;
  await site.untilAsleep();
  await site.check(source.items);
  assert.equal(site.root.disk.values.has(key), false);
});

test('destroy() ends a restore, and the next one starts over', async () => {
  const site = new Site(spreadSource.bucket, { splitBytes: 3_000 });
  await site.restore();
  while (site.stored.length < 2) await site.root.advance(20);
  await site.inside(site.root, (host) => host.destroy());
  await site.untilAsleep();
  assert.equal(site.stored.length, 0);
  await site.restore();
  await site.untilAvailable();
  await site.check(source.items);
});

test('a single table that does not fit is deleted, and writes resume', async () => {
  const site = new Site({}, { splitBytes: undefined });
  const put = (id) => site.wait(site.doc.put({ TableName, Item: { id, line: 0, data: randomBytes(100_000) } }));
  for (let id = 0; id < 40; id += 1) await put(id);
  const { BackupArn } = (await site.wait(site.db.createBackup({ TableName, BackupName: 'first' }))).BackupDetails;
  await site.inside(site.root, ({ instance }) => instance.db.compact());
  const [{ storedBytes }] = await site.wait(site.db.shards());
  site.root.limits = { ...site.limits, storageBytes: storedBytes + 3e6 };
  await site.deploy();
  await site.wait(site.db.restoreTableFromBackup({ BackupArn, TargetTableName: 'Copy' }));
  await site.untilAsleep();
  const { state, table, error } = (await site.wait(site.db.status())).restore;
  assert.deepEqual([state, table, /full/.test(error)], ['failed', 'Copy', true]);
  assert.deepEqual((await site.wait(site.db.listTables({}))).TableNames, [TableName]);
  await put(0);
});
