// `snowglobe import` and `snowglobe export`: items between files and tables.

import assert from 'node:assert/strict';
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { gzipSync } from 'node:zlib';
import { Snowglobe } from 'snowglobe';
import { cli } from '../../support/package.mjs';
import { startServer } from '../../support/server.mjs';

let folder;
let data;
before(async () => {
  folder = await mkdtemp(join(tmpdir(), 'snowglobe-moving-'));
  data = join(folder, 'data');
  const db = await Snowglobe.open({ storage: { directory: data } });
  for (const TableName of ['Movie', 'Copy']) {
    await db.createTable({
      TableName,
      BillingMode: 'PAY_PER_REQUEST',
      AttributeDefinitions: [
        { AttributeName: 'year', AttributeType: 'N' },
        { AttributeName: 'title', AttributeType: 'S' },
      ],
      KeySchema: [
        { AttributeName: 'year', KeyType: 'HASH' },
        { AttributeName: 'title', KeyType: 'RANGE' },
      ],
    });
  }
  await db.close();
});
after(() => rm(folder, { recursive: true }));

/** Runs the command to its end, with a text as its standard input. */
function run(args, input = '') {
  return new Promise((resolve) => {
    const child = execFile(process.execPath, [cli, ...args], (error, stdout, stderr) => {
      resolve({ code: error?.code ?? 0, stdout, stderr });
    });
    child.stdin.end(input);
  });
}

const place = async (name, content) => {
  await writeFile(join(folder, name), content);
  return join(folder, name);
};
const sorted = (text) => text.trimEnd().split('\n').sort();

test('a table goes through each format and is the same', async () => {
  const lines = Array.from(
    { length: 500 },
    (_, n) => `{"year":${1900 + (n % 100)},"title":"${n}","rating":${n / 8},"tags":{"SS":["a"]}}`,
  );
  const file = await place('movies.jsonl.gz', gzipSync(lines.join('\n')));
  const imported = await run(['import', file, '--table', 'Movie', '--data', data]);
  assert.deepEqual(imported, { code: 0, stdout: `Imported 500 items from ${file} into Movie\n`, stderr: '' });
  for (const format of ['json', 'jsonl', 'dynamodb', 'csv']) {
    const out = join(folder, `out.${format}`);
    const exported = await run(['export', '--table', 'Movie', '--data', data, '--format', format, '--out', out]);
    assert.deepEqual(exported, { code: 0, stdout: `Exported 500 items from Movie to ${out}\n`, stderr: '' });
    const { code, stdout } = await run(['import', out, '--table', 'Copy', '--data', data]);
    assert.equal(code, 0);
    if (format === 'csv') assert.match(stdout, /^numeric columns: year, rating\nImported 500/);
    assert.deepEqual(sorted((await run(['export', '--table', 'Copy', '--data', data])).stdout), [...lines].sort());
  }
});

test('an endpoint with keys is asked with those of the environment', async () => {
  const server = await startServer(
    '--memory',
    '--access-key',
    'MOVER:secret',
    '--template',
    await place(
      't.yaml',
      `
Resources:
  Notes: { Type: AWS::Serverless::SimpleTable }
`,
    ),
  );
  const at = ['--table', 'Notes', '--endpoint', server.endpoint];
  const refused = await run(['export', ...at]);
  assert.match(refused.stderr, /^snowglobe: The security token included in the request is invalid/);
  const keys = { AWS_ACCESS_KEY_ID: 'MOVER', AWS_SECRET_ACCESS_KEY: 'secret' };
  Object.assign(process.env, keys);
  try {
    assert.equal((await run(['import', '-', ...at], 'id,text\n1,a\n1,b\n2,\n')).code, 0);
    // Of two rows with one key, the later one stays.
    assert.deepEqual(sorted((await run(['export', ...at])).stdout), ['{"id":"1","text":"b"}', '{"id":"2"}']);
  } finally {
    for (const name of Object.keys(keys)) delete process.env[name];
    await server.stop();
  }
});

test('tells of a text among numbers', async () => {
  const file = await place('stray.csv', 'year,title,votes\n1,a,5\n2,b,about 6\n3,c,7\n');
  const { code, stderr } = await run(['import', file, '--table', 'Copy', '--data', data]);
  assert.deepEqual([code, stderr], [0, `${file}: line 3: votes is 'about 6', a string in a numeric column\n`]);
});

test('an export ends well when nobody reads on', async () => {
  await run(['import', '-', '--table', 'Copy', '--data', data], '{"year":1,"title":"a"}');
  const child = spawn(process.execPath, [cli, 'export', '--table', 'Copy', '--data', data]);
  const complaints = [];
  child.stderr.on('data', (bytes) => complaints.push(String(bytes)));
  child.stdout.destroy();
  const [code] = await once(child, 'close');
  assert.deepEqual([code, complaints], [0, []]);
});

test('one item is one item', async () => {
  const file = await place('one.jsonl', '{"year":1,"title":"a"}\n');
  const { stdout } = await run(['import', file, '--table', 'Copy', '--data', data]);
  assert.equal(stdout, `Imported 1 item from ${file} into Copy\n`);
});

test('says what is wrong, and where', async () => {
  const file = await place('wrong.csv', 'year;title;votes\n1;a;1,234\n');
  const long = await place('long.json', `[{"year":1,"title":"a"},\n{"year":"x","title":"b"}]`);
  const at = ['--table', 'Movie', '--data', data];
  const refused = [
    [
      ['import', file, ...at],
      1,
      /: line 2: 1,234 could be 1234 or 1\.234\. .* \(--decimal , or .*\)\. No items were imported from this file\n$/,
    ],
    [['import', long, ...at], 1, /long\.json: line 2: One or more parameter values were invalid: Type mismatch for key year/],
    [
      ['import', file, '--table', 'Film', '--data', data],
      1,
      /^snowglobe: Table Film does not exist; available: Copy, Movie\n$/,
    ],
    [['import', '/no/file', ...at], 2, /^snowglobe: File not found: \/no\/file\n/],
    [['import', ...at], 2, /^snowglobe: An input file is required/],
    [['import', file, '--table', 'Movie'], 2, /^snowglobe: Either --data DIR or --endpoint URL is required\n/],
    [['import', file, ...at, '--endpoint', 'aws'], 2, /^snowglobe: --data and --endpoint are mutually exclusive\n/],
    [['export', '--data', data], 2, /^snowglobe: --table is required\nTry 'snowglobe export --help'\.\n/],
    [['export', '--table', 'Movie', '--data', '/no/folder'], 2, /^snowglobe: --data: directory not found: \/no\/folder\n/],
    [['export', ...at, '--format', 'xml'], 2, /^snowglobe: --format must be json, jsonl, dynamodb or csv, not 'xml'\n/],
    [['export', '--table', 'Movie', '--endpoint', 'here'], 2, /^snowglobe: --endpoint must be a URL such as/],
  ];
  for (const [args, code, message] of refused) {
    const result = await run(args);
    assert.match(result.stderr, message);
    assert.deepEqual([result.code, result.stdout], [code, ''], args.join(' '));
  }
  assert.match(await readFile(file, 'utf8'), /^year/);
});
