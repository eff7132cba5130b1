// `loaded()` in Node's own test runner: each test has a database of its own, whatever client reaches it. Tests change what others would see.

import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, afterEach, before, beforeEach, describe, test } from 'node:test';
import { DynamoDBClient, ScanCommand } from '@aws-sdk/client-dynamodb';
import { DynamoDBDocumentClient, paginateScan } from '@aws-sdk/lib-dynamodb';
import { Snowglobe } from 'snowglobe';
import { loaded, shake } from 'snowglobe/testing';

let seeds = 0;
const db = loaded(async (empty) => {
  seeds += 1;
  await empty.createTable({
    TableName: 'Note',
    BillingMode: 'PAY_PER_REQUEST',
    AttributeDefinitions: [{ AttributeName: 'id', AttributeType: 'S' }],
    KeySchema: [{ AttributeName: 'id', KeyType: 'HASH' }],
  });
  await empty.documentClient().put({ TableName: 'Note', Item: { id: 'seed' } });
});

// Made before there is any database.
const doc = db.documentClient();
const sdk = new DynamoDBClient(db.clientConfig());
const paged = db.documentClient({ instanceOf: DynamoDBDocumentClient });
const notes = await import('../support/notes.mjs');

const ids = async () => (await doc.scan({ TableName: 'Note' })).Items.map(({ id }) => id).sort();
const put = (id) => doc.put({ TableName: 'Note', Item: { id } });

test('every client reaches the database of the test', async () => {
  await put('a');
  await notes.write('b');
  assert.deepEqual(await notes.all(), ['a', 'b', 'seed']);
  assert.equal((await sdk.send(new ScanCommand({ TableName: 'Note' }))).Count, 3);
  assert.equal((await db.scan({ TableName: 'Note' })).Count, 3);
  const counts = [];
  for await (const { Count } of paginateScan({ client: paged, pageSize: 2 }, { TableName: 'Note' })) counts.push(Count);
  assert.deepEqual(counts, [2, 1]);
  assert.ok(db instanceof Snowglobe);
});

test('the next test has nothing of it', async () => {
  assert.deepEqual([await ids(), await notes.all()], [['seed'], ['seed']]);
  assert.equal(seeds, 1);
});

test('subtests share the database of their test', async (t) => {
  await put('outer');
  await t.test('one', async () => {
    assert.deepEqual(await ids(), ['outer', 'seed']);
    await put('one');
  });
  await t.test('two', async () => assert.deepEqual(await ids(), ['one', 'outer', 'seed']));
  assert.deepEqual(await ids(), ['one', 'outer', 'seed']);
});

describe('hooks', () => {
  let made;
  before(async () => {
    made = db.documentClient();
    await made.put({ TableName: 'Note', Item: { id: 'before all' } });
  });
  beforeEach(() => notes.write('before each'));
  // The test of each has ended by then, its database has not.
  afterEach(async () => {
    assert.ok((await ids()).includes('in a test'));
    await Promise.all((await ids()).map((id) => doc.delete({ TableName: 'Note', Key: { id } })));
  });
  after(async () => assert.deepEqual(await ids(), ['before all', 'seed']));

  for (const name of ['what is written before all tests is in each of them', 'again']) {
    test(name, async () => {
      await made.put({ TableName: 'Note', Item: { id: 'in a test' } });
      assert.deepEqual(await ids(), ['before all', 'before each', 'in a test', 'seed']);
    });
  }
});

test('tests that run together share a database', { concurrency: true }, async (t) => {
  const seen = await Promise.all(
    ['x', 'y'].map(
      (id) =>
        new Promise((resolve) => {
          void t.test(id, async () => {
            await put(id);
            resolve(await ids());
          });
        }),
    ),
  );
  assert.deepEqual(seen.at(-1), ['before all', 'seed', 'x', 'y']);
});

describe('a second database, for one block of tests', () => {
  const virtual = loaded((empty) => empty.cluster.advance(1_000), { clock: { virtual: 0 }, region: 'eu-west-1' });
  const { faults } = virtual;

  test('has options of its own, and its parts follow it', async () => {
    assert.equal(virtual.cluster.describe().now, 1_000);
    virtual.cluster.advance(500);
    faults.next({ times: Infinity, error: 'InternalServerError' });
    await assert.rejects(virtual.listTables(), { name: 'InternalServerError' });
    assert.equal(virtual.clientConfig().region, 'eu-west-1');
  });
  test('begins anew as well', async () => {
    assert.equal(virtual.cluster.describe().now, 1_000);
    assert.deepEqual((await virtual.listTables()).TableNames, []);
  });
});

test('a scenario is shaken from the database of the test', async () => {
  await put('mine');
  const seen = new Set();
  await shake(
    async (world) => {
      seen.add((await world.scan({ TableName: 'Note', ConsistentRead: true })).Count);
    },
    { from: db },
  );
  assert.deepEqual([...seen], [(await ids()).length]);
});

test('methods of a client can be replaced', async (t) => {
  const put = t.mock.method(doc, 'put', async () => 'mocked');
  assert.equal(await doc.put({}), 'mocked');
  put.mock.restore();
  assert.deepEqual(Object.keys(await doc.put({ TableName: 'Note', Item: { id: 'a' } })), ['$metadata']);
});

test('with fake timers', async (t) => {
  t.mock.timers.enable();
  await notes.write('a');
  assert.ok((await notes.all()).includes('a'));
});

/** What Node's test runner prints of a file of tests. */
function printed(program, variables) {
  const head = "import test from 'node:test';\nimport { loaded } from 'snowglobe/testing';\n";
  const { NODE_TEST_CONTEXT: _, ...env } = process.env;
  const args = ['--test-reporter=tap', '--input-type=module', '--eval', head + program];
  return spawnSync(process.execPath, args, {
    cwd: import.meta.dirname,
    env: { ...env, ...variables },
    encoding: 'utf8',
    timeout: 120_000,
  });
}

test('a seed that fails, or cannot begin, says so in the first test', () => {
  const seeds = {
    'loaded((db) => db.putItem({}))': /not ok 1 - first[\s\S]*Value null at 'tableName'/,
    "loaded(() => { throw new RangeError('mine') })": /not ok 1 - first[\s\S]*error: 'mine'/,
    'loaded(() => {}, { sed: 1 })': /not ok 1 - first[\s\S]*Unknown option 'sed'/,
  };
  for (const [seed, told] of Object.entries(seeds)) {
    const { stdout, status } = printed(`${seed}; test('first', () => {})`);
    assert.match(stdout, told);
    assert.equal(status, 1);
  }
  assert.throws(() => loaded(), { name: 'TypeError', message: 'loaded() expects a function: loaded(async (db) => { ... })' });
  assert.throws(() => loaded(() => {}, null), { name: 'TypeError', message: /^The second argument of loaded\(\) is null/ });
  for (const endpoint of ['localhost:8000', 'http://', '', 8000]) {
    const message = `endpoint is ${typeof endpoint === 'string' ? `'${endpoint}'` : endpoint}; it must be a URL such as 'http://localhost:8000'`;
    assert.throws(() => loaded(() => {}, { endpoint }), { name: 'TypeError', message });
  }
});

test("the user's AWS settings do not lead a default client away from the test's database", (t) => {
  const folder = mkdtempSync(join(tmpdir(), 'snowglobe-profile-'));
  t.after(() => rmSync(folder, { recursive: true }));
  const AWS_CONFIG_FILE = join(folder, 'config');
  writeFileSync(AWS_CONFIG_FILE, '[default]\nignore_configured_endpoint_urls = true\n');
  // The agent stands in for AWS, so that a failure sends nothing.
  const program = `
    import { Agent } from 'node:https';
    import { DynamoDB } from '@aws-sdk/client-dynamodb';
    loaded(() => {});
    const httpsAgent = new Agent();
    httpsAgent.createConnection = ({ host }, done) => done(new Error('a request to ' + host));
    test(() => new DynamoDB({ maxAttempts: 1, requestHandler: { httpsAgent } }).listTables({}));`;
  const unset = Object.keys(process.env).filter((name) => name.startsWith('AWS_'));
  const clean = { ...Object.fromEntries(unset.map((name) => [name, undefined])), AWS_EC2_METADATA_DISABLED: 'true' };
  for (const variables of [
    { AWS_IGNORE_CONFIGURED_ENDPOINT_URLS: 'true' },
    { AWS_CONFIG_FILE },
    { AWS_PROFILE: '', AWS_ACCESS_KEY_ID: '', AWS_REGION: '' },
  ]) {
    const { stdout, status } = printed(program, { ...clean, AWS_CONFIG_FILE: join(folder, 'none'), ...variables });
    assert.equal(status, 0, stdout);
  }
});

test('the process ends, whatever its tests have left behind', () => {
  const { stdout, status } = printed(`
    const db = loaded((db) => db.createTable({
      TableName: 'Note',
      BillingMode: 'PAY_PER_REQUEST',
      AttributeDefinitions: [{ AttributeName: 'id', AttributeType: 'S' }],
      KeySchema: [{ AttributeName: 'id', KeyType: 'HASH' }],
      StreamSpecification: { StreamEnabled: true, StreamViewType: 'NEW_IMAGE' },
    }));
    for (const name of ['a', 'b']) {
      test(name, async () => {
        db.streams.subscribe('Note', () => {});
        await db.putItem({ TableName: 'Note', Item: { id: { S: name } } });
      });
    }`);
  assert.match(stdout, /^# pass 2$/m);
  assert.equal(status, 0);
});
