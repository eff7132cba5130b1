// `snowglobe verify` and `snowglobe salvage`, on a directory with a flipped bit.

import assert from 'node:assert/strict';
import { mkdtemp, readdir, readFile, rm, stat, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { DynamoDB } from '@aws-sdk/client-dynamodb';
import { DirectoryStorage, Snowglobe } from 'snowglobe';
import { incompressibleString } from '../../support/incompressible.mjs';
import { startServer } from '../../support/server.mjs';
import { ID_TABLE } from '../../support/storage.mjs';
import { runWarmCommand } from '../../support/warm-process.mjs';

const { TableName } = ID_TABLE;
const ITEMS = 500;

const cli = (...args) => runWarmCommand(args);

async function filled(t, options) {
  const folder = await mkdtemp(join(tmpdir(), 'snowglobe-'));
  t.after(() => rm(folder, { recursive: true, force: true }));
  const data = join(folder, 'data');
  const db = await Snowglobe.open({ storage: { directory: data }, ...options });
  const doc = db.documentClient();
  await db.createTable(ID_TABLE);
  await Promise.all(
    Array.from({ length: ITEMS }, (_, id) => doc.put({ TableName, Item: { id, text: incompressibleString(500, id) } })),
  );
  await db.compact();
  await doc.put({ TableName, Item: { id: -1 } });
  await db.close();
  return { folder, data, to: join(folder, 'copy') };
}

/** All values, after `change` has seen the storage. */
async function contents(directory, change) {
  const storage = await DirectoryStorage.open(directory);
  await change?.(storage);
  const entries = await Promise.all((await storage.list('')).map(async (key) => [key, await storage.get(key)]));
  await storage.close();
  return entries;
}

async function flipBit(storage) {
  const [key] = await storage.list('snowglobe/segment/');
  const value = await storage.get(key);
  value[value.length >> 1] ^= 1;
  await storage.put(key, value);
}

test('serve logs a damaged block once, whether a request or a live query finds it', async (t) => {
  const { data } = await filled(t);
  const [segment] = (await contents(data, flipBit)).find(([key]) => key.includes('/segment/'));
  const credentials = { accessKeyId: 'any', secretAccessKey: 'any' };
  const scan = async (endpoint) => {
    const client = new DynamoDB({ endpoint, region: 'local-1', credentials, maxAttempts: 1 });
    await assert.rejects(client.scan({ TableName }), { name: 'InternalServerError' });
  };
  const statements = async (endpoint) => {
    const client = new DynamoDB({ endpoint, region: 'local-1', credentials, maxAttempts: 1 });
    for (let first = 0; first < ITEMS; first += 25) {
      const Statements = Array.from({ length: 25 }, (_, n) => ({ Statement: `SELECT id FROM Things WHERE id = ${first + n}` }));
      await client.batchExecuteStatement({ Statements }).catch(({ name }) => assert.equal(name, 'InternalServerError'));
    }
  };
  const live = async (endpoint) => {
    const response = await fetch(
      `${endpoint}/_snowglobe/live?${new URLSearchParams({ query: JSON.stringify({ TableName }) })}`,
    );
    assert.match(await response.text(), /InternalServerError/);
  };
  for (const reads of [
    [statements, scan],
    [live, live],
  ]) {
    const server = await startServer('--data', data);
    t.after(() => server.stop());
    for (const read of reads) await read(server.endpoint);
    await server.stop();
    const cause = `the segment "${segment}" is damaged or missing. Run snowglobe verify to see what is affected`;
    assert.equal(server.complaints(), `snowglobe: the table Things in ${data} cannot be read: ${cause}\n`);
  }
});

test('verify names the damaged table, and salvage copies the rest and counts the loss', async (t) => {
  const { data, to } = await filled(t);
  assert.deepEqual(await cli('verify', '--data', data), { code: 0, stdout: 'No problems found\n', stderr: '' });
  const damaged = await contents(data, flipBit);
  const verified = await cli('verify', '--data', data);
  const [segment] = damaged.find(([key]) => key.includes('/segment/'));
  assert.deepEqual(
    [verified.code, verified.stdout],
    [1, `Things, items: a block is damaged or missing, first in ${segment}\n`],
  );

  const salvaged = await cli('salvage', '--data', data, '--to', to);
  assert.equal(salvaged.code, 3, salvaged.stderr);
  const lost = Number(/^Things: (\d+) writes could not be read; the copy has \1 items fewer\n/.exec(salvaged.stdout)?.[1]);
  assert.ok(lost > 0 && lost < 20, salvaged.stdout);
  assert.deepEqual(await contents(data), damaged, 'the original is unchanged');

  const db = await Snowglobe.open({ storage: { directory: to } });
  const { Items } = await db.documentClient().scan({ TableName });
  assert.deepEqual([Items.length, Items.some(({ id }) => id === -1), await db.verify()], [ITEMS + 1 - lost, true, []]);
  await db.close();
  assert.match((await cli('salvage', '--data', data, '--to', to)).stderr, /is not empty/);
  // After the first, the loss is in the past.
  for (const code of [3, 0]) assert.equal((await cli('salvage', '--data', data, '--in-place')).code, code);
});

test('verify reports a damaged checkpoint, although the previous one has replaced it', async (t) => {
  const { data } = await filled(t);
  const options = { storage: { directory: data } };
  const writer = await Snowglobe.open(options);
  for (const id of [1, 2, 3])
    await writer.documentClient().put({ TableName, Item: { id, text: incompressibleString(300_000, id) } });
  await writer.close();
  await contents(data, async (storage) => storage.put((await storage.list('snowglobe/manifest/')).at(-1), new Uint8Array(20)));
  const { code, stdout } = await cli('verify', '--data', data);
  assert.equal(code, 1);
  assert.match(stdout, /^The latest checkpoint cannot be read/);

  t.mock.method(console, 'warn', () => {});
  const db = await Snowglobe.open(options);
  await db.compact();
  await db.close();
  assert.equal((await cli('verify', '--data', data)).code, 0);
});

test('salvage cuts a damaged journal off, and leaves nothing behind if it fails', async (t) => {
  const { folder, data, to } = await filled(t);
  const first = await Snowglobe.open({ storage: { directory: data } });
  for (const id of [-2, -3]) await first.documentClient().put({ TableName, Item: { id } });
  await first.close();
  const flip = (kind) => async (storage) => {
    const key = (await storage.list(`snowglobe/${kind}/`)).at(-1);
    const value = await storage.get(key);
    value[36] ^= 3;
    await storage.put(key, value);
  };
  await contents(data, flip('journal'));
  const { code, stdout } = await cli('salvage', '--data', data, '--to', to);
  assert.match(stdout, /^The journal is damaged: .* are lost\nCopied [^.]*$/);
  assert.equal(code, 3);
  const db = await Snowglobe.open({ storage: { directory: to } });
  assert.equal((await db.documentClient().scan({ TableName })).Count, ITEMS + 1);
  await db.close();

  await contents(data, flip('manifest'));
  const other = join(folder, 'other');
  assert.deepEqual([(await cli('salvage', '--data', data, '--to', other)).code, await readdir(other)], [1, []]);
});

test('an export replaces its file only if it is complete, and keeps modes and links', async (t) => {
  const { folder, data } = await filled(t);
  const [out, link] = [join(folder, 'items'), join(folder, 'link')];
  const exportTo = (path) => cli('export', '--data', data, '--table', TableName, '--out', path);
  const lines = async () => (await readFile(out, 'utf8')).trim().split('\n').length;
  await symlink(out, link);
  for (const path of [link, out]) {
    await writeFile(out, '', { mode: 0o640 });
    const { mode } = await stat(out);
    await exportTo(path);
    assert.deepEqual([await lines(), (await stat(out)).mode], [ITEMS + 1, mode]);
  }
  await contents(data, flipBit);
  for (const path of [out, join(folder, 'new.gz')])
    assert.match((await exportTo(path)).stderr, /cannot be read\nRun 'snowglobe verify'/);
  assert.deepEqual([await lines(), (await readdir(folder)).sort()], [ITEMS + 1, ['data', 'items', 'link']]);
});

test('commands find the only database, and state their limits without followers', async (t) => {
  const { folder, data, to } = await filled(t, { name: 'shop' });
  assert.equal((await cli('verify', '--data', data)).code, 0);
  const salvaged = await cli('salvage', '--data', data, '--to', to);
  assert.deepEqual([salvaged.code, /Nothing was lost/.test(salvaged.stdout)], [0, true]);
  const archive = { storage: { directory: join(folder, 'archive') } };
  const db = await Snowglobe.open({ name: 'shop', storage: { directory: data }, archive });
  await db.flushArchive();
  assert.match((await cli('status', '--data', data)).stdout, /status of a read-only opening/);
  assert.match((await cli('salvage', '--data', data, '--in-place')).stderr, /process \d+\. Close the database everywhere/);
  await db.close();
  const items = join(folder, 'items.jsonl');
  await writeFile(items, '{"id":1}');
  assert.match((await cli('import', items, '--data', data, '--table', TableName)).stderr, /not backed up/);
});

test('commands that write print the name that they have chosen first', async (t) => {
  const { folder, data } = await filled(t, { name: 'shop' });
  const items = join(folder, 'items.jsonl');
  await writeFile(items, '{"id":1}');
  const importInto = (table, ...flags) => cli('import', items, '--replace', '--data', data, '--table', table, ...flags);
  const notice = /^Using the database "shop"/;
  const [imported, failed] = [await importInto(TableName), await importInto('Missing')];
  assert.deepEqual([imported.code, failed.code], [0, 1]);
  for (const { stderr } of [imported, failed, await cli('salvage', '--data', data, '--in-place')]) assert.match(stderr, notice);
  for (const { stderr } of [await importInto(TableName, '--name', 'shop'), await cli('verify', '--data', data)])
    assert.doesNotMatch(stderr, notice);
});

test('an encrypted database needs its key', async (t) => {
  const encryptionKey = new Uint8Array(32).fill(7);
  const { folder, data, to } = await filled(t, { encryptionKey });
  const keyFile = join(folder, 'key');
  await writeFile(keyFile, encryptionKey);
  assert.match((await cli('verify', '--data', data)).stderr, /is encrypted/);
  assert.equal((await cli('verify', '--data', data, '--key-file', keyFile)).code, 0);
  assert.match((await cli('salvage', '--data', data, '--to', to, '--key-file', keyFile)).stdout, /Nothing was lost/);
});

test('a missing database is an error, and is not created', async (t) => {
  const { data, to } = await filled(t);
  assert.match((await cli('verify', '--data', to)).stderr, /is not a database directory/);
  assert.match((await cli('verify', '--data', data, '--name', 'other')).stderr, /has no database named "other"/);
  assert.deepEqual([(await cli('verify')).code, (await cli('salvage', '--data', data)).code], [2, 2]);
});

test('serve --read-only and verify need no lock', async (t) => {
  const { data } = await filled(t);
  const owner = await DirectoryStorage.open(data);
  const server = await startServer('--data', data, '--read-only');
  t.after(() => server.stop());
  const credentials = { accessKeyId: 'any', secretAccessKey: 'any' };
  const client = new DynamoDB({ endpoint: server.endpoint, region: 'local-1', credentials });
  await assert.rejects(client.deleteTable({ TableName }), { name: 'AccessDeniedException' });
  assert.equal((await client.scan({ TableName, Select: 'COUNT' })).Count, ITEMS + 1);
  assert.equal((await cli('verify', '--data', data)).code, 0);
  assert.match((await cli('serve', '--read-only')).stderr, /--read-only requires --data/);
  await owner.close();
});
