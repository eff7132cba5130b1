// The creation of a database in a directory needs its bucket, and no live history there. tests/js/cli/lost-disk.test.mjs runs the printed commands.

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { rm, writeFile } from 'node:fs/promises';
import { describe, test } from 'node:test';
import { inspect } from 'node:util';
import { openKv } from 'snowglobe/kv';
import { MemoryBucket } from '../../support/memory-bucket.mjs';
import { ID_TABLE } from '../../support/storage.mjs';
import { load } from '../support/compiled.mjs';
import { codes, setUp, TableName } from './histories-support.mjs';
import { never, Snowglobe } from './shipping-support.mjs';

const { DirectoryStorage, DurableObjectStorage, S3Storage } = await load('entries/node.js');
const { lossOf, lostDatabase } = await load('deployments/archive/advice.js');

const KEY = new Uint8Array(32).fill(7);
const MISSING = { reason: 'taken', message: /is missing in .*, but its archive has items/ };
const METHODS = ['get', 'list', 'put', 'create', 'delete', 'batch'];

const countOf = async (db) => (await db.scan({ TableName })).Count;
const refusalOf = (opening) => opening.then(assert.fail, (error) => error);
const replacesOf = ({ message }) => /add replaces: '(.+?)' to the option archive/.exec(message)[1];
const denied = () => Promise.reject(Object.assign(new Error('wrong credentials'), { code: 'EACCES' }));

/** Returns a function that repairs it. */
function breakBucket(bucket, call, methods = METHODS) {
  const intact = { ...bucket };
  for (const method of methods) bucket[method] = call;
  return () => Object.assign(bucket, intact);
}

describe('a lost directory', () => {
  for (const followers of [false, true]) {
    test(`${followers ? 'with' : 'without'} followers does not open until it is restored`, async (t) => {
      const site = await setUp(t);
      const options = { storage: { directory: site.pathOf('data'), followers } };
      const incarnation = await site.closed('data', 3, options);
      await rm(site.pathOf('data'), { recursive: true });
      const files = await site.files(/./);
      for (const _ of [1, 2]) await assert.rejects(site.open('data', options), MISSING);
      assert.deepEqual(await site.files(/./), files);
      await (await site.restore('data', { incarnation }, options)).close();
      const db = await site.open('data', options);
      await site.write(db);
      assert.deepEqual([await countOf(db), await codes(db), await site.count(), site.logged], [4, [], 4, []]);
    });
  }

  test('does not open after a script without the option has created its tables, until it is restored', async (t) => {
    const site = await setUp(t);
    const incarnation = await site.closed('data', 3);
    await rm(site.pathOf('data'), { recursive: true });
    await site.withoutArchive('data', 0);
    for (const _ of [1, 2]) await assert.rejects(site.open('data'), MISSING);
    await (await site.restore('data', { incarnation }, { archive: false, template: undefined })).close();
    const db = await site.open('data');
    await site.write(db);
    assert.deepEqual([await countOf(db), await codes(db), await site.count()], [4, [], 4]);
  });

  test('is not assumed of a database that has items, or that is archived already', async (t) => {
    const bucket = new MemoryBucket();
    const site = await setUp(t, bucket);
    await site.withoutArchive('empty', 0);
    await site.closed('empty', 0);
    await site.closed('data', 3);
    await site.withoutArchive('filled', 1);
    assert.deepEqual(await codes(await site.open('filled')), ['archiveConflict']);
    breakBucket(bucket, denied);
    assert.equal(await countOf(await site.open('empty')), 0);
  });

  test('opens after a restore to a time without items', async (t) => {
    const site = await setUp(t);
    const lost = await site.open('lost');
    const at = await site.write(lost, 0);
    await site.write(lost);
    await lost.close();
    await (await site.restore('data', { at }, { archive: false })).close();
    assert.equal(await countOf(await site.open('data')), 0);
  });

  test('cannot take its archive along', async (t) => {
    const site = await setUp(t);
    const at = (path) => ({ archive: { storage: { directory: site.pathOf(path) } } });
    for (const path of ['data', 'data/archive'])
      await assert.rejects(site.open('data', at(path)), /is inside the database's directory/);
    await site.closed('data', 1, at('data-archive'));
    await site.withoutArchive('existing', 1);
    assert.equal(await countOf(await site.open('existing', at('existing/archive'))), 1);
  });

  test('fails each call of openKv(), which continues after the restore', async (t) => {
    const site = await setUp(t);
    const options = { name: 'kv', storage: { directory: site.pathOf('data') }, archive: { storage: new MemoryBucket() } };
    const first = openKv(options);
    await first.set('fruit', 'apples');
    await first.close();
    await rm(site.pathOf('data'), { recursive: true });
    const kv = openKv(options);
    t.after(() => kv.close());
    const { message } = await refusalOf(kv.get('fruit'));
    const call = new Function('Snowglobe', 'options', `return ${/^ {2}await (.+)$/m.exec(message)[1]}`);
    await (await call(Snowglobe, options)).close();
    site.pass(60_000);
    assert.equal(await kv.get('fruit'), 'apples');
  });

  test('keeps no data key of the opening that was refused, and shows no key', async (t) => {
    const site = await setUp(t);
    await site.closed('lost', 1);
    const error = await refusalOf(site.open('data', { encryptionKey: KEY }));
    assert.match(error.message, /the key as SNOWGLOBE_ENCRYPTION_KEY/);
    assert.doesNotMatch(inspect(error, { showHidden: true, depth: null }), /7, 7|0707|BwcH/);
    assert.equal(await countOf(await site.restore('data')), 1);
  });

  test('does not open after a restore that has failed', async (t) => {
    const site = await setUp(t);
    await site.closed('lost', 1);
    await assert.rejects(site.restore('data', { at: 1_000 }), { name: 'InvalidRestoreTimeException' });
    await assert.rejects(site.open('data'), MISSING);
  });

  test('starts afresh in place of the history that the option names, which stays restorable', async (t) => {
    const site = await setUp(t);
    const lost = await site.closed('lost', 3);
    const replaces = replacesOf(await refusalOf(site.open('data')));
    for (const count of [1, 2]) {
      const db = await site.open('data', { replaces });
      await site.write(db);
      assert.deepEqual([await countOf(db), await codes(db)], [count, []]);
      await db.close();
    }
    await site.pruneAfter(36);
    assert.deepEqual([await site.count(), await site.count({ incarnation: lost })], [2, 3]);
    await assert.rejects(site.open('after the next loss', { replaces }), MISSING);
  });

  test('with several histories is offered each, and can replace all', async (t) => {
    const site = await setUp(t);
    await site.create('second');
    const incarnations = [await site.closed('first', 1), await site.closed('second', 2)].sort();
    const error = await refusalOf(site.open('data'));
    assert.deepEqual(error.message.match(/(?<=--incarnation )\S+/g), incarnations);
    await site.closed('data', 1, { replaces: replacesOf(error) });
    assert.deepEqual(await site.states(), ['replaced ok', 'replaced ok', 'live ok']);
  });

  test('that starts afresh serves a follower without the option', async (t) => {
    const site = await setUp(t);
    const storage = { directory: site.pathOf('data'), followers: true };
    const owner = await site.open('data', { storage, replaces: await site.closed('lost', 3) });
    await site.write(owner);
    assert.equal(await countOf(await site.open('data', { storage })), 1);
  });
});

describe('a new database opens', () => {
  const BEFORE = {
    'beside another name': (site) => site.closed('other', 1, { name: 'other' }),
    'after one that never had items': (site) => site.closed('lost', 0),
    'after a deletion': (site) => site.closed('data', 1).then(() => site.delete('data')),
    'after the deletion of a restored database': async (site) => {
      await site.closed('lost', 1);
      await site.write(await site.restore('data'));
      await site.delete('data');
    },
  };
  for (const [name, prepare] of Object.entries(BEFORE)) {
    test(name, async (t) => {
      const site = await setUp(t);
      await prepare(site);
      const db = await site.open('data');
      await site.write(db);
      assert.deepEqual([await codes(db), await site.count(), await site.files(/probe/)], [[], 1, []]);
    });
  }
});

describe('a bucket', () => {
  const FAULTS = {
    'rejects the credentials': [denied, METHODS, { reason: 'denied', message: /not created.*wrong credentials/ }],
    'can only be read': [denied, ['put', 'create'], { reason: 'denied', message: /not created.*wrong credentials/ }],
    hangs: [never, METHODS, { reason: 'failed', message: /not created.*did not respond/ }],
  };
  for (const [name, [call, methods, error]] of Object.entries(FAULTS)) {
    test(`that ${name} fails a creation, and no later opening`, async (t) => {
      const bucket = new MemoryBucket();
      const site = await setUp(t, bucket);
      const followed = { storage: { directory: site.pathOf('followed'), followers: true }, name: 'followed' };
      const databases = { data: {}, followed, unwritten: { name: 'unwritten', template: undefined, encryptionKey: KEY } };
      let repair = breakBucket(bucket, call, methods);
      const readTimeoutMs = call === never ? 200 : undefined;
      for (const [directory, options] of Object.entries(databases))
        await assert.rejects(site.open(directory, { ...options, readTimeoutMs }), error);
      repair();
      for (const [directory, options] of Object.entries(databases)) await (await site.open(directory, options)).close();
      repair = breakBucket(bucket, call, methods);
      for (const [directory, options] of Object.entries(databases)) await site.open(directory, options);
      // The checks in flight end with the databases.
      repair();
    });
  }

  test('in a directory that cannot be created fails a creation, also with restoreIfEmpty', async (t) => {
    const site = await setUp(t);
    await writeFile(site.pathOf('file'), '');
    for (const restoreIfEmpty of [false, true]) {
      const archive = { storage: { directory: site.pathOf('file/bucket') }, restoreIfEmpty };
      await assert.rejects(site.open('data', { archive, readTimeoutMs: 200 }), { name: 'StorageError' });
    }
  });

  test('that fails does not stop an existing database from getting it, which is critical until its first upload', async (t) => {
    const bucket = new MemoryBucket();
    const site = await setUp(t, bucket);
    await site.withoutArchive('data', 1);
    const repair = breakBucket(bucket, denied);
    const db = await site.open('data');
    const severities = async () => (await db.status()).problems.map(({ code, severity }) => `${code} ${severity}`);
    await assert.rejects(site.write(db));
    assert.deepEqual(await severities(), ['archiveFailing critical']);
    repair();
    await site.write(db);
    assert.deepEqual(await severities(), []);
    breakBucket(bucket, denied);
    await assert.rejects(site.write(db));
    assert.deepEqual(await severities(), ['archiveFailing warning']);
  });
});

test('the command names an S3 bucket as the command line takes it', () => {
  const offers = [{ incarnation: 'ID', summary: '' }];
  const adviceOf = (url, name = 'shop') =>
    lostDatabase(lossOf({ name, storage: { directory: '/data' }, archive: { storage: new S3Storage({ url }) } }, offers))
      .message.split('\n')[2]
      .trim();
  const command = 'npx snowglobe restore --archive s3://backups --from shop --data /data --incarnation ID';
  assert.equal(adviceOf('https://backups.s3.eu-west-1.amazonaws.com'), `AWS_REGION=eu-west-1 ${command}`);
  assert.equal(adviceOf('http://127.0.0.1:8333/backups/'), `AWS_ENDPOINT_URL_S3=http://127.0.0.1:8333 ${command}`);
  assert.match(adviceOf('https://backups.store.example'), /^await Snowglobe.restore\(/);
  assert.match(adviceOf('http://127.0.0.1/backups', '-shop'), / --from=-shop /);
  assert.match(adviceOf('http://127.0.0.1/backups', 'f'.repeat(64)), / --name f{64} /);
});

test('replaces is validated, and requires a directory', async (t) => {
  const site = await setUp(t);
  const replaces = '01a2b3c4d5e6-01234567';
  await assert.rejects(site.open('data', { replaces: true }), { name: 'TypeError', message: /archive.replaces/ });
  await assert.rejects(site.open('data', { replaces, restoreIfEmpty: true }), { name: 'TypeError', message: /restoreIfEmpty/ });
  const storage = new DurableObjectStorage({ list: async () => new Map() });
  await assert.rejects(site.open('data', { replaces, storage }), { name: 'TypeError', message: /Durable Object/ });
});

test('the directory and the bucket of tests/released/archive-creation.mjs keep their meaning', async (t) => {
  const fixture = JSON.parse(readFileSync(new URL('../../released/archive-creation.json', import.meta.url)));
  const decoded = (values) => Object.entries(values).map(([key, value]) => [key, new Uint8Array(Buffer.from(value, 'base64'))]);
  const bucket = new MemoryBucket(decoded(fixture.bucket));
  const site = await setUp(t, bucket);
  const storage = await DirectoryStorage.open(site.pathOf('data'));
  for (const [key, value] of decoded(fixture.directory)) await storage.put(key, value);
  await storage.close();
  await (await site.open('beside the probe', { template: undefined })).close();
  const repair = breakBucket(bucket, denied);
  const db = await site.open('data', { template: ID_TABLE });
  repair();
  await site.write(db);
  assert.deepEqual([await codes(db), await site.count()], [[], 1]);
});
