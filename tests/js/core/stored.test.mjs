// `snowglobe/core` opens a stored database whole, or rejects it without a change.

import assert from 'node:assert/strict';
import { readdir, readFile } from 'node:fs/promises';
import { test } from 'node:test';
import { Snowglobe as Full, MemoryStorage } from 'snowglobe';
import { Snowglobe } from 'snowglobe/core';
import { ENCRYPTION_KEY, OPTIONS, REGION_OPTIONS, REGIONS } from '../../released/program.mjs';
import { MISSING, NEEDS_MODULE, NOTES, PITR, POLICY, VECTOR_INDEX } from './support.mjs';

const FIXTURES = new URL('../../released/fixtures/', import.meta.url);
const { TableName } = NOTES;
const ARN = `arn:aws:dynamodb:local-1:000000000000:table/${TableName}`;

const contents = async (storage) => Promise.all((await storage.list('')).map(async (key) => [key, await storage.get(key)]));

async function assertRejected(options) {
  const before = await contents(options.storage);
  await assert.rejects(Snowglobe.open(options), MISSING);
  assert.deepEqual(await contents(options.storage), before);
}

async function storageOf(file) {
  const storage = new MemoryStorage();
  for (const { key, value } of JSON.parse(await readFile(file, 'utf8'))) await storage.put(key, Buffer.from(value, 'base64'));
  return storage;
}

// Each of these databases has a vector index, and most have more.
for (const release of await readdir(FIXTURES)) {
  test(`the data of ${release} is rejected without a change`, NEEDS_MODULE, async () => {
    const place = new URL(`${release}/`, FIXTURES);
    const { isEncrypted } = JSON.parse(await readFile(new URL('expected.json', place), 'utf8'));
    const keys = isEncrypted ? { encryptionKey: ENCRYPTION_KEY } : {};
    await assertRejected({ ...OPTIONS, ...keys, storage: await storageOf(new URL('indexeddb.json', place)) });
    await assert.rejects(Snowglobe.restore(await readFile(new URL('snapshot', place)), { storage: 'memory' }), MISSING);
    if (!(await readdir(place)).includes('regions.json')) return;
    const storage = await storageOf(new URL('regions.json', place));
    await assertRejected({ name: `${REGION_OPTIONS.name}@${REGIONS[0]}`, storage });
  });
}

const KINESIS = { TableName, StreamArn: 'arn:aws:kinesis:local-1:000000000000:stream/changes' };
const insights = (db, ContributorInsightsAction) => db.updateContributorInsights({ TableName, ContributorInsightsAction });

/** How each feature is added with the full entry, and removed. */
const FEATURES = {
  'a backup': [
    (db) => db.createBackup({ TableName, BackupName: 'first' }),
    async (db) => db.deleteBackup({ BackupArn: (await db.listBackups()).BackupSummaries[0].BackupArn }),
  ],
  PITR: [
    (db) => db.updateContinuousBackups({ TableName, ...PITR }),
    (db) => db.updateContinuousBackups({ TableName, PointInTimeRecoverySpecification: { PointInTimeRecoveryEnabled: false } }),
  ],
  'a vector index': [
    (db) => db.updateTable({ TableName, VectorIndexUpdates: [{ Create: VECTOR_INDEX }] }),
    (db) => db.updateTable({ TableName, VectorIndexUpdates: [{ Delete: { IndexName: VECTOR_INDEX.IndexName } }] }),
  ],
  'a policy': [
    (db) => db.putResourcePolicy({ ResourceArn: ARN, Policy: POLICY }),
    (db) => db.deleteResourcePolicy({ ResourceArn: ARN }),
  ],
  'a Kinesis destination': [
    (db) => db.enableKinesisStreamingDestination(KINESIS),
    (db) => db.disableKinesisStreamingDestination(KINESIS),
  ],
  'Contributor Insights': [(db) => insights(db, 'ENABLE'), (db) => insights(db, 'DISABLE')],
};

async function using(Class, options, use) {
  const db = await Class.open(options);
  try {
    return await use(db);
  } finally {
    await db.close();
  }
}

const put = (id) => (db) => db.documentClient().put({ TableName, Item: { id } });
const count = async (db) => (await db.scan({ TableName })).Count;

for (const [feature, [add, remove]] of Object.entries(FEATURES)) {
  test(`a database with ${feature} is rejected until that is removed`, NEEDS_MODULE, async () => {
    const options = { storage: new MemoryStorage(), template: NOTES };
    await using(Snowglobe, options, (db) => put('a')(db).then(() => db.compact()));
    await using(Full, options, add);
    await assertRejected(options);
    // The previous checkpoint is one that core could open.
    await using(Full, options, (db) => db.compact());
    await assertRejected(options);
    await using(Full, options, (db) => remove(db).then(() => db.compact()));
    await using(Snowglobe, options, (db) => put('b')(db).then(() => db.compact()));
    assert.equal(await using(Full, options, count), 2);
  });
}

test('a rejected database is not encrypted by a new key', NEEDS_MODULE, async () => {
  const storage = new MemoryStorage();
  await using(Full, { storage, template: NOTES }, FEATURES['a backup'][0]);
  await assertRejected({ storage, encryptionKey: ENCRYPTION_KEY });
});

test('both entries take turns with an encrypted database, through upgrades and its deletion', async () => {
  const options = { storage: new MemoryStorage(), template: NOTES, encryptionKey: ENCRYPTION_KEY, cacheBytes: 0 };
  for (const [turn, Class] of [Snowglobe, Full, Snowglobe, Full, Snowglobe].entries()) {
    const upgrade = (db, from) => put(`from ${from}`)(db);
    await using(Class, { ...options, version: turn + 1, upgrade }, async (db) => {
      assert.deepEqual([await db.version(), await count(db), await db.verify()], [turn + 1, turn + 1, []]);
      if (turn % 3 === 0) await db.compact();
    });
  }
  await Snowglobe.delete({ storage: options.storage });
  assert.equal(await using(Snowglobe, options, count), 0);
});
