// `snowglobe copy`: tables from one endpoint into a folder, a file or another endpoint. All endpoints are on this machine.

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { gzipSync } from 'node:zlib';
import { Snowglobe } from 'snowglobe';
import { cli } from '../../support/package.mjs';
import { startServer } from '../../support/server.mjs';
import { runFresh, runWarm } from '../../support/warm-process.mjs';
import { load } from '../support/compiled.mjs';

const root = fileURLToPath(new URL('../../../', import.meta.url));
const ITEMS = 40;

let folder;
let db;
let source;
before(async () => {
  folder = await mkdtemp(join(tmpdir(), 'snowglobe-copy-'));
  db = await Snowglobe.open({ storage: 'memory' });
  await db.createTable({
    TableName: 'shop-orders',
    BillingMode: 'PAY_PER_REQUEST',
    AttributeDefinitions: [
      { AttributeName: 'id', AttributeType: 'N' },
      { AttributeName: 'status', AttributeType: 'S' },
    ],
    KeySchema: [{ AttributeName: 'id', KeyType: 'HASH' }],
    GlobalSecondaryIndexes: [
      {
        IndexName: 'byStatus',
        KeySchema: [{ AttributeName: 'status', KeyType: 'HASH' }],
        Projection: { ProjectionType: 'KEYS_ONLY' },
      },
    ],
    StreamSpecification: { StreamEnabled: true, StreamViewType: 'NEW_IMAGE' },
    Tags: [{ Key: 'team', Value: 'a' }],
  });
  const TimeToLiveSpecification = { Enabled: true, AttributeName: 'gone' };
  await db.updateTimeToLive({ TableName: 'shop-orders', TimeToLiveSpecification });
  // Five pages.
  for (let id = 0; id < ITEMS; id += 1) {
    const Item = { id: { N: String(id) }, status: { S: id % 4 === 0 ? 'new' : 'sent' }, text: { S: 'x'.repeat(100_000) } };
    await db.putItem({ TableName: 'shop-orders', Item });
  }
  source = await listen();
});
after(async () => {
  source.close();
  await db.close();
  await rm(folder, { recursive: true });
});

/** Serves the source, and notes what it is asked. `onScan` is called before a scan is answered. */
async function listen() {
  const asked = [];
  const seen = { asked, onScan: () => {}, url: '', close: () => server.close() };
  const server = createServer(async (incoming, outgoing) => {
    const chunks = [];
    for await (const chunk of incoming) chunks.push(chunk);
    const body = Buffer.concat(chunks);
    const operation = incoming.headers['x-amz-target'].split('.')[1];
    asked.push({ operation, ...JSON.parse(body.toString()) });
    if (operation === 'Scan') await seen.onScan(asked.filter((request) => request.operation === 'Scan').length);
    const { connection, ...headers } = incoming.headers;
    const answer = await db.fetch(new Request(seen.url, { method: 'POST', headers, body }));
    outgoing.writeHead(answer.status, Object.fromEntries(answer.headers));
    outgoing.end(Buffer.from(await answer.arrayBuffer()));
  });
  await new Promise((resolve) => server.listen(0, '127.0.0.1', resolve));
  seen.url = `http://127.0.0.1:${server.address().port}/`;
  return seen;
}

/** Copies with these options. The environment has nothing of the machine's own keys. */
function copy(args, { env = {}, onStart } = {}) {
  source.asked.length = 0;
  const own = {
    PATH: process.env.PATH,
    HOME: folder,
    SNOWGLOBE_CACHE: join(folder, 'cache'),
    AWS_EC2_METADATA_DISABLED: 'true',
  };
  const run = onStart === undefined ? runWarm : runFresh;
  return run(cli, ['copy', '--from', source.url, ...args], { cwd: root, env: { ...own, ...env }, onStart });
}

/** Sends a signal, and waits until the command has noticed it. */
async function interrupt(child, signal) {
  child.kill(signal);
  if (signal === 'SIGINT') await once(child.stderr, 'data');
}

const idsOf = async (region, TableName = 'shop-orders') => {
  const { Items } = await region.documentClient().scan({ TableName, IndexName: 'byStatus' });
  return Items.map(({ id }) => id).sort((one, other) => one - other);
};
const all = Array.from({ length: ITEMS }, (_, id) => id);

test('a file is encrypted if there is a key', async () => {
  const [file, keyFile, encryptionKey] = [join(folder, 'secret.snapshot'), join(folder, 'secret.key'), Buffer.alloc(32, 7)];
  await writeFile(keyFile, encryptionKey.toString('hex'));
  const { code } = await copy(['shop-orders', '--file', file, '--key-file', keyFile, '--limit', '2']);
  assert.equal(code, 0);
  await assert.rejects(Snowglobe.restore(await readFile(file), { storage: 'memory' }), { reason: 'key' });
  await using made = await Snowglobe.restore(await readFile(file), { storage: 'memory', encryptionKey });
  assert.equal((await idsOf(made)).length, 2);
});

test('a table is the same in a folder, and the source is only read', async () => {
  const data = join(folder, 'data');
  const result = await copy(['shop-*', '--data', data]);
  assert.deepEqual(result, { code: 0, stdout: 'shop-orders: 40 items copied\n', stderr: '' });
  const operations = ['DescribeTable', 'DescribeTimeToLive', 'ListTables', 'ListTagsOfResource', 'Scan'];
  assert.deepEqual([...new Set(source.asked.map(({ operation }) => operation))].sort(), operations);
  const made = await Snowglobe.open({ storage: { directory: data } });
  const facts = async (region) => {
    const { Table } = await region.describeTable({ TableName: 'shop-orders' });
    const { TableId, CreationDateTime, LatestStreamArn, LatestStreamLabel, BillingModeSummary, ...rest } = Table;
    const { TimeToLiveDescription } = await region.describeTimeToLive({ TableName: 'shop-orders' });
    const { Tags } = await region.listTagsOfResource({ ResourceArn: Table.TableArn });
    return { ...rest, ItemCount: 0, TimeToLiveDescription, Tags };
  };
  const sizeless = ({ TableSizeBytes, GlobalSecondaryIndexes: [{ IndexSizeBytes, ItemCount, ...index }], ...rest }) => ({
    ...rest,
    index,
  });
  assert.deepEqual(sizeless(await facts(made)), sizeless(await facts(db)));
  assert.deepEqual(await idsOf(made), all);
  await made.close();
  assert.deepEqual(await readdir(join(folder, 'cache', 'copies')).catch(() => []), []);
});

describe('a part of a table', () => {
  const parts = [
    ['--limit', ['--limit', '7'], ({ length }) => length === 7],
    ['--filter', ['--filter', "status = 'new' and not id > 20"], (ids) => ids.join() === '0,4,8,12,16,20'],
    ['both', ['--filter', 'status != "new"', '--limit', '3'], (ids) => ids.length === 3 && ids.every((id) => id % 4 !== 0)],
  ];
  for (const [name, options, isRight] of parts) {
    test(name, async () => {
      const file = join(folder, `${name}.snapshot`);
      const { code, stderr } = await copy(['shop-orders', '--file', file, ...options]);
      assert.deepEqual([code, stderr], [0, '']);
      const made = await Snowglobe.restore(await readFile(file), { storage: 'memory' });
      const ids = await idsOf(made);
      assert.ok(isRight(ids), ids.join());
      await made.close();
      assert.deepEqual(
        (await readdir(folder)).filter((entry) => entry.includes('.part')),
        [],
      );
    });
  }

  test('--keys', async () => {
    const keys = join(folder, 'keys.csv');
    await writeFile(keys, 'id;note\r\n3;a\r\n5;b\r\n3;c\r\n999;d\r\n');
    const file = join(folder, 'keys.snapshot');
    const { code, stdout, stderr } = await copy(['shop-orders', '--file', file, '--keys', keys]);
    assert.deepEqual([code, stderr], [0, 'shop-orders: the source has no items for 1 key\n']);
    assert.match(stdout, /^shop-orders: 2 items copied$/m);
    assert.deepEqual(await idsOf(await Snowglobe.restore(await readFile(file), { storage: 'memory' })), [3, 5]);
  });

  test('--keys reads gzip, and names the file of an error', async () => {
    const keys = join(folder, 'keys.csv.gz');
    const bytes = Buffer.concat([gzipSync('id\n3\n'), gzipSync('5\n')]);
    const run = async (content, name) => {
      await writeFile(keys, content);
      return copy(['shop-orders', '--file', join(folder, name), '--keys', keys]);
    };
    assert.match((await run(bytes, 'gzip.snapshot')).stdout, /^shop-orders: 2 items copied$/m);
    const { code, stderr } = await run(bytes.subarray(0, 15), 'truncated.snapshot');
    assert.deepEqual([code, stderr], [1, `snowglobe: ${keys}: invalid gzip data: unexpected end of file\n`]);
    const padded = Buffer.concat([gzipSync('id\n3\n'), Buffer.alloc(2 ** 20), gzipSync('5\n')]);
    assert.match((await run(padded, 'padded.snapshot')).stderr, /invalid gzip data: it continues after zero padding\n$/);
  });
});

for (const signal of ['SIGINT', 'SIGKILL']) {
  test(`after a ${signal}, the same command completes the copy`, async () => {
    const data = join(folder, signal);
    const args = ['shop-orders', '--data', data, '--segments', '1'];
    const first = await copy(args, {
      onStart: (child) => {
        source.onScan = async (scans) => {
          if (scans === 3) await interrupt(child, signal);
        };
      },
    });
    source.onScan = () => {};
    if (signal === 'SIGINT') {
      assert.equal(first.code, 1);
      assert.match(
        first.stderr,
        /^Stopping after the pages in flight\nsnowglobe: Interrupted\. Rerun the same command to resume\n$/,
      );
    }
    const second = await copy(args);
    assert.deepEqual([second.code, second.stderr], [0, '']);
    assert.match(second.stdout, /^shop-orders: 40 items copied$/m);
    const [scan] = source.asked.filter(({ operation }) => operation === 'Scan');
    if (signal === 'SIGINT') assert.ok(scan.ExclusiveStartKey !== undefined);
    const made = await Snowglobe.open({ storage: { directory: data } });
    assert.deepEqual(await idsOf(made), all);
    await made.close();
  });
}

test('an interrupted copy into a folder that is gone begins anew', async () => {
  const data = join(folder, 'gone');
  const args = ['shop-orders', '--data', data, '--segments', '1'];
  await copy(args, {
    onStart: (child) => {
      source.onScan = () => interrupt(child, 'SIGINT');
    },
  });
  source.onScan = () => {};
  await rm(data, { recursive: true });
  assert.equal((await copy(args)).stdout, 'shop-orders: 40 items copied\n');
});

test('--read-units keeps pages small', async () => {
  const { code } = await copy([
    'shop-orders',
    '--file',
    join(folder, 'slow.snapshot'),
    '--read-units',
    '2000',
    '--segments',
    '2',
  ]);
  assert.equal(code, 0);
  const scans = source.asked.filter(({ operation }) => operation === 'Scan');
  assert.deepEqual(
    scans.filter(({ Limit }) => !(Limit <= 2_000)),
    [],
  );
});

test('the keys of --to and of the source are their own; those of the source may come from a profile', async () => {
  const [from, to] = [
    await startServer(
      '--memory',
      '--access-key',
      'READER:reader-secret',
      '--template',
      join(root, 'tests/js/fixtures/cdk.out/Shop.template.json'),
    ),
    await startServer('--memory', '--access-key', 'WRITER:writer-secret'),
  ];
  const profile = join(folder, 'credentials');
  await writeFile(profile, '[shop]\naws_access_key_id = READER\naws_secret_access_key = reader-secret\n');
  const config = join(folder, 'config');
  await writeFile(config, '[profile shop]\nregion = eu-west-9\n');
  const env = { AWS_PROFILE: 'shop', AWS_SHARED_CREDENTIALS_FILE: profile, AWS_CONFIG_FILE: config };
  const args = ['--from', from.endpoint, 'Shop-*', '--to', to.endpoint];
  const refused = await copy(args, { env });
  assert.match(refused.stderr, /^snowglobe: The security token included in the request is invalid/m);
  const { code, stdout, stderr } = await copy([...args, '--access-key', 'WRITER:writer-secret'], { env });
  assert.deepEqual([code, stdout], [0, 'Shop-global: 0 items copied\n'], stderr);
  assert.doesNotMatch(refused.stderr + stderr, /secret/);
  const again = await copy(args, { env: { ...env, SNOWGLOBE_ACCESS_KEY: 'WRITER:writer-secret' } });
  assert.equal(again.code, 0, again.stderr);
  await Promise.all([from.stop(), to.stop()]);
});

test('a filter whose text lacks its quotes is told of', async () => {
  const file = join(folder, 'unquoted.snapshot');
  const { stderr } = await copy(['shop-orders', '--file', file, '--filter', 'status = new']);
  assert.equal(stderr, "shop-orders: --filter compares two attributes. Quote string values: status = 'new'\n");
});

test('refuses what cannot be copied, with a word on it', async () => {
  const data = join(folder, 'refused');
  const refused = [
    [['--data', data], 2, /^snowglobe: Specify the tables to copy; available: shop-orders\n/],
    [['film', '--data', data], 1, /^snowglobe: The source has no table film; available: shop-orders\n/],
    [['a(', '--data', data], 1, /^snowglobe: The source has no table a\(; available: shop-orders\n/],
    [['shop-orders'], 2, /^snowglobe: A destination is required/],
    [['shop-orders', '--to', source.url], 2, /^snowglobe: --to and --from are the same endpoint\n/],
    [['shop-orders', '--data', data, '--limit', '0'], 2, /^snowglobe: --limit must be an integer from 1/],
    [['shop-orders', '--data', data, '--filter', 'a ~ 1'], 2, /^snowglobe: --filter: syntax error at ~ 1\n/],
    [['shop-orders', '--data', data, '--filter', 'a = = 1'], 1, /^snowglobe: Invalid FilterExpression: Syntax error/],
  ];
  for (const [args, code, message] of refused) {
    const result = await copy(args);
    assert.match(result.stderr, message);
    assert.equal(result.code, code, args.join(' '));
  }
  // Nothing is sent here: the address alone is looked at.
  const { validateTarget } = await load('tools/cli/copy.js');
  for (const address of ['aws', 'https://dynamodb.eu-west-1.amazonaws.com', 'https://123.ddb.eu-west-1.api.aws']) {
    assert.throws(() => validateTarget(new URL('http://127.0.0.1:8000'), address), /copy does not write to AWS/);
  }
});

test('names and values of a filter become placeholders', async () => {
  const { parseFilter } = await load('tools/cli/filter.js');
  assert.deepEqual(parseFilter("size(tags[0].`a b`) >= 2 AND size != 'it''s' and ok = true"), {
    FilterExpression: 'size(#n0[0].#n1) >= :v0 AND #n2 <> :v1 and #n3 = :v2',
    ExpressionAttributeNames: { '#n0': 'tags', '#n1': 'a b', '#n2': 'size', '#n3': 'ok' },
    ExpressionAttributeValues: { ':v0': { N: '2' }, ':v1': { S: "it's" }, ':v2': { BOOL: true } },
  });
});
