// Values above AWS's item size limit in the methods and drivers of `snowglobe/kv`. The model races them with other calls.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { DynamoDBClient } from '@aws-sdk/client-dynamodb';
import { DynamoDBDocument } from '@aws-sdk/lib-dynamodb';
import { betterAuthStorage, keyvStore, kvTable, openKv, unstorageDriver } from 'snowglobe/kv';
import { defineTable } from 'snowglobe/schema';
import { checkReleased } from '../../released/kv-large.mjs';
import { until } from '../../support/storage.mjs';
import { largeSamples, readAll, setAll, VALUE_BYTES_MAX } from './large-samples.mjs';
import { assertSame, memoryKv, TableName } from './support.mjs';

const samples = largeSamples();
const TOO_LARGE = { name: 'ValidationException', message: /^Item size (to update )?has exceeded the maximum allowed size$/ };

test('the released large values are read, and still written in their form', checkReleased);

test('each method takes a value at the limit, with the longest key', async (t) => {
  const { kv, sent } = await memoryKv(t);
  const key = `${'k'.repeat(1_023)}/`;
  for (const [name, value] of Object.entries(samples)) {
    sent.length = 0;
    const version = await kv.set(key, value, { ttlMs: 1e12, ifVersion: null });
    assertSame(await kv.get(key), value, name);
    assert.deepEqual(sent, ['PutItem', 'GetItem']);
    assert.equal(await kv.set(key, value, { ifVersion: `not ${version}` }), undefined);
    await assert.rejects(kv.increment(key), /^TypeError: Cannot increment/);
    await kv.update(key, (old) => old);
    await kv.transaction(async (tx) => {
      tx.set('moved', await tx.get(key));
      tx.delete(key);
    });
    const taken = await Promise.all([kv.take('moved'), kv.take('moved'), kv.get(key)]);
    assertSame(taken, [value, undefined, undefined], name);
  }
});

test('a value above the limit, or a transaction above its own, stores nothing', async (t) => {
  const { kv, sent } = await memoryKv(t);
  const half = new Uint8Array(VALUE_BYTES_MAX / 2);
  const text = 'é'.repeat(half.length);
  for (const value of [
    `${text}a`,
    `${text}\0`,
    [text],
    new Uint8Array(VALUE_BYTES_MAX + 1),
    [half, half],
    ['é'.repeat(1e6), half],
  ])
    await assert.rejects(kv.set('a', value), /^RangeError: The encoded value exceeds 4,000,000 bytes/);
  assert.deepEqual(sent, []);
  const both = (tx) => ['large/a', 'large/b'].map((key) => tx.set(key, text));
  await assert.rejects(kv.transaction(both), { name: 'ValidationException', message: /4 ?MB/ });
  assert.deepEqual(await readAll(kv), {});
});

test('a transaction reads more than 4 MB', async (t) => {
  const { kv } = await memoryKv(t);
  await setAll(kv, samples);
  const read = (tx) => Promise.all(Object.keys(samples).map((key) => tx.get(key)));
  assertSame(await kv.transaction(read), Object.values(samples));
  await kv.transaction((tx) => Object.keys(samples).map((key) => tx.delete(key)));
  assert.deepEqual(await readAll(kv), {});
});

test('only a value that AWS would reject is marked, and only one that base64 makes too large has separate bytes', async (t) => {
  const { kv, doc } = await memoryKv(t);
  for (const [value, attributes] of [
    ['\0'.repeat(400_000), 'val'],
    ['\n'.repeat(400_001), 'snowglobeLarge val'],
    ['\x1b.'.repeat(400_000), 'snowglobeLarge val'],
    ['\0'.repeat(400_001), 'doc snowglobeBytes snowglobeLarge'],
    [new Uint8Array(400_000), 'val'],
    [new Uint8Array(400_001), 'snowglobeLarge val'],
    [['é'.repeat(199_998)], 'doc'],
    [['é'.repeat(199_999)], 'doc snowglobeLarge'],
    [[new Uint8Array(299_988)], 'doc'],
    [[new Uint8Array(299_989)], 'doc snowglobeBytes'],
    [['é'.repeat(150_000), new Uint8Array(90_000)], 'doc snowglobeBytes'],
    [['x'.repeat(400_000), new Uint8Array()], 'doc snowglobeLarge'],
  ]) {
    await kv.set('a', value);
    const { pk, sk, version, ...rest } = (await doc.get({ TableName, Key: { pk: 'a', sk: 'a' }, ConsistentRead: true })).Item;
    assert.equal(Object.keys(rest).sort().join(' '), attributes);
    assertSame(await kv.get('a'), value, attributes);
  }
});

test('a write copies its bytes at the call, and each read has its own', async (t) => {
  const { kv } = await memoryKv(t);
  const bytes = new Uint8Array(500_000).fill(1);
  await Promise.all([kv.update('a', () => 0), kv.set('a', [bytes, bytes]), bytes.fill(2)]);
  const [first, second] = await kv.transaction(async (tx) => {
    (await tx.get('a'))[0].fill(3);
    return tx.get('a');
  });
  assert.deepEqual([first.at(-1), second.at(0), second.buffer.byteLength], [1, 1, bytes.length]);
});

test('a range beyond the bytes is an error that names the key', async (t) => {
  const { kv, plant } = await memoryKv(t);
  const ranges = ['[0,3]', '[-1,1]', '[2,1]', '[0.5,1]', '["0",1]', '[0]'];
  const items = ranges.map((range) => ({ doc: `{"$bytes":${range}}`, snowglobeBytes: Uint8Array.of(1, 255) }));
  items.push(
    { doc: '{"$bytes":[0,1]}' },
    { doc: '{"$bytes":[0,1]}', snowglobeBytes: 'ab' },
    { ...items[0], doc: '{"$text":[0,2]}' },
  );
  for (const item of items) {
    await plant('a', item);
    await assert.rejects(kv.get('a'), /^TypeError: Cannot read the key 'a'/, item.doc);
  }
});

test('a watcher gets each large value, and its expiry', async (t) => {
  const { kv } = await memoryKv(t);
  const seen = [];
  kv.watch('a', (value) => seen.push(value));
  const expected = [undefined];
  await until(() => seen.length === 1);
  for (const value of [...Object.values(samples), 'small']) {
    await kv.set('a', value, { ttlMs: 60_000 });
    expected.push(value);
    await until(() => seen.length === expected.length);
  }
  await kv.set('a', samples['large/nested'], { ttlMs: 60_000 });
  await until(() => seen.length > expected.length);
  const later = Date.now() + 61_000;
  t.mock.method(Date, 'now', () => later);
  await until(() => seen.length > expected.length + 1);
  assertSame(seen, [...expected, samples['large/nested'], undefined]);
});

test('each driver takes one', async (t) => {
  const { kv } = await memoryKv(t);
  const [text, bytes] = [samples['large/quotes'], samples['large/bytes']];
  const [unstorage, keyv, auth] = [unstorageDriver(kv), keyvStore(kv), betterAuthStorage(kv)];
  await Promise.all([unstorage.setItemRaw('a', bytes), keyv.set('a', text), auth.set('a', text)]);
  assertSame([await unstorage.getItemRaw('a'), await keyv.get('a'), await auth.getAndDelete('a')], [bytes, text, text]);
  await Promise.all([unstorage.clear(), keyv.clear()]);
  assert.deepEqual(await Array.fromAsync(kv.scan()), []);
});

test('delete() transfers no live value, and also removes an expired item', async (t) => {
  const { doc, counted, kv, sent, plant } = await memoryKv(t);
  const returned = [];
  counted.middlewareStack.add((next) => async (args) => {
    const result = await next(args);
    if (result.output.Attributes) returned.push(args.input.Key);
    return result;
  });
  const value = new Uint8Array(500_000);
  const [version] = await Promise.all([kv.set('a', value), kv.set('b', value)]);
  sent.length = 0;
  const deleted = [kv.delete('a', { ifVersion: null }), kv.delete('a', { ifVersion: version }), kv.delete('b'), kv.delete('b')];
  assert.deepEqual([await Promise.all(deleted), sent.length, returned], [[false, true, true, false], 4, []]);
  for (const key of 'abc') await plant(key, { val: 1, expiresMs: 1 });
  const expired = await Promise.all([kv.delete('a'), kv.delete('b', { ifVersion: null }), kv.delete('c'), kv.set('c', 2)]);
  assert.deepEqual(expired.slice(0, 3), [false, false, false]);
  const { Items } = await doc.scan({ TableName, ConsistentRead: true });
  assert.deepEqual(
    Items.map(({ sk, val }) => [sk, val]),
    [['c', 2]],
  );
});

test('clear() deletes one at a time', async (t) => {
  const { kv, sent } = await memoryKv(t);
  for (const key of 'abc') await kv.set(`large/${key}`, samples['large/bytes']);
  sent.length = 0;
  await kv.clear('large/');
  assert.equal(sent.map(([initial]) => initial).join(''), 'QDQDQDQ');
});

test('the AWS SDK carries each form to a table with any name', async (t) => {
  const { db } = await memoryKv(t);
  await db.createTable({ ...kvTable, TableName: 'Other' });
  const kv = openKv(DynamoDBDocument.from(new DynamoDBClient(db.clientConfig())), { table: 'Other' });
  await setAll(kv, samples);
  assertSame(await readAll(kv), samples);
});

test("every other item has AWS's limit, and the store explains a rejection", async (t) => {
  const { db, doc, kv } = await memoryKv(t);
  const local = { IndexName: 'Local', Projection: { ProjectionType: 'KEYS_ONLY' } };
  const tables = [
    defineTable('Unsorted', { key: ['pk'] }),
    defineTable('Swapped', { key: ['sk', 'pk'] }),
    {
      ...kvTable,
      TableName: 'Indexed',
      AttributeDefinitions: [...kvTable.AttributeDefinitions, { AttributeName: 'at', AttributeType: 'N' }],
      LocalSecondaryIndexes: [{ ...local, KeySchema: [kvTable.KeySchema[0], { AttributeName: 'at', KeyType: 'RANGE' }] }],
    },
  ];
  const Key = { pk: 'a', sk: 'a' };
  const [text, snowglobeLarge] = ['x'.repeat(409_600), true];
  const rejected = [
    [TableName, { val: text, version: 'v' }],
    [TableName, { val: 'x'.repeat(4_100_000), snowglobeLarge }],
    // DynamoDB counts three bytes for each, but they would overflow a frame of a snapshot.
    [TableName, { val: text, numbers: Array(1_000_000).fill([]), snowglobeLarge }],
  ];
  for (const table of tables) {
    await db.createTable(table);
    rejected.push([table.TableName, { val: text, snowglobeLarge }]);
  }
  for (const [TableName, attributes] of rejected) {
    const Item = { ...Key, ...attributes };
    await assert.rejects(doc.put({ TableName, Item }), TOO_LARGE);
    await assert.rejects(doc.transactWrite({ TransactItems: [{ Put: { TableName, Item } }] }), TOO_LARGE);
    await assert.rejects(doc.batchWrite({ RequestItems: { [TableName]: [{ PutRequest: { Item } }] } }), TOO_LARGE);
  }
  await kv.set('a', text);
  await doc.update({ TableName, Key, UpdateExpression: 'SET version = :v', ExpressionAttributeValues: { ':v': 'new' } });
  await assert.rejects(doc.update({ TableName, Key, UpdateExpression: 'REMOVE snowglobeLarge' }), TOO_LARGE);
  const indexed = openKv(db, { table: 'Indexed' });
  for (const write of [() => indexed.set('a', text), () => indexed.transaction((tx) => tx.set('a', text))])
    await assert.rejects(write, { name: 'ValidationException', message: /above 400,000 bytes needs Snowglobe 0\.9/ });
});
