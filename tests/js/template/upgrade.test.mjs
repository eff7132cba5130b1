// `upgradeTable`, which applies the `static template` of a Durable Object, and TTL and PITR in plain table definitions.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ALL, attribute, KEYS_ONLY, key } from '../../support/definitions.mjs';
import { load } from '../support/compiled.mjs';

const { Snowglobe } = await load('entries/node.js');
const { lintTemplate, readDefinitions, upgradeTables } = await load('database/template/template.js');

const TableName = 'Orders';
const plain = { TableName, BillingMode: 'PAY_PER_REQUEST', AttributeDefinitions: [attribute('id')], KeySchema: [key('id')] };
const index = (name, Projection = ALL) => ({ IndexName: name, KeySchema: [key(name)], Projection });
const withIndexes = (...indexes) => ({
  ...plain,
  AttributeDefinitions: [attribute('id'), ...indexes.map(({ IndexName }) => attribute(IndexName))],
  GlobalSecondaryIndexes: indexes,
});
const settings = {
  StreamSpecification: { StreamEnabled: true, StreamViewType: 'KEYS_ONLY' },
  TimeToLiveSpecification: { AttributeName: 'ttl', Enabled: true },
  PointInTimeRecoverySpecification: { PointInTimeRecoveryEnabled: true, RecoveryPeriodInDays: 7 },
};
const full = { ...withIndexes(index('one'), index('two')), ...settings };
const CLEAN = { rejections: [], conflicts: [] };

async function open(t, template) {
  const db = await Snowglobe.open({ storage: 'memory' });
  t.after(() => db.close());
  if (template !== undefined) await db.createFrom(template);
  return db;
}

/** Returns the result, and the operations that have changed something. The one with the index `failsAt` fails with a server error. */
async function upgrade(db, template, failsAt) {
  const [definition] = await readDefinitions({ region: 'us-east-1', account: '000000000000' }, template, {});
  const updates = [];
  const call = async (operation, input) => {
    if (!operation.startsWith('Describe') && updates.push(operation) - 1 === failsAt) {
      throw Object.assign(new Error('interrupted'), { $fault: 'server' });
    }
    return db[operation[0].toLowerCase() + operation.slice(1)](input);
  };
  const policy = { mayApplyTemplate: true, mayEnableTtl: true, mayChangeTables: true };
  const { rejections, conflicts } = await upgradeTables({ call, wait: async () => {} }, [definition], policy);
  return { result: { rejections, conflicts }, updates };
}

const stateOf = async (db, template) => (await db.createFrom(template))[0].state;

test('it adds the stream first, then one index at a time, TTL and PITR', async (t) => {
  const db = await open(t, plain);
  await db.documentClient().put({ TableName, Item: { id: 'a', two: 'b' } });
  const updates = ['UpdateTable', 'UpdateTable', 'UpdateTable', 'UpdateTimeToLive', 'UpdateContinuousBackups'];
  assert.deepEqual(await upgrade(db, full), { result: CLEAN, updates });
  assert.equal(await stateOf(db, full), 'same');
  assert.equal((await db.scan({ TableName, IndexName: 'two' })).Count, 1);
  assert.deepEqual(await upgrade(db, full), { result: CLEAN, updates: [] });
});

test('it removes nothing, and reports only the TTL that stays', async (t) => {
  const db = await open(t, full);
  const { result, updates } = await upgrade(db, plain);
  assert.deepEqual([result.rejections, result.conflicts.length, updates], [[], 1, []]);
  assert.match(result.conflicts[0], /^Orders, time to live: ttl; in the template: none/);
  assert.equal(await stateOf(db, full), 'same');
});

for (const [name, existing, steps] of [
  ['creation', undefined, 3],
  ['upgrade', plain, 5],
]) {
  test(`it completes an interrupted ${name}`, async (t) => {
    for (let failsAt = 0; failsAt < steps; failsAt += 1) {
      const db = await open(t, existing);
      await assert.rejects(upgrade(db, full, failsAt), /interrupted/);
      assert.deepEqual((await upgrade(db, full)).result, CLEAN);
      assert.equal(await stateOf(db, full), 'same');
    }
  });
}

test('it reports what it cannot change', async (t) => {
  const db = await open(t, full);
  const { result, updates } = await upgrade(db, {
    ...withIndexes(index('one', KEYS_ONLY)),
    StreamSpecification: { StreamEnabled: true, StreamViewType: 'NEW_IMAGE' },
    TimeToLiveSpecification: { AttributeName: 'expires' },
  });
  assert.deepEqual([updates, result.rejections], [[], []]);
  assert.deepEqual(result.conflicts, [
    'Orders, index one: one (S), ALL; in the template: one (S), KEYS_ONLY',
    'Orders, stream: KEYS_ONLY; in the template: NEW_IMAGE',
    'Orders, time to live: ttl; in the template: expires. The old TTL is still on, and deletes items. Disable it with updateTimeToLive()',
  ]);
});

test('a rejected update does not prevent the others', async (t) => {
  const db = await open(t, plain);
  const { result } = await upgrade(db, withIndexes(index('x'), index('two')));
  assert.equal(result.rejections.length, 1);
  assert.match(result.rejections[0], /^UpdateTable on Orders failed: .*indexName/);
  assert.equal(await stateOf(db, withIndexes(index('two'))), 'same');
});

test('createFrom() reads TTL and PITR from a plain table definition', async (t) => {
  const db = await open(t, { Tables: [full] });
  const { TimeToLiveDescription } = await db.describeTimeToLive({ TableName });
  assert.deepEqual(TimeToLiveDescription, { TimeToLiveStatus: 'ENABLED', AttributeName: 'ttl' });
  const { ContinuousBackupsDescription } = await db.describeContinuousBackups({ TableName });
  assert.equal(ContinuousBackupsDescription.PointInTimeRecoveryDescription.RecoveryPeriodInDays, 7);
});

test('TTL is enabled unless the definition says otherwise', async (t) => {
  for (const [Enabled, status] of [
    [undefined, 'ENABLED'],
    [false, 'DISABLED'],
  ]) {
    const db = await open(t, { ...plain, TimeToLiveSpecification: { AttributeName: 'ttl', Enabled } });
    assert.equal((await db.describeTimeToLive({ TableName })).TimeToLiveDescription.TimeToLiveStatus, status);
  }
});

test('mistakes in plain definitions are reported, and other formats are left alone', () => {
  assert.deepEqual(lintTemplate({ Tables: [{ ...plain, StreamSpecifications: {} }, undefined, full] }), [
    'Orders has the field StreamSpecifications, which is ignored',
    'table 2 is undefined',
    'Orders is defined twice',
  ]);
  for (const template of [full, [full], { Tables: [{ ...plain, TableStatus: 'ACTIVE' }] }, { Resources: {} }, 'Resources:\n']) {
    assert.deepEqual(lintTemplate(template), []);
  }
});
