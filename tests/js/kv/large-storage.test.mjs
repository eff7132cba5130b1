// Large values of `snowglobe/kv` in storages, and in everything that copies a table.

import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { isDeepStrictEqual, promisify } from 'node:util';
import { MemoryStorage, Snowglobe } from 'snowglobe';
import { kvEntries, kvTable, openKv } from 'snowglobe/kv';
import { incompressibleString } from '../../support/incompressible.mjs';
import { startServer } from '../../support/server.mjs';
import { AppendingStorage, CrashingStorage, until } from '../../support/storage.mjs';
import { runWarmCommand } from '../../support/warm-process.mjs';
import { Store } from '../shared/store.mjs';
import { encryptionKey, LAYOUTS, withDatabase } from '../support/layouts.mjs';
import { openClient, startSite } from '../sync/support.mjs';
import { largeSamples, readAll, setAll } from './large-samples.mjs';
import { assertSame, TableName, temporaryDirectory } from './support.mjs';

const samples = largeSamples();
const StreamSpecification = { StreamEnabled: true, StreamViewType: 'NEW_AND_OLD_IMAGES' };
const assertHolds = async (db, table, label) => assertSame(await readAll(openKv(db, { table })), samples, label);
const withKv = (options, use) => withDatabase({ template: kvTable, ...options }, (db) => use(openKv(db), db));

async function command(...args) {
  const { code, stderr } = await runWarmCommand(args);
  assert.equal(code, 0, stderr);
}

for (const [name, more] of Object.entries({ locked: { cacheBytes: 0 }, fenced: { encryptionKey }, shared: {} })) {
  test(`they survive a reopening and a compaction: ${name}`, async () => {
    const store = new Store();
    const options = () => ({ storage: LAYOUTS[name](store), ...more });
    await withKv(options(), (kv) => Promise.all(Object.entries(samples).map((entry) => kv.set(...entry))));
    await withKv(options(), (_, db) => assertHolds(db).then(() => db.compact()));
    await withKv(options(), (_, db) => assertHolds(db));
  });
}

test('a power loss at any change leaves the old or the new value, and the new one if it was acknowledged', async (t) => {
  t.mock.method(console, 'warn', () => {});
  const values = ['small', ...Object.values(largeSamples(900_000)).slice(2, 4), 'small again'];
  for (const Storage of [AppendingStorage, CrashingStorage]) {
    const empty = new Storage({ maxValueBytes: 500_000 });
    await withKv({ storage: empty }, (kv) => kv.set('a', values[0]));
    for (let failAt = 1, isDead = true; isDead; failAt++) {
      const storage = empty.recover({ failAt, tear: 'part' });
      let acknowledged = 0;
      const write = async (kv, db) => {
        // Without a handler, the failure is logged.
        const failed = new Promise((resolve) => db.on('storage', resolve));
        for (const value of values.slice(1)) {
          await Promise.race([kv.set('a', value), failed]);
          if (storage.dead) return;
          acknowledged++;
        }
      };
      await withKv({ storage }, write).catch((error) => assert.ok(storage.dead, error));
      const found = await withKv({ storage: storage.recover() }, (kv) => kv.get('a'));
      assertSame(found, values[acknowledged + Number(!isDeepStrictEqual(found, values[acknowledged]))], `change ${failAt}`);
      isDead = storage.dead;
    }
  }
});

test('a write takes a bounded multiple of its size in memory', async () => {
  const measure = async (...args) => {
    const script = join(import.meta.dirname, 'large-memory.mjs');
    return JSON.parse((await promisify(execFile)(process.execPath, ['--expose-gc', script, ...args])).stdout);
  };
  const inMemory = await measure('memory', 'large/json');
  // The engine executes the request after its last copy, while JavaScript still holds as much as then.
  const [[js], [, wasm]] = inMemory.slice(-2);
  assert.ok(js > 1 && js + wasm < 6, JSON.stringify(inMemory));
  // Wasm memory also grows by the trial allocations of the admission, which are never written.
  const stored = await measure(temporaryDirectory(), 'large/nested');
  assert.ok(stored.length > 3 && stored.every(([js, wasm]) => js < 3.5 && wasm < 8), JSON.stringify(stored));
});

test('compaction erases one that was deleted, replaced or expired', async () => {
  const directory = temporaryDirectory();
  const secrets = ['deleted', 'replaced', 'expired'].map((key) => [key, incompressibleString(3_000_000, key)]);
  const stored = () => {
    const files = readdirSync(directory, { recursive: true, withFileTypes: true })
      .filter((entry) => entry.isFile())
      .map(({ parentPath, name }) => readFileSync(join(parentPath, name)));
    return secrets.filter(([, text]) => files.some((file) => file.includes(text.slice(2e6, 2e6 + 40)))).length;
  };
  await withKv({ storage: { directory }, clock: 'virtual' }, async (kv, db) => {
    for (const [key, text] of secrets) await kv.set(key, text, key === 'expired' ? { ttlMs: 60_000 } : {});
    await db.compact();
    assert.equal(stored(), 3);
    await Promise.all([kv.delete('deleted'), kv.set('replaced', 1)]);
    await db.cluster.advance(3_600_000);
    await until(async () => (await db.documentClient().scan({ TableName, Select: 'COUNT' })).Count === 1);
    await db.compact();
  });
  assert.equal(stored(), 0);
});

test('a stream, an index, a backup and a snapshot carry them', async () => {
  const options = { storage: new MemoryStorage(), template: { ...kvTable, StreamSpecification }, history: 1 };
  await withKv(options, async (kv, db) => {
    await kv.set('large/bytes', samples['large/bytes'].toReversed());
    await setAll(kv, samples);
    await db.compact();
    await db.updateTable({
      TableName,
      AttributeDefinitions: [{ AttributeName: 'sk', AttributeType: 'S' }],
      GlobalSecondaryIndexUpdates: [
        {
          Create: {
            IndexName: 'All',
            KeySchema: [{ AttributeName: 'sk', KeyType: 'HASH' }],
            Projection: { ProjectionType: 'ALL' },
          },
        },
      ],
    });
    const query = {
      TableName,
      IndexName: 'All',
      KeyConditionExpression: 'sk = :key',
      ExpressionAttributeValues: { ':key': 'large/bytes' },
    };
    const indexed = () =>
      db
        .documentClient()
        .query(query)
        .catch(() => undefined);
    await until(indexed);
    assertSame((await indexed()).Items[0].val, samples['large/bytes']);

    const { BackupDetails } = await db.createBackup({ TableName, BackupName: 'backup' });
    await db.restoreTableFromBackup({ BackupArn: BackupDetails.BackupArn, TargetTableName: 'Restored' });
    await until(async () => (await db.describeTable({ TableName: 'Restored' })).Table.TableStatus === 'ACTIVE');
    await assertHolds(db, 'Restored');
    await openKv(db, { table: 'Restored' }).set('more', samples['large/json']);
    await db.deleteTable({ TableName: 'Restored' });

    await using copy = await Snowglobe.restore(await db.snapshot(), { storage: 'memory' });
    await assertHolds(copy);
    for (const source of [db, copy]) {
      const records = [];
      const subscription = source.streams.subscribe(TableName, ({ Records }) => void records.push(...Records), {
        startingPosition: 'TRIM_HORIZON',
      });
      await subscription.drained();
      subscription.close();
      const { OldImage, NewImage } = records[1].dynamodb;
      assertSame([records.length, OldImage.val.B.length, NewImage.val.B], [6, 5_333_336, samples['large/bytes'].toBase64()]);
    }
  });
});

test('a sync replica receives one', async (t) => {
  const sample = { 'large/nested': samples['large/nested'] };
  const site = await startSite(t, { template: [kvTable] });
  await setAll(openKv(site.db), sample);
  const { doc } = await openClient(t, site, { partitions: [{ TableName, Key: { pk: 'large/' } }], isLoaded: true });
  const [{ value }] = kvEntries((await doc.scan({ TableName })).Items);
  assertSame(value, sample['large/nested']);
});

test('the archive restores them', async () => {
  const [data, archive, restored] = [temporaryDirectory(), temporaryDirectory(), temporaryDirectory()];
  await withKv({ storage: { directory: data }, archive: { storage: { directory: archive } } }, async (kv, db) => {
    await setAll(kv, samples);
    await db.flushArchive();
  });
  await command('restore', '--archive', archive, '--data', restored);
  await command('verify', '--data', restored);
  await withDatabase({ storage: { directory: restored } }, (db) => assertHolds(db));
});

test('an export to a bucket is imported under another name', async () => {
  const options = { storage: 'memory', clock: 'virtual', history: 1, buckets: { exports: new MemoryStorage() } };
  const ended = async (describe) => {
    let job;
    await until(async () => {
      [job] = Object.values(await describe()).filter((field) => !field.httpStatusCode);
      return (job.ExportStatus ?? job.ImportStatus) !== 'IN_PROGRESS';
    });
    assert.equal(job.ExportStatus ?? job.ImportStatus, 'COMPLETED', job.FailureMessage);
  };
  await withKv(options, async (kv, db) => {
    await setAll(kv, samples);
    await db.cluster.advance(600_000);
    const { TableArn } = (await db.describeTable({ TableName })).Table;
    for (const format of ['DYNAMODB_JSON', 'ION']) {
      const begun = await db.exportTableToPointInTime({ TableArn, S3Bucket: 'exports', ExportFormat: format });
      const { ExportArn } = begun.ExportDescription;
      await ended(() => db.describeExport({ ExportArn }));
      const { TimeToLiveSpecification: _, ...definition } = kvTable;
      const { ImportTableDescription } = await db.importTable({
        S3BucketSource: { S3Bucket: 'exports', S3KeyPrefix: `AWSDynamoDB/${ExportArn.split('/').at(-1)}/data/` },
        InputFormat: format,
        InputCompressionType: 'GZIP',
        TableCreationParameters: { ...definition, TableName: format },
      });
      await ended(() => db.describeImport({ ImportArn: ImportTableDescription.ImportArn }));
      await assertHolds(db, format, format);
    }
  });
});

test('the commands export, import and copy them', async (t) => {
  const [source, files, copied] = [temporaryDirectory(), temporaryDirectory(), temporaryDirectory()];
  await withKv({ storage: { directory: source } }, (kv) => setAll(kv, samples));
  for (const format of ['jsonl', 'dynamodb', 'csv']) {
    const [file, directory] = [join(files, format), temporaryDirectory()];
    await withKv({ storage: { directory } }, () => {});
    await command('export', '--data', source, '--table', TableName, '--format', format, '--out', file);
    await command('import', file, '--data', directory, '--table', TableName);
    await withDatabase({ storage: { directory } }, (db) => assertHolds(db, TableName, format));
  }
  const [from, to] = await Promise.all([startServer('--data', source), startServer('--data', copied)]);
  t.after(() => Promise.all([from.stop(), to.stop()]));
  await command('copy', TableName, '--from', from.endpoint, '--to', to.endpoint);
  await to.stop();
  await withDatabase({ storage: { directory: copied } }, (db) => assertHolds(db));
});
