// Calls to one shard have the results of their call order while a write waits long: for a reclamation, or between the slices of a batch.

import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { test } from 'node:test';
import { attribute, key } from '../../support/definitions.mjs';
import { scaled } from '../../support/scale.mjs';
import { generator } from '../support/random.mjs';
import { range, Shop, TableName } from './spread-support.mjs';

const template = {
  TableName,
  BillingMode: 'PAY_PER_REQUEST',
  AttributeDefinitions: [attribute('id', 'N'), attribute('line', 'N')],
  KeySchema: [key('id'), key('line', 'RANGE')],
};
const LINES = range(1, 9);
/** It does not compress. */
const NOISE = createHash('shake256', { outputLength: 390_000 }).digest();

/** The root owns the partition key `id`, and another shard `remoteId`. */
async function spreadShop(storageBytes) {
  const shop = new Shop({ template });
  await shop.put(range(0, 30), { line: 0 });
  assert.ok((await shop.settledShards()).length > 1);
  if (storageBytes !== undefined) shop.root.limits = { ...shop.limits, storageBytes };
  await shop.deploy({ splitBytes: 1e9 });
  const { Items } = await shop.wait(shop.doc.scan({ TableName }));
  return { shop, id: Items[0].id, remoteId: Items.at(-1).id };
}

/** Each call has `send(doc, db)`, and `apply(versions)`, which returns its result in a sequential execution. */
function callsOf(id) {
  const item = (line, version, bytes) => ({ id, line, version, data: NOISE.subarray(0, bytes) });
  const write = (lines, version, send) => ({
    send: async (doc) => void (await send(doc)),
    apply: (versions) => void lines.map((line) => versions.set(line, version)),
  });
  const read = { TableName, ConsistentRead: true };
  return {
    put: ([line], version, bytes) => write([line], version, (doc) => doc.put({ TableName, Item: item(line, version, bytes) })),
    remove: ([line]) => write([line], undefined, (doc) => doc.delete({ TableName, Key: { id, line } })),
    transact: (lines, version, bytes) =>
      write(lines, version, (doc) =>
        doc.transactWrite({ TransactItems: lines.map((line) => ({ Put: { TableName, Item: item(line, version, bytes) } })) }),
      ),
    batch: (lines, version, bytes) =>
      write(lines, version, async (doc) => {
        const requests = lines.map((line) => ({ PutRequest: { Item: item(line, version, bytes) } }));
        const { UnprocessedItems } = await doc.batchWrite({ RequestItems: { [TableName]: requests } });
        assert.deepEqual(UnprocessedItems, {});
      }),
    get: ([line]) => ({
      send: async (doc) => (await doc.get({ ...read, Key: { id, line } })).Item?.version,
      apply: (versions) => versions.get(line),
    }),
    query: ([line]) => ({
      send: async (doc) => {
        const ExpressionAttributeValues = { ':id': id, ':line': line };
        const KeyConditionExpression = 'id = :id AND #line = :line';
        const input = {
          ...read,
          KeyConditionExpression,
          ExpressionAttributeValues,
          ExpressionAttributeNames: { '#line': 'line' },
        };
        return (await doc.query(input)).Items[0]?.version;
      },
      apply: (versions) => versions.get(line),
    }),
  };
}

/** Sends the calls at once, from inside the root. Returns their positions in the order of their responses. */
async function checkOrder(shop, versions, calls) {
  const finished = [];
  const results = await shop.inside(shop.root, ({ instance: { doc, db } }) =>
    Promise.allSettled(calls.map(({ send }, at) => send(doc, db).finally(() => finished.push(at)))),
  );
  for (const [at, { value, reason }] of results.entries()) {
    if (reason === undefined) assert.equal(value, calls[at].apply(versions), `call ${at}`);
    else assert.match(reason.message, /storage is full/);
  }
  return finished;
}

test('later calls wait for the last slice of a batch, unless they use other items', async () => {
  const { shop, id } = await spreadShop();
  const { batch, remove, get, query } = callsOf(id);
  const calls = [batch(LINES, 1, NOISE.length), get([8]), remove([8]), query([7]), get([8]), get([9])];
  const finished = await checkOrder(shop, new Map(), calls);
  assert.ok(finished.indexOf(5) < finished.indexOf(0));
});

test('a batch that waits for a slow shard delays no call to this one', async () => {
  const { shop, id, remoteId } = await spreadShop();
  const { query, put, get } = callsOf(id);
  await checkOrder(shop, new Map(), [get([1])]);
  shop.latencyMs = () => 10_000;
  const items = [{ id: remoteId, line: 1 }, ...LINES.map((line) => ({ id, line, data: NOISE }))];
  const RequestItems = { [TableName]: items.map((Item) => ({ PutRequest: { Item } })) };
  const batch = { send: async (doc) => void (await doc.batchWrite({ RequestItems })), apply: () => {} };
  const [write, start] = [put([9], 1, 10), Date.now()];
  const prompt = {
    ...write,
    send: (doc) => write.send(doc).then(() => assert.ok(Date.now() - start < 1_000, 'it has waited')),
  };
  await checkOrder(shop, new Map(), [batch, query([9]), prompt]);
});

for (const seed of range(0, scaled(1, 20))) {
  test(`random calls keep their order while a nearly full shard reclaims space, seed ${seed}`, async () => {
    const { shop, id } = await spreadShop(2.5e6);
    const [{ pick, below }, calls, versions] = [generator(seed), callsOf(id), new Map()];
    let version = 0;
    const randomCall = () => {
      const lines = [...new Set([pick(LINES), pick(LINES)])];
      return pick([calls.put, ...Object.values(calls)])(lines, ++version, pick([10, 100_000, 200_000]));
    };
    for (let round = 0; round < 30; round += 1) {
      await checkOrder(shop, versions, [...range(0, 2 + below(12)).map(randomCall), ...LINES.map((line) => calls.get([line]))]);
      await shop.root.advance(pick([0, 2_000]));
    }
    const deleteTable = { send: async (_, db) => void (await db.deleteTable({ TableName })), apply: () => {} };
    await checkOrder(shop, versions, [...LINES.map((line) => calls.put([line], 0, 200_000)), calls.get([1]), deleteTable]);
  });
}
