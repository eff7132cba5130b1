// The commands for archives and encrypted databases, on directories. tests/runtimes/server-drill.test.mjs has S3.

import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { cp, mkdtemp, readdir, rm, truncate, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { pathToFileURL } from 'node:url';
import { Snowglobe } from 'snowglobe';
import { incompressibleString } from '../../support/incompressible.mjs';
import { serveDatabase, startServer } from '../../support/server.mjs';
import { ID_TABLE } from '../../support/storage.mjs';
import { runWarmCommand } from '../../support/warm-process.mjs';
import { load } from '../support/compiled.mjs';

const { parseCommand } = await load('tools/cli/serve/options.js');
const { archiveStorage } = await load('tools/cli/archive/location.js');
const { bucketUrl } = await load('tools/cli/archive/s3.js');

const { TableName } = ID_TABLE;
const DAY_MS = 86_400_000;
const [KEY, NEW_KEY] = [1, 2].map((byte) => Buffer.alloc(32, byte));
const withKeys = (...keys) => ({ SNOWGLOBE_ENCRYPTION_KEY: keys.map((key) => key.toString('base64')).join() });
const put = (db, id, text = '') => db.documentClient().put({ TableName, Item: { id, text } });

async function places(t) {
  const folder = await mkdtemp(join(tmpdir(), 'snowglobe-'));
  t.after(() => rm(folder, { recursive: true, force: true }));
  return { folder, data: join(folder, 'data'), bucket: join(folder, 'my bucket'), copy: join(folder, 'copy') };
}

async function archived({ data, bucket }, options, write = (db) => put(db, 1)) {
  const db = await Snowglobe.open({
    storage: { directory: data },
    archive: { storage: { directory: bucket } },
    template: ID_TABLE,
    ...options,
  });
  try {
    await db.flushArchive();
    await write(db);
    await db.flushArchive();
  } finally {
    await db.close();
  }
}

async function check(args, code, pattern, env) {
  const { code: actual, stdout, stderr } = await runWarmCommand(args, { env: { ...process.env, ...env } });
  assert.equal(actual, code, stderr);
  assert.match(stdout + stderr, pattern);
  return stdout + stderr;
}

async function itemCount(directory, options) {
  const db = await Snowglobe.open({ storage: { directory }, ...options });
  return (await db.describeTable({ TableName }).finally(() => db.close())).Table.ItemCount;
}

test('with several histories, restore fails and prints the command for each', async (t) => {
  t.mock.method(console, 'error', () => {});
  const { folder, data, bucket, copy } = await places(t);
  await archived({ data, bucket }, {}, (db) => Promise.all([1, 2, 3].map((id) => put(db, id))));
  const second = join(folder, 'second');
  const unarchived = await Snowglobe.open({ storage: { directory: second }, template: ID_TABLE });
  await put(unarchived, 9).finally(() => unarchived.close());
  await archived({ data: second, bucket });
  const output = await check(['restore', '--archive', bucket, '--data', copy], 1, /nothing was restored.*several histories/);
  const commands = [...output.matchAll(/^ {2}(?:npx )?snowglobe (.+)$/gm)].map(([, words]) => words);
  assert.deepEqual([commands.length, existsSync(copy)], [2, false]);
  const args = commands[0].match(/'.*?'|".*?"|\S+/g).map((word) => word.replace(/^['"](.*)['"]$/, '$1'));
  await check(args, 0, /^Restored/);
  assert.equal(await itemCount(copy), 3);
});

test("restore keeps the source's name, unless it is the ID of an object", async (t) => {
  for (const [source, flags, name] of [
    ['shop', [], 'shop'],
    ['shop', ['--name', 'other'], 'other'],
    ['f'.repeat(64), [], 'snowglobe'],
  ]) {
    const { data, bucket, copy } = await places(t);
    await archived({ data, bucket }, { name: source });
    const output = await check(['restore', '--archive', bucket, '--data', copy, ...flags], 0, /^Restored/);
    assert.deepEqual([await itemCount(copy, { name }), output.includes('Its name is now')], [1, name !== source]);
  }
});

test('serve uploads the last writes at shutdown, and fails if it cannot', async (t) => {
  const { folder, data, bucket, copy } = await places(t);
  await archived({ data, bucket });
  const serveAndPut = async (location, id) => {
    const server = await startServer('--data', data, '--archive', location, '--archive-interval-ms', '3600000');
    t.after(() => server.stop('SIGKILL'));
    const headers = { 'x-amz-target': 'DynamoDB_20120810.PutItem', 'content-type': 'application/x-amz-json-1.0' };
    const response = await fetch(server.endpoint, {
      method: 'POST',
      headers,
      body: JSON.stringify({ TableName, Item: { id: { N: id } } }),
    });
    assert.equal(response.status, 200, await response.text());
    return `${(await server.stop()).code} ${server.complaints()}`;
  };
  await writeFile(join(folder, 'file'), '');
  assert.match(await serveAndPut(join(folder, 'file', 'bucket'), '2'), /^1 .*the latest writes are only in .*ENOTDIR/s);
  assert.equal(await serveAndPut(pathToFileURL(bucket).href, '3'), '0 ');
  await check(['restore', '--archive', bucket, '--data', copy], 0, /Restored snowglobe as of 2/);
  assert.equal(await itemCount(copy), 3);
  await check(['restore', '--archive', bucket, '--data', data], 1, /items/);
});

test('--archive-restart archives a directory that was rolled back', { timeout: 120_000 }, async (t) => {
  const { data, bucket, copy } = await places(t);
  await archived({ data, bucket });
  await cp(data, copy, { recursive: true });
  await archived({ data, bucket }, {}, (db) => put(db, 2));
  await assert.rejects(
    archived({ data: copy, bucket }, {}, (db) => put(db, 3)),
    { reason: 'taken' },
  );
  const server = await startServer('--data', copy, '--archive', bucket, '--archive-restart');
  t.after(() => server.stop('SIGKILL'));
  while ((await readdir(join(bucket, '_databases', 'snowglobe'))).length < 2) await sleep(50, undefined, { signal: t.signal });
  assert.equal((await server.stop()).code, 0, server.complaints());
});

test('restore needs a source and its key, and resumes', async (t) => {
  const { bucket, copy, data } = await places(t);
  await archived({ data: `${data}-other`, bucket }, { name: 'other' });
  await archived({ data, bucket }, { name: 'shop', encryptionKey: KEY }, async (db) => {
    for (let id = 0; id < 20; id += 1) {
      await put(db, id, incompressibleString(200_000, id));
      await db.flushArchive();
    }
  });
  const restore = ['restore', '--archive', bucket, '--data', copy];
  await check(restore, 2, /--from is required.*other, shop/);
  restore.push('--from', 'shop');
  await check(restore, 1, /is encrypted.*--key-file/s);
  await check([...restore, '--at', '2001-01-01T00:00Z'], 1, /earliest restorable time/, withKeys(KEY));
  assert.equal(existsSync(copy), false);
  const onProgress = ({ progress }) => assert.ok(progress < 0.4, 'interrupted');
  const source = { archive: { storage: { directory: bucket } }, from: 'shop', onProgress };
  await assert.rejects(
    Snowglobe.restore(source, { name: 'shop', storage: { directory: copy }, encryptionKey: KEY }),
    /interrupted/,
  );
  await check(restore, 0, /Restored shop.*resuming at \d\d %/s, withKeys(NEW_KEY, KEY));
  assert.equal(await itemCount(copy, { name: 'shop', encryptionKey: NEW_KEY }), 20);
});

test('prune moves the window of an idle database, and verify names a damaged value', async (t) => {
  const { bucket, data } = await places(t);
  const start = Date.now() - 10 * DAY_MS;
  let now = start;
  await archived({ data, bucket }, { name: 'idle', clock: () => now }, (db) => {
    now += DAY_MS;
    return put(db, 1);
  });
  const archive = (...args) => ['archive', ...args, '--archive', bucket];
  const from = (time) => new RegExp(`restorable from ${new Date(time).toISOString()}`);
  await check(archive('prune'), 0, /idle: deleted 0 values/);
  await check(archive('list'), 0, from(start));
  await check(archive('prune', '--days', '2'), 0, /idle: deleted/);
  await check(archive('list'), 0, from(now));

  await archived({ data: `${data}-broken`, bucket }, { name: 'broken' });
  const log = (await readdir(bucket, { recursive: true }))
    .filter((name) => /^broken.*log.\w+$/.test(name))
    .sort()
    .at(-1);
  await truncate(join(bucket, log), 20);
  const report = await check(archive('verify'), 1, /idle .* checked.*latest time that can be restored.*1 of 2 archives/s);
  assert.ok(report.includes(`"${log.replaceAll('\\', '/')}" is damaged`), report);
  await check(['archive', 'verify', '--archive', data], 1, /has no archived database/);
});

test('copy, import and export take keys, and an export does not rotate them', async (t) => {
  const { folder, data } = await places(t);
  const source = await Snowglobe.open({ storage: 'memory', template: ID_TABLE });
  const server = await serveDatabase(source);
  t.after(() => server.stop().then(() => source.close()));
  await put(source, 1);
  await check(['copy', TableName, '--from', server.endpoint, '--data', data], 0, /1 item/, withKeys(KEY));
  const [table, file] = [['--table', TableName, '--data', data], join(folder, 'items.jsonl')];
  await writeFile(file, '{"id":2}\n');
  await check(['import', file, ...table], 1, /is encrypted/);
  await check(['import', file, ...table], 2, /contains no key/, withKeys());
  await check(['import', file, ...table], 0, /1 item/, withKeys(KEY));
  await check(['export', ...table], 0, /"id":2/, withKeys(NEW_KEY, KEY));
  assert.equal(await itemCount(data, { encryptionKey: KEY }), 2);
  assert.doesNotMatch(await check(['export', ...table, '--key-file', KEY.toString('hex')], 2, /Pass its path/), /0101/);
});

test('serve rejects flags that an archive cannot combine with', () => {
  const parse = (flags) => () => parseCommand(`serve ${flags}`.split(' '));
  for (const flag of ['--read-only', '--regions a,b', '--separate-databases'])
    assert.throws(parse(`--data d --archive a ${flag}`), /--archive and --\S+ are mutually exclusive/);
  for (const flag of ['--archive a', '--key-file k']) assert.throws(parse(flag), /requires --data/);
  assert.throws(parse('--data d --archive-days 7'), /requires --archive/);
  assert.throws(parse('--data d --archive a --archive-days 0'), /must be an integer from 1/);
});

test('a mistyped URL is not taken for a directory', async () => {
  for (const location of [
    '',
    's3:/shop',
    's3://',
    's3://id:hunter2@shop',
    's3://shop/a?b',
    's3://shop//a',
    'r2://shop',
    'file://backup',
  ])
    await assert.rejects(
      archiveStorage(location),
      ({ message }) => /^--archive/.test(message) && !/hunter2/.test(message),
      location,
    );
  assert.deepEqual(await archiveStorage('C:/backup'), { directory: 'C:/backup' });
  assert.equal(bucketUrl('shop', 'eu-west-1'), 'https://shop.s3.eu-west-1.amazonaws.com');
  assert.equal(bucketUrl('my.shop', 'cn-north-1'), 'https://s3.cn-north-1.amazonaws.com.cn/my.shop');
});
