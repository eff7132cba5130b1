// The option `readOnly`. `READER_SEEDS=200` runs more schedules beside a writer.

import '../../support/tmpfs.mjs';
import assert from 'node:assert/strict';
import { appendFile, cp, readdir, rename, stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { MemoryStorage, Snowglobe } from 'snowglobe';
import { Snowglobe as Core } from 'snowglobe/core';
import { incompressibleString } from '../../support/incompressible.mjs';
import { scaled } from '../../support/scale.mjs';
import { ID_TABLE, until } from '../../support/storage.mjs';
import { Store } from '../shared/store.mjs';
import {
  ADD_INDEX,
  encryptionKey,
  fill,
  flipBit,
  ids,
  keysIn,
  LAYOUTS,
  put,
  range,
  TableName,
  temporaryDirectory,
  VARIANTS,
  withDatabase,
} from '../support/layouts.mjs';
import { generator } from '../support/random.mjs';

const SEEDS = Number(process.env.READER_SEEDS ?? scaled(1, 2));
const MISSING = { name: 'StorageError', reason: 'failed', message: /has no database named "snowglobe"/ };
const DENIED = { name: 'StorageError', reason: 'denied', message: /is read-only/ };

const reading = (options, use = ids) => withDatabase({ ...options, readOnly: true }, use);
const reasonOf = (error) => error.reason ?? error.cause?.reason;
const writesOf = ({ calls }) => calls.filter((method) => method !== 'get' && method !== 'list');

for (const [title, adapterOf, keys] of VARIANTS) {
  test(`${title}: reads, forks and snapshots write nothing, and damage is reported`, async () => {
    const store = new Store();
    const options = { storage: adapterOf(store), ...keys };
    await assert.rejects(reading(options), MISSING);
    await fill({ ...options, storage: adapterOf(store) }, 20, 2);
    await reading(options, async (db) => {
      const [fork, restored] = [await db.fork(), await Snowglobe.restore(await db.snapshot(), { storage: 'memory', ...keys })];
      await put(fork, 22);
      assert.deepEqual(
        [await ids(db), await ids(restored), await ids(fork), await db.verify()],
        [range(22), range(22), range(23), []],
      );
      await Promise.all([db.flush(), fork.close(), restored.close()]);
    });
    await assert.rejects(reading({ ...options, encryptionKey: keys.encryptionKey ? undefined : encryptionKey }), {
      reason: 'key',
    });
    flipBit(store, keysIn(store, 'segment')[0]);
    assert.equal(await reading(options).catch(reasonOf), 'damaged');

    const deleter = adapterOf(store);
    deleter.after = (method) => method === 'batch' && Promise.reject(new Error('interrupted'));
    await assert.rejects(Snowglobe.delete({ storage: deleter }), /interrupted/);
    await assert.rejects(reading(options), MISSING);
    assert.deepEqual(writesOf(options.storage), []);
  });

  test(`${title}: beside a writer, it has the state that it opened or is taken`, async () => {
    for (const seed of range(SEEDS)) {
      await besideWriter(seed, adapterOf, keys).catch((cause) => Promise.reject(new Error(`seed ${seed}`, { cause })));
    }
  });
}

/** Each transaction sets all items to the next number. The seed decides when each storage call takes effect. */
async function besideWriter(seed, adapterOf, keys) {
  const { next, pick } = generator(seed);
  const store = new Store();
  const delayed = (turnsMax) => {
    const before = async () => {
      for (let turns = next() ** 8 * turnsMax; turns > 0; turns -= 1) await new Promise(setImmediate);
    };
    return { storage: Object.assign(adapterOf(store), { before }), ...keys };
  };
  // `lives` is odd while the database may be missing or empty.
  let [acknowledged, lives, isDone] = [0, 1, false];
  const write = async (db) => {
    const item = (id) => ({ id, n: acknowledged + 1, text: incompressibleString(4_000) });
    await db.documentClient().transactWrite({ TransactItems: range(4).map((id) => ({ Put: { TableName, Item: item(id) } })) });
    acknowledged += 1;
  };
  const writer = async () => {
    for (const _ of range(2)) {
      await withDatabase({ ...delayed(2), template: ID_TABLE }, async (db) => {
        await write(db);
        lives += 1;
        for (const _ of range(8)) await (next() < 0.4 ? db.compact() : write(db));
      });
      lives += 1;
      await Snowglobe.delete(delayed(2));
    }
  };
  const reader = async () => {
    while (!isDone) {
      const [least, life] = [acknowledged, lives];
      const mayBeEmpty = () => life % 2 === 1 || lives !== life;
      await reading({ ...delayed(pick([2, 20, 100])), cacheBytes: pick([0, 0, Number.POSITIVE_INFINITY]) }, async (db) => {
        db.on('storage', () => {});
        const [most, numbers] = [acknowledged + 1, new Set()];
        for (const id of range(4)) numbers.add((await db.documentClient().get({ TableName, Key: { id } })).Item?.n);
        const [n] = numbers;
        assert.ok(
          numbers.size === 1 && (n === undefined ? mayBeEmpty() : least <= n && n <= most),
          `${[...numbers]} of ${least} to ${most}`,
        );
        assert.deepEqual(await db.verify(), []);
      }).catch((error) => {
        const isMissing = MISSING.message.test(error.message) || error.name === 'ResourceNotFoundException';
        if (reasonOf(error) !== 'taken' && !(isMissing && mayBeEmpty())) throw error;
      });
    }
  };
  await Promise.all([writer().finally(() => (isDone = true)), reader(), reader()]);
}

test('a directory that is re-created with the same file names is taken, for every kind of read', async (t) => {
  const [directory, other] = [await temporaryDirectory(t), await temporaryDirectory(t)];
  await fill({ storage: { directory } }, 20, 0);
  await fill({ storage: { directory: other } }, 30, 0);
  const reads = [ids, (db) => db.verify(), (db) => db.snapshot(), (db) => db.fork()];
  const readers = await Promise.all(reads.map(() => Snowglobe.open({ storage: { directory }, readOnly: true })));
  await cp(other, directory, { recursive: true });
  for (const [at, db] of readers.entries()) {
    const events = [];
    db.on('storage', ({ state, reason }) => events.push([state, reason]));
    assert.deepEqual([await reads[at](db).catch(reasonOf), await db.listTables().catch(reasonOf)], ['taken', 'taken']);
    assert.deepEqual(events, [['failing', 'taken']]);
    await db.close();
  }
});

test('a directory is read through a held lock, an interrupted batch, a torn journal and former file names', async (t) => {
  const [original, directory] = [await temporaryDirectory(t), await temporaryDirectory(t)];
  const options = { name: 'Shop', storage: { directory: original } };
  await fill(options, 20, 0);
  await withDatabase(options, async (writer) => {
    await put(writer, 20);
    assert.deepEqual(await reading(options), range(21));
    await cp(original, directory, { recursive: true });
    await put(writer, 21);
  });
  const entry = (key) => join(directory, 'entries', key);
  await rename(entry('%53hop'), entry('Shop'));
  const first = async (kind) => `Shop/${kind}/${(await readdir(entry(`Shop/${kind}`))).sort()[0]}`;
  await appendFile(entry(await first('journal')), 'torn');
  const batch = { put: [await first('journal'), await first('segment')], delete: ['Shop/manifest/001fffffffffffff'] };
  for (const key of batch.put) await rename(entry(key), `${entry(key)}~`);
  await writeFile(entry(batch.delete[0]), '');
  await writeFile(`${entry(await first('manifest'))}~`, 'uncommitted');
  await writeFile(join(directory, 'JOURNAL'), JSON.stringify(batch));

  const changeTimes = async () => {
    const names = ['.', ...(await readdir(directory, { recursive: true }))];
    return Promise.all(names.map(async (name) => [name, (await stat(join(directory, name))).ctimeMs]));
  };
  const before = await changeTimes();
  for (const entryPoint of [Snowglobe, Core]) {
    const db = await entryPoint.open({ name: 'Shop', storage: { directory }, readOnly: true });
    await assert.rejects(put(db, 0), { name: 'AccessDeniedException', message: /read-only/ });
    assert.deepEqual(await ids(db).finally(() => db.close()), range(21));
  }
  await assert.rejects(reading({ storage: { directory: join(directory, 'missing') } }), MISSING);
  assert.deepEqual(await changeTimes(), before);
});

test('every kind of write is rejected', async () => {
  const storage = LAYOUTS.fenced(new Store());
  const options = { storage, encryptionKey, template: ID_TABLE, version: 2 };
  await fill(options, 2, 0);
  storage.calls.length = 0;
  const other = { ...ID_TABLE, TableName: 'Other' };
  await reading(options, async (db) => {
    const [Key, Statement] = [{ id: { N: '0' } }, `DELETE FROM ${TableName} WHERE id = 0`];
    const ResourceArn = (await db.describeTable({ TableName })).Table.TableArn;
    const requests = {
      putItem: { TableName, Item: Key },
      updateItem: { TableName, Key },
      deleteItem: { TableName, Key },
      batchWriteItem: { RequestItems: { [TableName]: [{ DeleteRequest: { Key } }] } },
      transactWriteItems: { TransactItems: [{ Delete: { TableName, Key } }] },
      executeStatement: { Statement },
      batchExecuteStatement: { Statements: [{ Statement }] },
      executeTransaction: { TransactStatements: [{ Statement }] },
      createTable: other,
      updateTable: ADD_INDEX,
      deleteTable: { TableName },
      createBackup: { TableName, BackupName: 'backup' },
      tagResource: { ResourceArn, Tags: [{ Key: 'a', Value: 'b' }] },
      updateTimeToLive: { TableName, TimeToLiveSpecification: { Enabled: true, AttributeName: 'expiry' } },
      importTable: { S3BucketSource: { S3Bucket: 'bucket' }, InputFormat: 'CSV', TableCreationParameters: other },
    };
    for (const [method, input] of Object.entries(requests)) {
      await assert.rejects(db[method](input), { name: 'AccessDeniedException', message: /read-only/ }, method);
    }
    await assert.rejects(db.compact(), DENIED);
    await assert.rejects(db.changeKey(new Uint8Array(32)), DENIED);
    await assert.rejects(reading({ ...options, version: 3, upgrade: assert.fail }), DENIED);
    await assert.rejects(reading({ ...options, version: 1 }), { reason: 'newer' });
    await assert.rejects(reading({ ...options, template: other }), /read-only/);
    for (const call of [
      () => Snowglobe.delete({ storage, readOnly: true }),
      () => Snowglobe.restore(new Uint8Array(0), { storage, readOnly: true }),
      () => Snowglobe.openRegions(['eu-west-1'], { storage, readOnly: true }),
      () => Snowglobe.open({ storage, readOnly: 'yes' }),
      () => reading({ storage: 'opfs' }),
      () => reading({ storage: 'memory' }),
    ]) {
      await assert.rejects(call, { name: 'TypeError', message: /readOnly/ });
    }
    assert.deepEqual(await ids(db), [0, 1]);
  });
  assert.deepEqual(writesOf(storage), []);
});

test('TTL is suspended, and exports and named subscriptions store no progress', async () => {
  const [storage, bucket, start] = [LAYOUTS.locked(new Store()), new MemoryStorage(), Date.UTC(2030, 0)];
  const template = { ...ID_TABLE, StreamSpecification: { StreamEnabled: true, StreamViewType: 'KEYS_ONLY' } };
  await withDatabase({ storage, template, history: 1, clock: { virtual: start } }, async (db) => {
    await db.updateTimeToLive({ TableName, TimeToLiveSpecification: { Enabled: true, AttributeName: 'expiry' } });
    await put(db, 0, { expiry: start / 1000 + 60 });
  });
  storage.calls.length = 0;
  await reading({ storage, history: 1, clock: { virtual: start + 3_600_000 }, buckets: { bucket } }, async (db) => {
    const fork = await db.fork();
    for (const each of [db, fork]) await each.cluster.advance(60_000);
    assert.deepEqual([await ids(db), await ids(fork).finally(() => fork.close())], [[0], []]);
    const { Records } = await new Promise((resolve) =>
      db.streams.subscribe(TableName, resolve, { name: 'audit', startingPosition: 'TRIM_HORIZON' }),
    );
    assert.equal(Records.length, 1);
    const { TableArn } = (await db.describeTable({ TableName })).Table;
    const { ExportArn } = (await db.exportTableToPointInTime({ TableArn, S3Bucket: 'bucket' })).ExportDescription;
    const described = async () => (await db.describeExport({ ExportArn })).ExportDescription;
    await until(async () => (await described()).ExportStatus !== 'IN_PROGRESS');
    assert.equal((await described()).ItemCount, 1);
  });
  assert.deepEqual(writesOf(storage), []);
});

test('an incomplete backfill is completed in memory', async () => {
  const storage = LAYOUTS.locked(new Store());
  await fill({ storage }, 200, 0);
  await withDatabase({ storage }, (db) => {
    storage.before = (method) => method === 'get' && new Promise(() => {});
    return db.updateTable(ADD_INDEX);
  });
  Object.assign(storage, { before: undefined, calls: [] });
  assert.deepEqual([await reading({ storage }, (db) => ids(db, 'byId')), writesOf(storage)], [range(200), []]);
});
