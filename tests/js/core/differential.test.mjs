// The same requests go to `snowglobe/core` and to `snowglobe`, while time passes. Neither a request nor a timer may reach code that core lacks.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as full from 'snowglobe';
import * as core from 'snowglobe/core';
import * as every from '../../oracle/requests/every.mjs';
import { random } from '../../oracle/requests/random.mjs';
import { TABLES } from '../../oracle/requests/tables.mjs';
import * as transactions from '../../oracle/requests/transactions.mjs';
import { scaled } from '../../support/scale.mjs';
import { NEEDS_MODULE, NOTES } from './support.mjs';

const HOUR_MS = 3_600_000;

/** `send` compares the responses of both entries, and returns whether the request has succeeded. */
async function openBoth(t) {
  const databases = [];
  for (const { Snowglobe, MemoryStorage } of [core, full]) {
    const db = await Snowglobe.open({ storage: new MemoryStorage(), seed: 1, clock: 'virtual' });
    t.after(() => db.close());
    databases.push(db);
  }
  return {
    async send(operation, input) {
      const headers = { 'content-type': 'application/x-amz-json-1.0', 'x-amz-target': `DynamoDB_20120810.${operation}` };
      const body = typeof input === 'string' ? input : JSON.stringify(input);
      const [actual, expected] = await Promise.all(
        databases.map((db) => db.fetch('http://localhost/', { method: 'POST', headers, body })),
      );
      assert.deepEqual([operation, body, await actual.json()], [operation, body, await expected.json()]);
      return actual.ok;
    },
    async pass(ms) {
      for (const db of databases) {
        db.cluster.advance(ms);
        await db.compact();
      }
    },
  };
}

test('random requests get the responses of the full entry', NEEDS_MODULE, async (t) => {
  const { send, pass } = await openBoth(t);
  for (const table of TABLES) await send('CreateTable', table);
  const r = random(1);
  const requests = scaled(300, 1500);
  let successes = 0;
  for (let n = 1; n <= requests; n += 1) {
    if (await send(...r.pick([every, every, transactions]).request(r))) successes += 1;
    if (n % 100 === 0) await pass(r.below(48 * HOUR_MS));
  }
  assert.ok(successes > requests / 3, `${successes} requests succeeded`);
});

test('table settings change as in the full entry', NEEDS_MODULE, async (t) => {
  const { send, pass } = await openBoth(t);
  const { TableName } = NOTES;
  const units = (count) => ({ ProvisionedThroughput: { ReadCapacityUnits: count, WriteCapacityUnits: count } });
  await send('CreateTable', NOTES);
  for (const change of [
    { StreamSpecification: { StreamEnabled: true, StreamViewType: 'KEYS_ONLY' } },
    { OnDemandThroughput: { MaxReadRequestUnits: 10, MaxWriteRequestUnits: 10 } },
    { WarmThroughput: { ReadUnitsPerSecond: 20_000, WriteUnitsPerSecond: 8_000 } },
    { BillingMode: 'PROVISIONED', ...units(5) },
    units(30_000),
    units(1),
    { TableClass: 'STANDARD_INFREQUENT_ACCESS' },
    { SSESpecification: { Enabled: true, SSEType: 'KMS' } },
    { DeletionProtectionEnabled: true },
    { DeletionProtectionEnabled: false },
    { BillingMode: 'PAY_PER_REQUEST' },
  ]) {
    const id = JSON.stringify(change);
    assert.ok(await send('UpdateTable', { TableName, ...change }), id);
    await send('PutItem', { TableName, Item: { id: { S: id } } });
    await pass(25 * HOUR_MS);
    await send('DescribeTable', { TableName });
  }
  assert.ok(await send('DeleteTable', { TableName }));
  await pass(40 * 24 * HOUR_MS);
  await send('ListTables', {});
});
