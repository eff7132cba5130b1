// The end of memory: of one that the options bound, of one that has passed 2 GB, and of the 4 GB that there are. The tests run in this order, since
// memory only grows. Most of it is never touched, so that it costs next to nothing.
import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { Snowglobe } from 'snowglobe';
import { fill, LARGE, openWithTable, TableName } from '../support/filling.mjs';
import { generator } from '../support/random.mjs';

const MEGABYTE = 2 ** 20;
const PAGE_BYTES = 2 ** 16;

async function open(options) {
  const db = await openWithTable(Snowglobe, { seed: 1, ...options });
  return { db, doc: db.documentClient(), memory: db.session.module.memory };
}

/** Makes memory larger without a use for it. */
const growTo = (memory, bytes) => memory.grow((bytes - memory.buffer.byteLength) / PAGE_BYTES);

test('memoryLimitBytes bounds memory, and what is deleted makes room', async () => {
  const limit = 64 * MEGABYTE;
  const { db, doc, memory } = await open({ memoryLimitBytes: limit });
  const text = 'y'.repeat(1_000);
  const { count, error } = await fill(doc, text);
  assert.deepEqual([error.name, error.statusCode], ['ServiceUnavailable', 503]);
  assert.match(error.message, /^Not enough memory for this request: all databases in a process share 64 MB\./);
  assert.ok(count > 10_000, `${count} items`);
  assert.ok(memory.buffer.byteLength <= limit, `${memory.buffer.byteLength} bytes`);
  // Every second item goes, so that no two that were neighbours leave a large hole.
  const { next } = generator(7);
  let deleted = 0;
  for (let id = 0; id < count; id += 1) {
    if (next() < 0.5) continue;
    await doc.delete({ TableName, Key: { id } });
    deleted += 1;
  }
  const again = await fill(doc, text, count);
  assert.ok(again.count > deleted / 2, `${again.count} items in the place of ${deleted}`);
  assert.ok(memory.buffer.byteLength <= limit);
  await db.close();
});

test('texts are whole in a memory of more than 2 GB', async () => {
  const { db, doc, memory } = await open();
  growTo(memory, 2_100 * MEGABYTE);
  for (let id = 0; id < 10; id += 1) await doc.put({ TableName, Item: { id, text: `${id}${LARGE}` } });
  const { Items } = await doc.query({
    TableName,
    KeyConditionExpression: 'id = :id',
    ExpressionAttributeValues: { ':id': 9 },
  });
  assert.equal(Items[0].text, `9${LARGE}`);
  const body = JSON.stringify({ TableName, Key: { id: { N: '8' } } });
  const headers = { 'content-type': 'application/x-amz-json-1.0', 'x-amz-target': 'DynamoDB_20120810.GetItem' };
  const answer = await db.fetch('http://localhost/', { method: 'POST', headers, body });
  assert.equal((await answer.json()).Item.text.S, `8${LARGE}`);
  const copy = await Snowglobe.restore(await db.snapshot(), { storage: 'memory' });
  assert.equal((await copy.documentClient().get({ TableName, Key: { id: 7 } })).Item.text, `7${LARGE}`);
  await Promise.all([db.close(), copy.close()]);
});

describe('the end of memory', () => {
  let db;
  let doc;
  let filled;
  before(async () => {
    let memory;
    ({ db, doc, memory } = await open());
    growTo(memory, (4_096 - 320) * MEGABYTE);
    filled = await fill(doc, LARGE);
  });
  after(() => db.close());

  test('a write is refused in a sentence that names the limit', () => {
    assert.equal(filled.error.name, 'ServiceUnavailable');
    assert.match(filled.error.message, /share 4096 MB/);
    assert.ok(filled.count > 40, `${filled.count} items`);
  });

  test('large answers are read, in the process and over HTTP', async () => {
    const { Items } = await doc.scan({ TableName });
    assert.ok(Items.length >= 2);
    const Keys = Array.from({ length: 42 }, (_, id) => ({ id: { N: String(id) } }));
    const { Responses } = await db.batchGetItem({ RequestItems: { [TableName]: { Keys } } });
    assert.equal(Responses[TableName].length, 42);
    const headers = { 'content-type': 'application/x-amz-json-1.0', 'x-amz-target': 'DynamoDB_20120810.BatchGetItem' };
    const body = JSON.stringify({ RequestItems: { [TableName]: { Keys } } });
    const answer = await db.fetch('http://localhost/', { method: 'POST', headers, body });
    assert.equal((await answer.json()).Responses[TableName].length, 42);
  });

  test('forks and snapshots are made, and a snapshot that does not fit is refused', async () => {
    const fork = await db.fork();
    assert.equal((await fork.documentClient().get({ TableName, Key: { id: 1 } })).Item.text, LARGE);
    await fork.close();
    const bytes = await db.snapshot();
    assert.ok(bytes.length > filled.count * LARGE.length);
    const several = [];
    const refused = await (async () => {
      for (;;) several.push(await Snowglobe.restore(bytes, { storage: 'memory' }));
    })().catch((error) => error);
    assert.match(refused.message, /^the stored database does not fit in memory/);
    for (const copy of several) await copy.close();
  });

  test('deleting makes room for writing', async () => {
    for (let id = 0; id < 20; id += 2) await doc.delete({ TableName, Key: { id } });
    const again = await fill(doc, LARGE, 1_000);
    assert.ok(again.count >= 5, `${again.count} items`);
  });

  test('a request that nobody could answer is refused, and the next one is not', async () => {
    const huge = 'z'.repeat(270_000_000);
    await assert.rejects(doc.put({ TableName, Item: { id: 1, text: huge } }), { name: 'RequestEntityTooLargeException' });
    assert.equal((await doc.get({ TableName, Key: { id: 1 } })).Item.text, LARGE);
  });
});
