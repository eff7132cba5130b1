// `import`, `export` and `copy` against an endpoint that completes only a part of each batch, scan and listing.

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';
import { after, test } from 'node:test';
import { Snowglobe } from 'snowglobe';
import { defineTable } from 'snowglobe/schema';
import { cli } from '../../support/package.mjs';
import { runWarm } from '../../support/warm-process.mjs';

const TableName = 'Orders';
const PART = 10;
const ITEMS = Array.from({ length: 30 }, (_, at) => ({ id: `order-${10 + at}` }));
const LINES = ITEMS.map((item) => JSON.stringify(item));
const TAGS = ['a', 'b'].map((Key) => ({ Key, Value: Key }));

const folder = await mkdtemp(join(tmpdir(), 'snowglobe-partial-'));
after(() => rm(folder, { recursive: true }));
const file = join(folder, 'items.jsonl');
await writeFile(file, LINES.join('\n'));

/** By operation. `call` sends a request to the database. */
const PARTIAL = {
  async BatchWriteItem(call, { RequestItems: { [TableName]: writes } }) {
    await call({ RequestItems: { [TableName]: writes.slice(0, PART) } });
    return { UnprocessedItems: writes.length > PART ? { [TableName]: writes.slice(PART) } : {} };
  },
  async BatchGetItem(call, { RequestItems: { [TableName]: reads } }) {
    const output = await call({ RequestItems: { [TableName]: { Keys: reads.Keys.slice(0, PART) } } });
    return { ...output, UnprocessedKeys: reads.Keys.length > PART ? { [TableName]: { Keys: reads.Keys.slice(PART) } } : {} };
  },
  Scan: (call, input) => call({ ...input, Limit: PART }),
  ListTables: (call, input) => call({ ...input, Limit: 1 }),
  async ListTagsOfResource(call, { ResourceArn, NextToken }) {
    const { Tags } = await call({ ResourceArn });
    return NextToken ? { Tags: Tags.slice(1) } : { Tags: Tags.slice(0, 1), NextToken: 'rest' };
  },
};

async function startEndpoint(t, tables, items = []) {
  const db = await Snowglobe.open({ storage: 'memory' });
  for (const name of tables) await db.createTable({ ...defineTable(name, { key: ['id'] }), Tags: TAGS });
  for (const Item of items) await db.documentClient().put({ TableName, Item });
  const server = createServer(async (request, response) => {
    const [, operation] = request.headers['x-amz-target'].split('.');
    const call = (input) => db[operation[0].toLowerCase() + operation.slice(1)](input);
    const input = await json(request);
    const output = await (PARTIAL[operation]?.(call, input) ?? call(input)).catch(({ name, message }) => {
      response.statusCode = 400;
      return { __type: name, message };
    });
    response.end(JSON.stringify(output));
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  t.after(() => server.close() && db.close());
  const stored = async () => (await db.documentClient().scan({ TableName })).Items.sort((a, b) => a.id.localeCompare(b.id));
  return { db, stored, url: `http://127.0.0.1:${server.address().port}` };
}

async function run(...args) {
  const env = { HOME: folder, SNOWGLOBE_CACHE: join(folder, 'cache'), AWS_EC2_METADATA_DISABLED: 'true' };
  const { code, stdout, stderr } = await runWarm(cli, args, { env });
  assert.equal(code, 0, stderr);
  return stdout;
}

test('import sends the unprocessed items and keys again', async (t) => {
  const { url, stored } = await startEndpoint(t, [TableName]);
  await run('import', file, '--table', TableName, '--endpoint', url, '--replace');
  assert.deepEqual(await stored(), ITEMS);
  assert.match(await run('import', file, '--table', TableName, '--endpoint', url), /skipped 30 items/);
});

test('export reads every page', async (t) => {
  const { url } = await startEndpoint(t, [TableName], ITEMS);
  const output = await run('export', '--table', TableName, '--endpoint', url);
  assert.deepEqual(output.trim().split('\n').sort(), LINES);
});

for (const [name, ...options] of [
  ['a scan', '--segments', '1'],
  ['--keys', '--keys', file],
]) {
  test(`copy finds a table on a later page, and takes all its tags and items: ${name}`, async (t) => {
    const [source, target] = [await startEndpoint(t, ['Archive', TableName], ITEMS), await startEndpoint(t, [])];
    await run('copy', 'Ord*', '--from', source.url, '--to', target.url, ...options);
    assert.deepEqual(await target.stored(), ITEMS);
    const { Table } = await target.db.describeTable({ TableName });
    assert.deepEqual((await target.db.listTagsOfResource({ ResourceArn: Table.TableArn })).Tags, TAGS);
  });
}
