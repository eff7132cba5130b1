// A spread database against a single one: the same requests must get the same responses. It runs inside workerd.

import { env } from 'cloudflare:workers';
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { connect } from 'snowglobe/cloudflare';
import * as every from '../../oracle/requests/every.mjs';
import { random } from '../../oracle/requests/random.mjs';
import * as statements from '../../oracle/requests/statements.mjs';
import { TABLES } from '../../oracle/requests/tables.mjs';
import * as transactions from '../../oracle/requests/transactions.mjs';
import { presplit, untilIdle, withCurrentIndexes } from './shards.mjs';

/** Times and random ids. */
const UNIQUE = /DateTime$|^TableId$|^LatestStream|^NextToken$/;
const comparable = (text) => JSON.parse(text, (name, value) => (UNIQUE.test(name) ? typeof value : value));

/** Returns a function that sends a request to both databases, compares the responses, and returns them. */
async function openPair(name) {
  await presplit(env.SPREAD, name, 8);
  const connections = [withCurrentIndexes(env.SPREAD, name), env.SINGLE].map((one) => connect(one, name, { trustFetch: true }));
  const both = async (operation, ...inputs) => {
    const headers = { 'content-type': 'application/x-amz-json-1.0', 'x-amz-target': `DynamoDB_20120810.${operation}` };
    const bodies = inputs.map((input) => (typeof input === 'string' ? input : JSON.stringify(input)));
    const [spread, single] = await Promise.all(
      connections.map(async (connection, at) => {
        const response = await connection.fetch('http://database/', { method: 'POST', headers, body: bodies[at] ?? bodies[0] });
        return response.text();
      }),
    );
    const where = `${operation} ${bodies[0].slice(0, 2000)}\nspread: ${spread.slice(0, 2000)}\nsingle: ${single.slice(0, 2000)}`;
    assert.deepEqual(comparable(spread), comparable(single), where);
    return [JSON.parse(spread), JSON.parse(single)];
  };
  for (const table of TABLES) await both('CreateTable', table);
  return both;
}

/** Compares every page. Returns their number. */
async function comparePages(both, operation, input) {
  let inputs = [input, input];
  for (let pages = 1; ; pages += 1) {
    const responses = await both(operation, ...inputs);
    const { LastEvaluatedKey, NextToken } = responses[0];
    if (LastEvaluatedKey === undefined && NextToken === undefined) return pages;
    inputs = responses.map(({ LastEvaluatedKey: ExclusiveStartKey, NextToken }) =>
      NextToken === undefined ? { ...input, ExclusiveStartKey } : { ...input, NextToken },
    );
  }
}

const ReturnConsumedCapacity = 'INDEXES';

export function defineRandomRequests(seed) {
  test(`random requests, seed ${seed}`, async () => {
    const both = await openPair(`random ${seed}`);
    const r = random(seed);
    let successes = 0;
    for (let n = 0; n < env.REQUESTS; n += 1) {
      const [operation, body, segments] = r.pick([every, every, statements, transactions]).request(r);
      // A spread database does not always detect a token that is reused for another transaction.
      if (/^token-/.test(body?.ClientRequestToken)) body.ClientRequestToken = `token-${n}`;
      const measured = { ReturnConsumedCapacity, ReturnItemCollectionMetrics: 'SIZE' };
      const input = typeof body === 'string' || r.chance(0.3) ? body : { ...measured, ...body };
      if (segments === undefined) successes += (await both(operation, input))[0].__type === undefined ? 1 : 0;
      else if (segments === 0) await comparePages(both, operation, input);
      for (let Segment = 0; Segment < segments; Segment += 1) {
        await comparePages(both, operation, { ...input, Segment, TotalSegments: segments });
      }
    }
    assert.ok(successes > env.REQUESTS / 3, `${successes} requests succeeded`);
    for (const { TableName } of TABLES) {
      await comparePages(both, 'Scan', { TableName });
      await both('DescribeTable', { TableName });
    }
  });
}

export const definePages = () => test('pages that end at a limit, at a shard or after a megabyte', compareLargePages);

async function compareLargePages() {
  const both = await openPair('pages');
  const r = random(1);
  const TableName = 'Composite';
  const keys = Array.from({ length: 60 }, (_, n) => ({ pk: { S: `p${n % 20}` }, sk: { N: `${n}` } }));
  for (const [n, key] of keys.entries()) {
    const data = { S: 'x'.repeat(n % 6 === 0 ? 150_000 + r.below(100_000) : r.below(3_000)) };
    const Item = { ...key, data, s: { S: `s${r.below(12)}` }, n: { N: `${r.below(5)}` } };
    await both('PutItem', { TableName, Item, ReturnConsumedCapacity });
  }
  assert.ok((await untilIdle(env.SPREAD, 'pages')).length > 8);
  const filtered = { FilterExpression: 'n > :n', ExpressionAttributeValues: { ':n': { N: '2' } } };
  for (const IndexName of [undefined, 'by-s', 'by-n']) {
    const scan = { TableName, IndexName, ProjectionExpression: 'pk, sk', ReturnConsumedCapacity };
    assert.ok((await comparePages(both, 'Scan', scan)) > 1);
    for (const Limit of [3, 7, 60]) await comparePages(both, 'Scan', { ...scan, ...filtered, Limit });
    for (const Segment of [0, 1, 2]) await comparePages(both, 'Scan', { ...scan, Segment, TotalSegments: 3, Limit: 11 });
  }
  const where = [
    '',
    "WHERE pk IN ['p7', 'p0', 'p13', 'p2']",
    "WHERE pk IN ['p7', 'p0', 'p13'] ORDER BY pk DESC",
    'WHERE n = 1',
  ];
  for (const clause of [...where, `."by-s" WHERE s IN ['s1', 's2', 's3']`]) {
    const Statement = `SELECT pk, sk FROM "Composite"${clause[0] === '.' ? '' : ' '}${clause}`;
    for (const Limit of [undefined, 4])
      await comparePages(both, 'ExecuteStatement', { Statement, Limit, ReturnConsumedCapacity });
  }
  await both('BatchGetItem', { RequestItems: { [TableName]: { Keys: keys } }, ReturnConsumedCapacity });
  await both('TransactGetItems', { TransactItems: keys.map((Key) => ({ Get: { TableName, Key } })), ReturnConsumedCapacity });
  await both('DescribeTable', { TableName });
}
