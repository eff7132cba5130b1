// `import` and `copy` replace nothing without `--replace`, and a rerun continues where they stopped.

import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, rm } from 'node:fs/promises';
import { createServer } from 'node:http';
import { syncBuiltinESMExports } from 'node:module';
import os, { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { after, test } from 'node:test';
import { Snowglobe } from 'snowglobe';
import { kvTable, openKv } from 'snowglobe/kv';
import { defineTable } from 'snowglobe/schema';
import { Spool } from '../../../target/js/tools/cli/spool.js';
import { cli, tuningFlags } from '../../support/package.mjs';
import { runWarmCommand } from '../../support/warm-process.mjs';

const TableName = 'People';
const template = [defineTable(TableName, { key: ['id'] }), kvTable, { ...kvTable, TableName: 'Sessions' }];
const folder = await mkdtemp(join(tmpdir(), 'snowglobe-conflicts-'));
after(() => rm(folder, { recursive: true }));

const env = { HOME: folder, SNOWGLOBE_CACHE: join(folder, 'cache'), AWS_EC2_METADATA_DISABLED: 'true' };
const run = (args, input = '') => runWarmCommand(args, { env, input });
const scan = async (db) => (await db.documentClient().scan({ TableName })).Items.sort((a, b) => a.id.localeCompare(b.id));

/** `onRequest` receives each operation before the database does. */
async function endpoint(t, onRequest = () => {}) {
  const db = await Snowglobe.open({ storage: 'memory', template });
  const server = createServer(async (request, response) => {
    const body = Buffer.concat(await request.toArray());
    await onRequest(request.headers['x-amz-target'].split('.')[1], db);
    const reply = await db.httpEndpoint().exchange({ method: 'POST', path: '/', headers: request.headers, body });
    response.writeHead(reply.status).end(reply.body);
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  t.after(() => server.close() && db.close());
  const url = `http://127.0.0.1:${server.address().port}`;
  return { url, flags: ['--endpoint', url], copyFlags: ['--to', url], use: (work) => work(db) };
}

async function directory() {
  const path = await mkdtemp(join(folder, 'data-'));
  const use = async (work) => {
    await using db = await Snowglobe.open({ storage: { directory: path }, template });
    return await work(db);
  };
  await use(() => {});
  return { flags: ['--data', path], copyFlags: ['--data', path], use };
}

for (const open of [directory, endpoint]) {
  test(`${open.name}: an import stops at a key with other content, and skips equal items`, async (t) => {
    const { flags, use } = await open(t);
    const load = (input, ...more) => run(['import', '-', '--table', TableName, ...flags, ...more], input);
    const twice = await load('id,zip,n\nada,01067,1\nada,01067,1.0\nbo,,\nada,01067,2\ncy,,\n');
    assert.deepEqual(
      [twice.code, twice.stderr],
      [
        1,
        "snowglobe: stdin: line 5: line 3 already has the key id 'ada', with a difference in n (--replace keeps the last of them). " +
          'Imported 2 items; skipped 1 repeated row (line 3 after line 2). The table has lines 2 to 4\n',
      ],
    );
    const resumed = await load('id,zip,n\nada,01067,1\nbo,,\ncy,10115,\n');
    assert.match(resumed.stdout, /^Imported 1 item from stdin into People; skipped 2 items that the table already had$/m);

    // The column has only numbers, but the table has strings.
    const update = 'id,zip\ndi,20095\nada,10115\ned,\n';
    assert.match(
      (await load(update)).stderr,
      /line 3: the table already has the key id 'ada', with a difference in zip, n \(--replace .*\)\. Imported 1 item\. The table has line 2$/m,
    );
    const others = [{ id: 'bo' }, { id: 'cy', zip: '10115' }, { id: 'di', zip: '20095' }];
    assert.deepEqual(await use(scan), [{ id: 'ada', zip: '01067', n: 1 }, ...others]);
    assert.match((await load('id,n\nfay,1\ngus,XL\n')).stderr, /line 3: n is 'XL', but a number .*--types n=TYPE.* No items/);
    assert.equal((await load(update, '--replace')).code, 0);
    assert.deepEqual(await use(scan), [{ id: 'ada', zip: '10115' }, ...others, { id: 'ed' }]);
  });

  test(`${open.name}: a copy replaces items only with --replace`, async (t) => {
    const [source, target] = [await endpoint(t), await open(t)];
    const put = ({ use }, Item) => use((db) => db.documentClient().put({ TableName, Item }));
    const copy = (...more) => run(['copy', TableName, '--from', source.url, ...target.copyFlags, ...more]);
    for (const id of 'abc') await put(source, { id });
    await put(target, { id: 'b', note: 'local' });
    const stopped = await copy();
    assert.equal(stopped.code, 1);
    assert.match(stopped.stderr, /People: the table already has the key id 'b', with a difference in note\..* add --replace$/m);
    assert.ok((await target.use(scan)).some(({ note }) => note === 'local'));
    for (const flags of [['--replace'], []]) assert.equal((await copy(...flags)).code, 0);
    assert.deepEqual(await target.use(scan), await source.use(scan));
  });
}

test('a directory stores the same items as an endpoint, although it takes plain lines without a conversion', async (t) => {
  const values = [
    '""',
    '-0',
    '1.50',
    '1e-7',
    '1e+21',
    '9007199254740993',
    '{"SS":["a"]}',
    '[{"N":"5"}]',
    '{"S":"a"}',
    '[[],{},null]',
  ];
  values.push('{"constructor":1,"__proto__":{"a":true},"wrapperName":"Set"}');
  // Each value has a batch of its own, because one that needs the conversion affects its whole batch.
  const lines = values.flatMap((value, at) =>
    Array.from({ length: 25 }, (_, n) => `{"id":"${at}/${n}","__proto__":${value}}\n`),
  );
  const exports = [];
  for (const { flags } of [await directory(), await endpoint(t)]) {
    assert.equal((await run(['import', '-', '--table', TableName, ...flags], lines.join(''))).stderr, '');
    exports.push((await run(['export', '--table', TableName, '--format', 'dynamodb', ...flags])).stdout.split('\n').sort());
  }
  assert.equal(exports[0].length, lines.length + 1);
  assert.deepEqual(exports[0], exports[1]);
});

test("an import keeps a program's write that comes just before its own", async (t) => {
  const Item = { id: 'b', by: 'program' };
  const { flags, use } = await endpoint(
    t,
    (operation, db) => /Write/.test(operation) && db.documentClient().put({ TableName, Item }),
  );
  const { code, stderr } = await run(['import', '-', '--table', TableName, ...flags], 'id\na\nb\nc\n');
  assert.match(stderr, /line 3: the table already has the key id 'b'.* The table has line 2$/m);
  assert.deepEqual([code, await use(scan)], [1, [{ id: 'a' }, Item]]);
});

test('an edited item of a key-value store gets a new version, and an unchanged one keeps it', async () => {
  const { flags, use } = await directory();
  for (const table of ['SnowglobeKv', 'Sessions']) {
    const entry = () => use((db) => openKv(db, { table }).entry('theme'));
    const version = await use((db) => openKv(db, { table }).set('theme', 'light'));
    const { stdout: exported } = await run(['export', '--table', table, ...flags]);
    const load = async (input, ...more) => (await run(['import', '-', '--table', table, ...flags, ...more], input)).code;
    const edited = exported.replace('light', 'dark');
    assert.deepEqual([await load(exported), await load(edited), (await entry()).version], [0, 1, version]);
    assert.deepEqual([await load(exported, '--replace'), (await entry()).version], [0, version]);
    assert.deepEqual([await load(edited, '--replace'), await load(edited), (await entry()).value], [0, 0, 'dark']);
    assert.notEqual((await entry()).version, version);
  }
});

test('the strings of a key-value store do not turn an imported counter into a string', async () => {
  const { flags, use } = await directory();
  await use((db) => openKv(db).set('theme', 'light'));
  await run(['import', '-', '--table', kvTable.TableName, ...flags], 'pk,sk,val\nvisits,visits,5\n');
  assert.equal(await use((db) => openKv(db).get('visits')), 5);
});

test('a pipe that finds no room for its temporary file names the remedy', async (t) => {
  const missing = join(folder, 'missing');
  t.mock.method(os, 'tmpdir', () => missing);
  syncBuiltinESMExports();
  t.after(() => {
    t.mock.restoreAll();
    syncBuiltinESMExports();
  });
  const spool = new Spool();
  await spool.append(new Uint8Array(32 * 2 ** 20));
  await assert.rejects(spool.append(new Uint8Array(1)), /temporary file in .*missing .*Set (TMPDIR|TEMP) to/);
});

test('an interrupted import says what it has stored', {
  skip: process.platform === 'win32' && 'not applicable: signals',
}, async (t) => {
  const writing = Promise.withResolvers();
  const { flags, use } = await endpoint(t, (operation) => /Write/.test(operation) && writing.resolve());
  const child = spawn(process.execPath, [...tuningFlags, cli, 'import', '-', '--table', TableName, ...flags], { env });
  t.after(() => child.kill());
  // The input stays open. The blank lines fill the part from which the format is detected.
  child.stdin.write(
    `${Array.from({ length: 30 }, (_, n) => `{"id":"${n}"}\n`).join('')}${`${' '.repeat(1_023)}\n`.repeat(4_100)}`,
  );
  await writing.promise;
  child.kill('SIGINT');
  const [stderr, [code]] = await Promise.all([text(child.stderr), once(child, 'close')]);
  assert.match(stderr, /^snowglobe: stdin: interrupted\. Imported 30 items\. The table has lines 1 to 30$/m);
  assert.deepEqual([code, (await use(scan)).length], [1, 30]);
});
