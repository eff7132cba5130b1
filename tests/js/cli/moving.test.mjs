// `snowglobe import` and `snowglobe export`: items between files and tables.

import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { cp, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { gunzipSync, gzipSync } from 'node:zlib';
import { Snowglobe } from 'snowglobe';
import { cli, tuningFlags } from '../../support/package.mjs';
import { scaled } from '../../support/scale.mjs';
import { startServer } from '../../support/server.mjs';
import { runFresh, runWarmCommand } from '../../support/warm-process.mjs';

let folder;
let data;
before(async () => {
  folder = await mkdtemp(join(tmpdir(), 'snowglobe-moving-'));
  data = join(folder, 'data');
  const db = await Snowglobe.open({ storage: { directory: data } });
  for (const TableName of ['Movie', 'Copy', 'Part']) {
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
function run(args, input = '', variables = {}) {
  const env = { ...process.env, AWS_ENDPOINT_URL: '', AWS_ENDPOINT_URL_DYNAMODB: '', ...variables };
  return runWarmCommand(args, { env, input });
}

const place = async (name, content) => {
  await writeFile(join(folder, name), content);
  return join(folder, name);
};
const sorted = (text) => text.trimEnd().split('\n').sort();

test('a table goes through each format and is the same', async () => {
  const count = scaled(100, 500);
  const lines = Array.from(
    { length: count },
    (_, n) =>
      `{"year":${1900 + (n % 100)},"title":"${n}","rating":${n / 8},"tags":{"SS":["a"]},"bytes":[{"B":"+AEC"},{"BS":["AA=="]}]}`,
  );
  const file = await place('movies.jsonl.gz', gzipSync(lines.join('\n')));
  const imported = await run(['import', file, '--table', 'Movie', '--data', data]);
  assert.deepEqual(imported, { code: 0, stdout: `Imported ${count} items from ${file} into Movie\n`, stderr: '' });
  for (const format of ['json', 'jsonl', 'dynamodb', 'csv']) {
    const out = join(folder, `out.${format}`);
    const exported = await run(['export', '--table', 'Movie', '--data', data, '--format', format, '--out', out]);
    assert.deepEqual(exported, { code: 0, stdout: `Exported ${count} items from Movie to ${out}\n`, stderr: '' });
    const { code, stdout } = await run(['import', out, '--table', 'Copy', '--data', data, '--replace']);
    assert.equal(code, 0);
    if (format === 'csv') assert.match(stdout, new RegExp(`^numeric columns: year, rating\nImported ${count}`));
    assert.deepEqual(sorted((await run(['export', '--table', 'Copy', '--data', data])).stdout), [...lines].sort());
  }
});

test('a wrong checksum keeps a CSV file from being imported, and casts doubt on the items of other files', async () => {
  const damaged = async (name, head, row) => {
    const padding = 'x'.repeat(100_000);
    const bytes = gzipSync(head + Array.from({ length: 60 }, (_, n) => row(n, padding)).join('\n'));
    bytes[bytes.length - 8] ^= 1;
    const own = join(folder, `${name}.data`);
    await cp(data, own, { recursive: true });
    const { code, stderr } = await run(['import', await place(name, bytes), '--table', 'Part', '--data', own]);
    assert.equal(code, 1);
    assert.match(stderr, /invalid gzip data: the checksum does not match, so the file is damaged/);
    return stderr;
  };
  assert.match(
    await damaged('sum.csv.gz', 'year,title,x\n', (n, x) => `${n},a,${x}`),
    /No items were imported from this file$/m,
  );
  assert.match(
    await damaged('sum.jsonl.gz', '', (year, x) => JSON.stringify({ year, title: 'a', x })),
    /Imported \d+ items\. .*\. Any of these items may be wrong$/m,
  );
});

test('an export is compressed if its name ends in .gz, and warns about the extension of another format', async () => {
  const exported = (...flags) => run(['export', '--table', 'Movie', '--data', data, ...flags]);
  const [gzip, ion] = [join(folder, 'out.csv.gz'), join(folder, 'out.ion')];
  assert.equal((await exported('--out', gzip)).stderr, '');
  assert.equal(gunzipSync(await readFile(gzip)).toString(), (await exported('--format', 'csv')).stdout);
  assert.equal((await exported('--out', ion)).stderr, `snowglobe: cannot export .ion files, so ${ion} will contain jsonl\n`);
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
    const { stdout } = await run(['import', '-', ...at, '--replace'], gzipSync('id,text\n1,a\n1,b\n2,\n'));
    assert.equal(
      stdout,
      'Imported 2 items from stdin into Notes; 1 row replaced an earlier row with the same key (line 3 after line 2)\n',
    );
    // Of two rows with one key, the later one stays.
    const variables = { AWS_ENDPOINT_URL: 'not this one', AWS_ENDPOINT_URL_DYNAMODB: server.endpoint };
    assert.deepEqual(sorted((await run(['export', '--table', 'Notes'], '', variables)).stdout), [
      '{"id":"1","text":"b"}',
      '{"id":"2"}',
    ]);
  } finally {
    for (const name of Object.keys(keys)) delete process.env[name];
    await server.stop();
  }
});

test('tells of a text among numbers', async () => {
  const file = await place('stray.csv', 'year,title,votes\n1,x,5\n2,b,about 6\n3,c,7\n');
  const { code, stderr } = await run(['import', file, '--table', 'Copy', '--data', data]);
  assert.deepEqual(
    [code, stderr],
    [
      0,
      `${file}: line 3: votes is 'about 6', so the numbers in this column are strings too (--types votes=TYPE sets the type)\n`,
    ],
  );
});

test('an export ends well when nobody reads on', async () => {
  const input = '{"year":1,"title":"a"}';
  const { stdout } = await runFresh(cli, ['import', '-', '--table', 'Copy', '--data', data], { input });
  assert.equal(stdout, 'Imported 1 item from stdin into Copy\n');
  const child = spawn(process.execPath, [...tuningFlags, cli, 'export', '--table', 'Copy', '--data', data]);
  const complaints = [];
  child.stderr.on('data', (bytes) => complaints.push(String(bytes)));
  child.stdout.destroy();
  const [code] = await once(child, 'close');
  assert.deepEqual([code, complaints], [0, []]);
});

test('after a failure, the message names the lines that are in the table', async () => {
  const rows = (year, count) => Array.from({ length: count }, (_, n) => `${year},t${n},\n`).join('');
  const lines = (year, count) => Array.from({ length: count }, (_, n) => `{"year":${year},"title":"t${n}"}\n`).join('');
  const truncated = gzipSync(lines(3, 6_000), { level: 0 }).subarray(0, -1_000);
  const files = [
    [`${lines(1, 3_000)}{"year":`, /line 3001: expected .*\. Imported 3,000 items\. The table has lines 1 to 3000$/m],
    [
      `year,title,x\n${rows(2, 29)}2.0,t0,\n2,big,${'x'.repeat(410_000)}\n${rows(2, 270)}`,
      /line 32: Item size .* \(400 KB\)\. Imported 29 items; skipped 1 repeated row \(line 31 after line 2\)\. The table has lines 2 to 31$/m,
    ],
    [truncated, /invalid gzip data: unexpected end of file\. Imported [\d,]+ items\. The table has lines 1 to \d+$/m],
    [
      '[{"year":4,"title":"a"},{"year":4,"title":"b","x":{"B":"?"}},{"year":4,"title":"c"}]',
      /line 1, position 2: .* base64\. Imported 1 item\. The table has position 1$/m,
    ],
  ];
  const reported = [];
  for (const [content, message] of files) {
    const file = await place('failing', content);
    const { code, stderr } = await run(['import', file, '--table', 'Part', '--data', data]);
    assert.deepEqual([code, stderr.startsWith(`snowglobe: ${file}: `)], [1, true]);
    assert.match(stderr, message);
    reported.push(Number(/Imported ([\d,]+)/.exec(stderr)[1].replace(',', '')));
  }
  // The cells behind a syntax error could change the types of the columns.
  const unclosed = await run(['import', '-', '--table', 'Part', '--data', data], `year,title,x\n${rows(5, 200)}5,"late`);
  assert.match(unclosed.stderr, /line 202: a quote .*\. No items were imported/);
  const db = await Snowglobe.open({ storage: { directory: data } });
  const { Items } = await db.documentClient().scan({ TableName: 'Part' });
  await db.close();
  assert.deepEqual(
    [...reported, 0],
    [1, 2, 3, 4, 5].map((year) => Items.filter((item) => item.year === year).length),
  );
});

test('the body of an HTTP 403 is shown, and concurrent batches are accounted for', async (t) => {
  const db = await Snowglobe.open({ storage: { directory: data } });
  const server = createServer(async (request, response) => {
    const body = Buffer.concat(await request.toArray());
    if (/"t30"|^\[/.test(body)) return response.writeHead(403).end('Blocked by\nthe proxy');
    const reply = await db.httpEndpoint().exchange({ method: 'POST', path: '/', headers: request.headers, body });
    response.writeHead(reply.status).end(reply.body);
  }).listen(0, '127.0.0.1');
  t.after(() => Promise.all([server.close(), db.close()]));
  await once(server, 'listening');
  const endpoint = `http://127.0.0.1:${server.address().port}`;
  const rows = Array.from({ length: 100 }, (_, n) => `9,t${n}\n`).join('');
  const { stderr } = await run(['import', '-', '--table', 'Part'], `year,title\n${rows}`, { AWS_ENDPOINT_URL: endpoint });
  assert.equal(
    stderr,
    'snowglobe: stdin: HTTP status 403: Blocked by the proxy. Imported 75 items. The table has lines 2 to 26, 52 to 101\n',
  );
  assert.match((await run(['rehearse', '--record', endpoint])).stderr, /HTTP status 403: Blocked by the proxy/);
});

test('one item is one item', async () => {
  const file = await place('one.jsonl', '{"year":1,"title":"one"}\n');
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
      /^snowglobe: Table Film does not exist; available: Copy, Movie, Part\n$/,
    ],
    [['import', file, ...at, '--types', 'Votes=S'], 1, /--types names Votes, which is not a column\. Use votes\. No items/],
    [['import', '/no/file', ...at], 2, /^snowglobe: File not found: \/no\/file\n/],
    [['import', ...at], 2, /^snowglobe: An input file is required/],
    [['import', file, '--table', 'Movie'], 2, /^snowglobe: Either --data DIR or --endpoint URL is required\n/],
    [['import', file, ...at, '--endpoint', 'here'], 2, /^snowglobe: --data and --endpoint are mutually exclusive\n/],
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
