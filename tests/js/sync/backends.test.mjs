// One scenario on each kind of database that a sync server can use in Node.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { DynamoDB } from '@aws-sdk/client-dynamodb';
import { DynamoDBStreams } from '@aws-sdk/client-dynamodb-streams';
import { DynamoDBDocument } from '@aws-sdk/lib-dynamodb';
import { Snowglobe } from 'snowglobe';
import { createSyncServer, syncTable } from 'snowglobe/sync/server';
import { isFullScale } from '../../support/scale.mjs';
import { startServer } from '../../support/server.mjs';
import { Store } from '../shared/store.mjs';
import { loseResponse, openClient, startSite, tableOf, verdicts } from './support.mjs';

const bytes = (...values) => new Uint8Array(values);
/** For each table, a partition key and a function from a number to a sort key. */
const KEYS = {
  Strings: ['雪"\\'.padEnd(2000, 'p'), (n) => bytes(0, 255, n)],
  Numbers: [-12345678901234567890123456789012345678n, (n) => `😀${n}`.padEnd(1000, 's')],
  Binaries: [bytes(0, 251, 255, 254), (n) => n - 1.5],
};
const template = [
  tableOf('Strings', { pk: 'S', sk: 'B' }),
  tableOf('Numbers', { pk: 'N', sk: 'S' }),
  tableOf('Binaries', { pk: 'B', sk: 'N' }),
  tableOf('Totals', { pk: 'N' }),
];
const TOTAL = { TableName: 'Totals', Key: { pk: 100 } };
const VALUES = {
  string: 'a\u0000"\n😀',
  empty: ['', bytes(), [], {}],
  number: -1.25e-100,
  big: 99999999999999999999999999999999999999n,
  binary: bytes(0, 128, 255),
  boolean: false,
  nothing: null,
  allSets: [new Set(['a', 'b']), new Set([1, 2.5]), new Set([bytes(1), bytes(255)])],
  // Attribute names that look like type descriptors.
  map: { B: 'not base64', M: { BS: [bytes(7)] } },
};

/** Each resolves to `{ server, doc, drained }`. */
const BACKENDS = {
  'a local database': startSite,

  async 'a shared store with two instances'(t, options) {
    const store = new Store();
    const open = () => Snowglobe.open({ storage: store.adapter(), template: [...template, syncTable] });
    const first = await startSite(t, { ...options, db: await open() });
    const second = await startSite(t, { ...options, db: await open(), hasStream: false });
    let requests = 0;
    const handle = (text, user) => [first, second, second][requests++ % 3].server.handle(text, user);
    return { ...first, server: { handle, transactWrite: (input) => second.server.transactWrite(input) } };
  },

  async 'the AWS SDK against snowglobe serve'(t, options) {
    const { endpoint, stop } = await startServer('--memory');
    const credentials = { accessKeyId: 'dummy', secretAccessKey: 'dummy' };
    const config = { endpoint, region: 'local-1', credentials, defaultsMode: 'standard' };
    const [db, streams] = [new DynamoDB(config), new DynamoDBStreams(config)];
    t.after(() => {
      db.destroy();
      streams.destroy();
      return stop();
    });
    await db.createTable(syncTable);
    const shards = [];
    for (const table of template) {
      const StreamArn = (await db.createTable(table)).TableDescription.LatestStreamArn;
      for (const { ShardId } of (await streams.describeStream({ StreamArn })).StreamDescription.Shards) {
        const { ShardIterator } = await streams.getShardIterator({ StreamArn, ShardId, ShardIteratorType: 'TRIM_HORIZON' });
        shards.push({ StreamArn, ShardIterator });
      }
    }
    const server = createSyncServer({ db, ...options });
    // Lambda's events have the stream's ARN, and binary values in base64.
    const base64 = (_, value) => (value instanceof Uint8Array ? Buffer.from(value).toString('base64') : value);
    async function drained() {
      for (const shard of shards) {
        const { Records, NextShardIterator } = await streams.getRecords({ ShardIterator: shard.ShardIterator });
        const event = { Records: Records.map((record) => ({ ...record, eventSourceARN: shard.StreamArn })) };
        await server.onStream(JSON.parse(JSON.stringify(event, base64)));
        shard.ShardIterator = NextShardIterator;
      }
    }
    return { server, template, doc: DynamoDBDocument.from(db), drained };
  },
};

/** `validated` has each user's last changes, if the server has `validate`. */
async function scenario(t, site, TableName, validated) {
  const [pk, sortKey] = KEYS[TableName];
  const item = (n, more) => ({ pk, sk: sortKey(n), ...more });
  const put = (n, more) => ({ TableName, Item: item(n, more) });
  const at = (n) => ({ TableName, Key: item(n) });
  const add = (target) => ({ ...target, UpdateExpression: 'ADD n :n', ExpressionAttributeValues: { ':n': 1 } });
  const partitions = [{ TableName, Key: { pk } }, TOTAL];
  const [ada, bob, reader] = await Promise.all(
    ['ada', 'bob', 'reader'].map((user) => openClient(t, site, { user, partitions })),
  );
  async function converge(items, n) {
    for (const { sync } of [ada, bob, reader, ada]) await sync.now();
    for (const { doc } of [site, ada, bob, reader]) {
      assert.deepEqual((await doc.scan({ TableName, ConsistentRead: true })).Items, items);
      assert.deepEqual((await doc.get({ ...TOTAL, ConsistentRead: true })).Item, { ...TOTAL.Key, n });
    }
  }

  await site.doc.put(put(0, VALUES));
  // Another spelling of the subscribed number.
  await ada.db.putItem({ TableName: 'Totals', Item: { pk: { N: '1.00E2' }, n: { N: '0' } } });
  await ada.doc.batchWrite({ RequestItems: { [TableName]: [1, 2].map((n) => ({ PutRequest: { Item: item(n, VALUES) } })) } });
  await converge([item(0, VALUES), item(1, VALUES), item(2, VALUES)], 0);

  const TransactItems = [
    {
      ConditionCheck: {
        ...at(0),
        ConditionExpression: 'allSets = :allSets',
        ExpressionAttributeValues: { ':allSets': VALUES.allSets },
      },
    },
    { Delete: { ...at(1), ConditionExpression: 'attribute_exists(pk)' } },
    { Put: put(3, VALUES) },
    { Update: add(TOTAL) },
  ];
  for (const { doc } of [ada, bob]) await doc.transactWrite({ TransactItems });
  await ada.doc.put(put(2, { n: 'not a number' }));
  await bob.doc.update(add(at(3)));
  await bob.doc.update(add(at(2)));
  await bob.doc.update(add(at(0)));
  await reader.doc.delete(at(0));
  if (validated) await ada.doc.put(put(4, { isInvalid: true }));
  ada.network.intercept = loseResponse;
  await assert.rejects(ada.sync.now(), /offline/);
  ada.network.intercept = undefined;
  await converge([item(0, { ...VALUES, n: 1 }), item(2, { n: 'not a number' }), item(3, VALUES)], 1);
  assert.deepEqual(await Promise.all([ada, bob, reader].map(verdicts)), [
    validated ? ['ValidationException'] : [],
    ['ConditionalCheckFailedException', 'DependencyRejectedException', 'ValidationException'],
    ['AccessDeniedException'],
  ]);
  assert.deepEqual((await bob.sync.rejected())[0].TransactItems, TransactItems);
  if (validated)
    assert.deepEqual(validated.bob, [{ TableName, oldItem: item(0, VALUES), newItem: item(0, { ...VALUES, n: 1 }) }]);

  await site.server.transactWrite({ TransactItems: [{ Delete: at(0) }, { Put: put(2, VALUES) }, { Update: add(TOTAL) }] });
  await site.drained();
  await converge([item(2, VALUES), item(3, VALUES)], 2);

  await site.doc.delete(at(2));
  await site.doc.put(put(5, VALUES));
  await site.doc.update(add(TOTAL));
  await site.drained();
  await converge([item(3, VALUES), item(5, VALUES)], 3);
}

function authorize({ user, TableName, Key }) {
  assert.deepEqual(Key, TableName === 'Totals' ? TOTAL.Key : { pk: KEYS[TableName][0] });
  return user.id === 'reader' ? 'read' : 'write';
}

for (const [at, [name, start]] of Object.entries(BACKENDS).entries()) {
  // With `validate`, the server evaluates the writes first. Without it, the verdicts come from the database's errors.
  for (const hasValidate of [false, true]) {
    test(`${name}, ${hasValidate ? 'with' : 'without'} validate`, async (t) => {
      const validated = {};
      function validate({ user, changes }) {
        validated[user.id] = changes;
        return changes.every(({ newItem }) => !newItem?.isInvalid);
      }
      const site = await start(t, { template, authorize, ...(hasValidate && { validate }) });
      // Each table still runs on each backend, and both with and without `validate`.
      const tables = Object.keys(KEYS).filter((_, index) => isFullScale || hasValidate === (index === at));
      for (const table of tables) await t.test(table, (t) => scenario(t, site, table, hasValidate && validated));
    });
  }
}
