// What people bring from other emulators: their flags, their data directories, separate databases, and a container.

import assert from 'node:assert/strict';
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { cp, mkdir, mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { delimiter, dirname, join } from 'node:path';
import { describe, test } from 'node:test';
import { promisify } from 'node:util';
import { DynamoDB } from '@aws-sdk/client-dynamodb';
import { load as loadYaml } from 'js-yaml';
import { Snowglobe } from 'snowglobe';
import { foreignDataWarnings } from '../../../target/js/tools/cli/serve/foreign-data.js';
import { parseCommand } from '../../../target/js/tools/cli/serve/options.js';
import { databaseName } from '../../../target/js/tools/cli/serve/separate-databases.js';
import { incompressibleString } from '../../support/incompressible.mjs';
import { cli, packageRoot } from '../../support/package.mjs';
import { startServer } from '../../support/server.mjs';
import { fruit, operation, send, withHeaders } from '../access/support.mjs';

const run = promisify(execFile);
const { TableName } = fruit;
const SQLITE = 'SQLite format 3\0';

const client = ({ endpoint }, accessKeyId = 'key', region = 'us-east-1', secretAccessKey = 'secret') =>
  new DynamoDB({ endpoint, region, credentials: { accessKeyId, secretAccessKey }, maxAttempts: 1 });
const tables = async (...identity) => (await client(...identity).listTables()).TableNames;
const parse = (line) => parseCommand(['serve', ...line.split(' ').filter(Boolean)]);

async function temporary(t) {
  const folder = await mkdtemp(join(tmpdir(), 'snowglobe-migrating-'));
  t.after(() => rm(folder, { recursive: true, force: true }));
  return folder;
}

async function withServer(flags, use) {
  const server = await startServer(...flags);
  try {
    await use(server);
  } finally {
    await server.stop();
  }
  return server;
}

describe('flags', () => {
  test('each means what an option of serve means', () => {
    for (const [theirs, ours] of [
      ['-sharedDb -disableTelemetry -inMemory', '--memory'],
      ['-inMemory -port 9', '--memory --port 9'],
      ['--inMemory --sharedDb -port=9', '--memory --port 9'],
      ['-Xmx1G -Djava.library.path=./DynamoDBLocal_lib -jar DynamoDBLocal.jar -dbPath ./a=b', '--data ./a=b'],
      ['-inMemory -delayTransientStatuses', '--memory --transient-states'],
      ['-inMemory -cors *', '--memory --cors *'],
      [
        '-inMemory -cors https://a.example,localhost:3000',
        '--memory --cors https://a.example,http://localhost:3000,https://localhost:3000',
      ],
      ['-inMemory -cors=a.example', '--memory --cors http://a.example,https://a.example'],
      ['--path=db --createTableMs 0 --deleteTableMs=0 --updateTableMs 0 --maxItemSizeKb 400', '--data db'],
      ['-help', '--help'],
      ['-version', '--version'],
    ]) {
      assert.deepEqual(parse(theirs), parse(ours), theirs);
    }
    assert.deepEqual(parse('-inMemory -delayTransientStatuses').open.cluster, { transientStates: true });
    assert.deepEqual(parse('--createTableMs 1 --deleteTableMs 3').tableDelays, {
      CreateTable: 1,
      UpdateTable: 0,
      DeleteTable: 3,
    });
  });

  test('--template is repeatable', async (t) => {
    const folder = await temporary(t);
    const names = ['First', 'Second'];
    const file = (name) => join(folder, `${name}.json`);
    for (const name of names) await writeFile(file(name), JSON.stringify({ ...fruit, TableName: name }));
    const flags = names.flatMap((name) => ['--template', file(name)]);
    await withServer(flags, async (server) => assert.deepEqual(await tables(server), names));
  });

  test('errors name them as they were given', async () => {
    for (const [line, message] of [
      ['-port 9 -pizza=1', /^Unknown option '-pizza'\.$/],
      ['-sharedDB', /^Unknown option '-sharedDB'\.$/],
      ['-host x', /^Unknown option '-host'\.$/],
      ['-port x', /^-port must be an integer/],
      ['-dbPath', /^Option '-dbPath <value>' argument missing/],
      ['-dbPath -sharedDb', /^Option '-dbPath' argument is ambiguous/],
      ['-dbPath x -inMemory', /^-inMemory and -dbPath are mutually exclusive$/],
      ['-sharedDb --separate-databases', /^--separate-databases and -sharedDb are mutually exclusive$/],
      ['--separate-databases --regions a,b', /mutually exclusive$/],
      ['--max-databases 5', /requires --separate-databases$/],
      ['--separate-databases --access-key a:b --console-key c', /^--console-key must be the ID of an --access-key$/],
      ['--createTableMs soon', /^--createTableMs must be an integer/],
      ['--ssl', /^--ssl is not supported: /],
      ['--maxItemSizeKb 64', /^--maxItemSizeKb must be 400: /],
    ]) {
      assert.throws(() => parse(line), { message }, line);
    }
    await assert.rejects(run(process.execPath, [cli, 'verify', '-data', 'x']), { code: 2, stderr: /Unknown option '-data'\./ });
  });

  test('-optimizeDbBeforeStartup compacts, --createTableMs delays, and --verbose logs', async (t) => {
    const directory = await temporary(t);
    const db = await Snowglobe.open({ storage: { directory } });
    await db.createTable(fruit);
    for (let n = 0; n < 20; n += 1)
      await db.putItem({ TableName, Item: { id: { S: 'fig' }, text: { S: incompressibleString(750) } } });
    await db.close();
    const bytes = async () => {
      const entries = await readdir(directory, { recursive: true, withFileTypes: true });
      const files = entries
        .filter((entry) => entry.isFile())
        .map((entry) => readFile(join(entry.parentPath ?? entry.path, entry.name)));
      return Buffer.concat(await Promise.all(files)).length;
    };
    const before = await bytes();
    const flags = ['-dbPath', directory, '-optimizeDbBeforeStartup', '--verbose', '--createTableMs', '3600000'];
    const { said } = await withServer(flags, async (server) => {
      assert.ok((await bytes()) < before / 2);
      await client(server).createTable({ ...fruit, TableName: 'slow' });
      assert.equal((await client(server).describeTable({ TableName: 'slow' })).Table.TableStatus, 'CREATING');
      await assert.rejects(client(server).scan({ TableName: 'slow' }), { name: 'ResourceNotFoundException' });
    });
    const logged = said().slice(1);
    assert.deepEqual(
      logged.map((line) => line.replace(/^\S+Z /, '')),
      ['CreateTable 200', 'DescribeTable 200', 'Scan 400'],
    );
  });
});

test("other emulators' data is recognized by name and content", async (t) => {
  const folder = await temporary(t);
  const warnings = async (files) => {
    const directory = await mkdtemp(join(folder, 'data-'));
    for (const [name, content] of Object.entries(files)) await writeFile(join(directory, name), content);
    return (await foreignDataWarnings(directory)).join('\n');
  };
  assert.match(
    await warnings({ 'shared-local-instance.db': SQLITE }),
    /instance\.db is a data file of DynamoDB Local.*\n.*snowglobe copy[^\n]*$/,
  );
  assert.match(
    await warnings({ 'a_us-east-1.db': SQLITE, 'b_localhost.db': SQLITE }),
    /are data files.*AWS_ACCESS_KEY_ID=KEY/s,
  );
  assert.match(await warnings({ CURRENT: '', 'MANIFEST-000002': '' }), /dynalite.*snowglobe copy/s);
  assert.equal(await warnings({ 'app.db': SQLITE, 'a_b.db': 'text', 'c_d.db': '' }), '');
  const file = join(folder, 'shared-local-instance.db');
  await writeFile(file, SQLITE);
  await assert.rejects(foreignDataWarnings(file), /is a data file of DynamoDB Local/);
  const server = await withServer(['-dbPath', folder], async (running) => assert.deepEqual(await tables(running), []));
  assert.match(server.complaints(), /^snowglobe: .* is a data file of DynamoDB Local/);
  assert.equal(await readFile(file, 'utf8'), SQLITE);
});

describe('separate databases', () => {
  const claiming = (key, region, service = 'dynamodb') =>
    withHeaders(operation('DynamoDB_20120810.ListTables', {}), {
      authorization: `AWS4-HMAC-SHA256 Credential=${key}/20300101/${region}/${service}/aws4_request, SignedHeaders=host, Signature=0`,
    });

  test('their directory names are frozen, safe, and distinct on file systems that ignore case', () => {
    assert.equal(databaseName('MyKey', 'us-east-1'), 'mykey_us-east-1_ba56889060b64b0b');
    assert.equal(databaseName('..\\é x', 'EU_1'), 'x_eu-1_502b6ccef4e463e8');
    const texts = ['a', 'A', 'a_', '_a', '..', '-rf', 'con', 'a/b', '\0', 'ü', 'x'.repeat(999), 'x'.repeat(1_000)];
    const names = texts.flatMap((key) => texts.map((region) => databaseName(key, region)));
    for (const name of names) assert.match(name, /^(?!-)[a-z0-9_-]{18,98}$/);
    assert.equal(new Set(names).size, names.length);
  });

  test('each key and region has one, up to the limit, also after a crash', async (t) => {
    const data = await temporary(t);
    const flags = ['--separate-databases', '--data', data];
    const identities = [
      ['key', 'us-east-1'],
      ['KEY', 'us-east-1'],
      ['key', 'localhost'],
    ];
    await withServer([...flags, '--max-databases', '3'], async (server) => {
      const foreign = await send(server.endpoint, withHeaders(claiming('page', 'x'), { origin: 'https://other.example' }));
      assert.equal(foreign.status, 403);
      await Promise.all(
        identities.flatMap((identity) => [client(server, ...identity).createTable(fruit), tables(server, ...identity)]),
      );
      for (const identity of identities)
        await client(server, ...identity).putItem({ TableName, Item: { id: { S: `${identity}` } } });
      await assert.rejects(tables(server, 'fourth'), { name: 'ValidationException', message: /limit of 3 .*--max-databases/ });
      assert.equal((await send(server.endpoint, claiming('console', ''))).text, '{"TableNames":[]}');
      assert.equal((await send(server.endpoint, claiming('key', 'localhost', ''))).text, `{"TableNames":["${TableName}"]}`);
      await server.stop('SIGKILL');
    });
    const names = identities.map((identity) => databaseName(...identity));
    assert.deepEqual((await readdir(join(data, 'databases'))).sort(), names.toSorted());
    await withServer([...flags, '--max-databases', '1', '--console-key', 'KEY', '--region', 'us-east-1'], async (server) => {
      await assert.rejects(tables(server, 'fourth'), { name: 'ValidationException' });
      for (const identity of identities)
        assert.deepEqual((await client(server, ...identity).scan({ TableName })).Items, [{ id: { S: `${identity}` } }]);
      assert.match((await send(server.endpoint, operation('DynamoDB_20120810.Scan', { TableName }))).text, /"KEY,us-east-1"/);
      const query = new URLSearchParams({ query: JSON.stringify({ TableName }) });
      const live = await fetch(`${server.endpoint}/_snowglobe/live?${query}`, {
        headers: { authorization: `Basic ${btoa('key:')}` },
      });
      let text = '';
      for await (const chunk of live.body.pipeThrough(new TextDecoderStream())) {
        text += chunk;
        if (text.endsWith('\n\n')) break;
      }
      assert.match(text, /"key,us-east-1"/);
    });
    const db = await Snowglobe.open({ storage: { directory: join(data, 'databases', names[2]) } });
    assert.deepEqual((await db.scan({ TableName })).Items, [{ id: { S: 'key,localhost' } }]);
    await db.close();
  });

  test('with access keys, only authenticated requests create one, and each gets the template', async (t) => {
    const data = await temporary(t);
    const template = join(data, 'template.json');
    await writeFile(template, JSON.stringify(fruit));
    const flags = [
      '--separate-databases',
      '--data',
      data,
      '--template',
      template,
      '--access-key',
      'a:secret',
      '--access-key',
      'b:other',
    ];
    await withServer(flags, async (server) => {
      await assert.rejects(tables(server, 'stranger'), { name: 'UnrecognizedClientException' });
      await assert.rejects(tables(server, 'b', 'eu-west-1'), { name: 'InvalidSignatureException' });
      await client(server, 'a').putItem({ TableName, Item: { id: { S: 'fig' } } });
      assert.equal((await client(server, 'b', 'us-east-1', 'other').scan({ TableName })).Count, 0);
      await assert.rejects(tables(server, 'b'), { name: 'InvalidSignatureException' });
    });
    assert.deepEqual((await readdir(join(data, 'databases'))).sort(), [
      databaseName('a', 'us-east-1'),
      databaseName('b', 'us-east-1'),
    ]);
  });
});

// Without Docker: absolute paths move below a temporary root, and the server listens on a free loopback port.
test("the Dockerfile's last stage serves the Compose example", async (t) => {
  const root = await temporary(t);
  const read = (file) => readFile(new URL(`../../../${file}`, import.meta.url), 'utf8');
  const rooted = (text) => text.replace(/(?<=^| )\/(?=opt|usr|data)/g, `${root}/`);
  const stage = (await read('Dockerfile')).split(/^FROM .*$/m).at(-1);
  const steps = (instruction) => [...stage.matchAll(new RegExp(`^${instruction} (.*)$`, 'gm'))].map(([, text]) => text);
  const { command, environment, volumes, healthcheck } = loadYaml(await read('examples/compose/compose.yaml')).services
    .dynamodb;
  await mkdir(rooted('/usr/local/bin'), { recursive: true });
  await cp(packageRoot, rooted(steps('COPY')[0].split(' ').at(-1)), { recursive: true });
  for (const step of steps('RUN')) await run('sh', ['-c', rooted(step).replace('chown node', `chown ${process.getuid()}`)]);

  const [program, ...flags] = [...JSON.parse(steps('ENTRYPOINT')[0]), ...command.map(rooted), '--port', '0'];
  const env = { PATH: [rooted('/usr/local/bin'), dirname(process.execPath)].join(delimiter) };
  await assert.rejects(run(program, flags, { cwd: root, env }), { code: 2, stderr: /'0\.0\.0\.0' requires an access key/ });
  assert.deepEqual(await readdir(rooted('/data')), []);
  env[environment[0].split('=')[0]] = 'key:secret';
  const child = spawn(program, [...flags, '--host', '127.0.0.1'], { cwd: root, env, stdio: ['ignore', 'pipe', 'inherit'] });
  t.after(() => child.kill());
  const closed = once(child, 'close');
  const [endpoint] = /http:\S+/.exec((await Promise.race([once(child.stdout, 'data'), closed]))[0]);
  const [, checker, ...check] = healthcheck.test.map((word) => word.replace(`http://127.0.0.1:${steps('EXPOSE')}`, endpoint));
  assert.ok(check.join().includes(endpoint));
  await run(checker, check, { env });
  await assert.rejects(tables({ endpoint }, 'stranger'), { name: 'UnrecognizedClientException' });
  await client({ endpoint }).createTable(fruit);
  child.kill('SIGTERM');
  assert.deepEqual(await closed, [0, null]);
  const db = await Snowglobe.open({ storage: { directory: rooted(volumes[0].split(':')[1]) } });
  assert.deepEqual((await db.listTables()).TableNames, [TableName]);
  await db.close();
});
