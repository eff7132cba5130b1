// Adding `static spread` to a class keeps its existing databases online, even those that cannot split.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { INDEXED, itemOf, PLAIN, range, Shop, SPLIT_BYTES, TableName } from './spread-support.mjs';

const IDS = range(0, 30);
const ITEMS = IDS.map((id) => itemOf(id));
const PITR = { PointInTimeRecoverySpecification: { PointInTimeRecoveryEnabled: true } };

const OBSTACLES = {
  'PITR in the template': { table: PITR, cause: /point-in-time/i },
  'a backup': { prepare: (db) => db.createBackup({ TableName, BackupName: 'backup' }), cause: /backup/i },
  'the option history': { options: { history: 1 }, cause: /the option history/ },
  'a simulated cluster': { options: { cluster: { throttling: true } }, cause: /the option cluster.throttling/ },
};

for (const [name, { table, options = {}, prepare, cause }] of Object.entries(OBSTACLES)) {
  test(`a database with ${name} serves from one object, and logs why`, async (t) => {
    const messages = [];
    for (const level of ['error', 'warn']) t.mock.method(console, level, (...parts) => messages.push(parts.join(' ')));
    const shop = new Shop({ template: { ...PLAIN, ...table }, options, splitBytes: undefined });
    await shop.put([0]);
    if (prepare !== undefined) await shop.wait(prepare(shop.db));
    await shop.deploy({ template: { ...INDEXED, ...table }, splitBytes: SPLIT_BYTES });
    await shop.put(IDS.slice(1));
    await shop.untilAsleep();
    assert.deepEqual(await shop.items({ IndexName: 'ByGroup' }), ITEMS);
    assert.equal((await shop.wait(shop.db.shards())).length, 1);
    assert.deepEqual(await shop.inside(shop.root, ({ instance }) => instance.db.verify()), []);
    assert.match(messages.join(), cause);
    await shop.inside(shop.root, (host) => host.destroy());
    assert.deepEqual(shop.stored, []);
  });
}

test('a stream with dated numbers continues through the splits, in order and without a gap', async () => {
  const [numbers, gaps] = [new Map(IDS.map((id) => [id, []])), []];
  const onStream = ({ Records }) => {
    for (const { dynamodb } of Records) numbers.get(Number(dynamodb.Keys.id.N)).push(BigInt(dynamodb.SequenceNumber.slice(1)));
  };
  const shop = new Shop({ onStream, stream: { onGap: (gap) => gaps.push(gap) }, splitBytes: undefined });
  await shop.put(IDS);
  await shop.deploy({ splitBytes: SPLIT_BYTES });
  await shop.put(IDS, { round: 1 });
  assert.ok((await shop.settledShards()).length > 1);
  await shop.put(IDS, { round: 2 });
  await shop.untilAsleep();
  for (const [id, [dated, second, third, ...more]] of numbers) {
    assert.ok(dated > 10n ** 18n && dated < second && second < third && more.length === 0, `${id}: ${numbers.get(id)}`);
    // They are counted from then on. Dated ones would cover this distance in four seconds.
    assert.ok(third - dated < 10n ** 10n, `${id}: ${numbers.get(id)}`);
  }
  assert.deepEqual(gaps, []);
});

test('a database that has split rejects such an option, and loses nothing', async (t) => {
  t.mock.method(console, 'error', () => {});
  const shop = new Shop();
  await shop.put(IDS);
  await shop.settledShards();
  await shop.deploy({ options: { history: 1 } });
  await assert.rejects(shop.items(), /does not support the option history/);
  await shop.deploy({ options: {} });
  assert.deepEqual(await shop.items(), ITEMS);
});

test('removing spread before the first split keeps the items and their index', async () => {
  const shop = new Shop({ template: INDEXED, splitBytes: 100_000_000 });
  await shop.put(IDS.slice(1));
  await shop.untilAsleep();
  await shop.deploy({ splitBytes: undefined });
  await shop.put([0]);
  await shop.untilAsleep();
  assert.deepEqual([await shop.items(), await shop.items({ IndexName: 'ByGroup' })], [ITEMS, ITEMS]);
});
