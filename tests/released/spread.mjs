// The stored objects of spread databases. `node tests/released/spread.mjs NAME` wrote each NAME.json, which is never written again.

import assert from 'node:assert/strict';
import { readFile, writeFile } from 'node:fs/promises';
import { fileURLToPath } from 'node:url';
import { mapBucket, pitr } from '../js/archive/operations-support.mjs';
import { time } from '../js/cloudflare/simulated-object.mjs';
import { rowsOf } from '../js/cloudflare/simulated-sql.mjs';
import { INDEXED, PLAIN, range, Shop, TableName } from '../js/cloudflare/spread-support.mjs';

const fileOf = (name) => new URL(`${name}.json`, import.meta.url);
export const FIXTURE_IDS = range(0, 30);

/** Gives the objects of a namespace the stored values of a fixture. Returns the notes of its scenario. */
export async function loadFixture(shop, fixture) {
  const { now, objects, bucket = {}, notes } = JSON.parse(await readFile(fileOf(fixture), 'utf8'));
  time.now = Math.max(time.now, now);
  const decoded = ([key, value]) => [
    key,
    value.map ? new Map(value.map) : (value.plain ?? new Uint8Array(Buffer.from(value, 'base64'))),
  ];
  for (const entry of Object.entries(bucket)) shop.bucket.values.set(...decoded(entry));
  for (const [name, { alarm, values }] of Object.entries(objects)) {
    shop.object(name).disk = {
      values: new Map(Object.entries(values).map(decoded)),
      alarm: alarm && { time: time.now, retries: 0 },
    };
  }
  return notes;
}

/** Checkpoints, journals, undelivered index changes and an unfinished split. */
async function unfinishedWork() {
  const shop = new Shop({ template: INDEXED, onStream() {} });
  await shop.put(FIXTURE_IDS.slice(0, 15), { version: 1 });
  await shop.settledShards();
  await shop.inside(shop.root, ({ instance }) => instance.db.compact());
  // The client learns the map, and then the shards cannot reach each other.
  await shop.items();
  shop.fault = (operation) => (operation === '#peer' ? 'lose request' : undefined);
  await shop.put(FIXTURE_IDS.slice(15), { version: 1 });
  return shop;
}

/** Revisions, a shard that knows of its rollback, one that does not know yet, and the transition of a new table. */
async function rolledBack() {
  const shop = new Shop({ splitBytes: 3_000 });
  await shop.put(FIXTURE_IDS, { version: 1 });
  await shop.settledShards();
  const [, known, unknown] = shop.stored;
  const bookmarks = [known.bookmark(), unknown.bookmark()];
  await shop.put(FIXTURE_IDS, { version: 2 });
  await shop.untilAsleep();
  known.restore(bookmarks[0]);
  const { TimeToLiveSpecification, ...table } = PLAIN;
  await assert.rejects(shop.wait(shop.db.createTable({ ...table, TableName: 'Other' })), /rolled back/);
  unknown.restore(bookmarks[1]);
  return shop;
}

/** A backup and PITR history from before the first split, a later backup, and an unfinished export. */
async function withBackups() {
  const [bucket, exports] = [mapBucket(), mapBucket()];
  const shop = new Shop({ template: { ...PLAIN, ...pitr(true) }, splitBytes: undefined, options: {} });
  await shop.put(FIXTURE_IDS, { version: 1 });
  await shop.wait(shop.db.createBackup({ TableName, BackupName: 'local' }));
  await shop.root.advance(60_000);
  await shop.deploy({ splitBytes: 6_000, options: { archive: { storage: bucket }, buckets: { exports } } });
  await shop.put(FIXTURE_IDS, { version: 2 });
  await shop.settledShards();
  const { BackupArn } = (await shop.wait(shop.db.createBackup({ TableName, BackupName: 'archived' }))).BackupDetails;
  exports.before = () => new Promise(() => {});
  await shop.wait(shop.db.exportTableToPointInTime({ TableArn: BackupArn.split('/backup/')[0], S3Bucket: 'exports' }));
  return Object.assign(shop, { bucket });
}

/** A lock, index changes and a split, each with its time. They are more than an hour old. */
async function withTimes() {
  const shop = new Shop({ template: INDEXED });
  await shop.put(FIXTURE_IDS.slice(0, 15));
  await shop.settledShards();
  const { Items } = await shop.wait(shop.doc.scan({ TableName }));
  let calls = 0;
  shop.fault = (_, __, caller) => caller && (calls++ === 0 ? 'lose response' : 'lose request');
  const TransactItems = [Items[0], Items.at(-1)].map((Item) => ({ Put: { TableName, Item } }));
  await assert.rejects(shop.wait(shop.doc.transactWrite({ TransactItems })));
  await shop.put(FIXTURE_IDS.slice(15));
  await shop.root.advance(3_700_000);
  return shop;
}

/** The table layout, in an interrupted migration: one value is a row, and another has not moved yet. */
async function tableLayout() {
  const shop = new Shop({ storageLayout: 'key-value', splitBytes: undefined });
  await shop.put(FIXTURE_IDS.slice(0, 15), { version: 1 });
  await shop.inside(shop.root, ({ instance }) => instance.db.compact());
  await shop.deploy({ storageLayout: undefined });
  shop.storageFault = () => (rowsOf(shop.root.instance.state.values).length > 0 ? 'error' : undefined);
  await assert.rejects(shop.wait(shop.db.migrateLayout()));
  shop.storageFault = () => undefined;
  await shop.put(FIXTURE_IDS.slice(15), { version: 1 });
  return shop;
}

if (process.argv[1] === fileURLToPath(import.meta.url)) {
  const name = process.argv[2];
  const shop = await {
    'spread-v10': unfinishedWork,
    'spread-revisions': rolledBack,
    'spread-backups': withBackups,
    'spread-times': withTimes,
    'object-table': tableLayout,
    'object-sync': (await import('./object-sync.mjs')).objectSync,
    'equal-shard-ids': (await import('./equal-shard-ids.mjs')).equalShardIds,
    ...(await import('./archives.mjs')).SCENARIOS,
  }[name]();
  const encoded = ([key, value]) => [
    key,
    value instanceof Uint8Array
      ? Buffer.from(value).toString('base64')
      : value instanceof Map
        ? { map: [...value] }
        : { plain: value },
  ];
  const stored = ({ id, disk }) => [
    `${id}`,
    { alarm: disk.alarm?.time, values: Object.fromEntries([...disk.values].map(encoded)) },
  ];
  const objects = Object.fromEntries(shop.stored.map(stored));
  const bucket = shop.bucket && Object.fromEntries([...shop.bucket.values].map(encoded));
  const fixture = { now: time.now, notes: shop.notes, objects, bucket };
  await writeFile(fileOf(name), `${JSON.stringify(fixture, undefined, 2)}\n`, { flag: 'wx' });
}
