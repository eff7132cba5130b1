// `db.metrics.replay()`: what another capacity would have done with the same load.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Snowglobe } from 'snowglobe';

const TableName = 'Movies';
const MINUTE = 60_000;
const TABLE = {
  TableName,
  AttributeDefinitions: [{ AttributeName: 'id', AttributeType: 'S' }],
  KeySchema: [{ AttributeName: 'id', KeyType: 'HASH' }],
};

async function open(t, table, options = {}) {
  const db = await Snowglobe.open({ storage: 'memory', seed: 1, clock: 'virtual', ...options });
  t.after(() => db.close());
  await db.createTable({ ...TABLE, ...table });
  const doc = db.documentClient();
  const live = async (writes) => {
    for (let n = 0; n < writes; n += 1) await doc.put({ TableName, Item: { id: `${n}` } }).catch(() => {});
    db.cluster.advance(MINUTE);
  };
  return { db, live };
}

test('a load is played again minute by minute', async (t) => {
  const { db, live } = await open(t, { BillingMode: 'PAY_PER_REQUEST' });
  for (const writes of [60, 300]) await live(writes);
  const { read, write } = db.metrics.replay({ table: TableName, write: 1 });
  assert.equal(read, undefined);
  const at = write[0].at;
  // The last minute has just begun.
  assert.deepEqual(write, [
    { at, seconds: 60, requests: 60, units: 60, throttled: 0, capacity: 1 },
    { at: at + MINUTE, seconds: 60, requests: 300, units: 300, throttled: 240, capacity: 1 },
    { at: at + 2 * MINUTE, seconds: 1, requests: 0, units: 0, throttled: 0, capacity: 1 },
  ]);
  const onDemand = db.metrics.replay({ table: TableName, read: 'onDemand', write: 'onDemand', to: at + MINUTE });
  assert.deepEqual(onDemand, {
    read: [{ at, seconds: 60, requests: 0, units: 0, throttled: 0 }],
    write: [{ at, seconds: 60, requests: 60, units: 60, throttled: 0 }],
  });
});

test('a replay throttles and moves capacity as the table really did', async (t) => {
  const write = { min: 4, max: 30, target: 50 };
  const table = { ProvisionedThroughput: { ReadCapacityUnits: 1, WriteCapacityUnits: 4 } };
  const { db } = await open(t, table, { cluster: { throttling: true } });
  const doc = db.documentClient({ maxAttempts: 1 });
  await db.autoscale({ TableName, write });
  const real = [];
  for (const writes of [0, 0, 0, 0, 900, 900, 900, 2_400, 600, ...Array(17).fill(10), 300, 300, 300]) {
    const { Table } = await db.describeTable({ TableName });
    const minute = { throttled: 0, capacity: Table.ProvisionedThroughput.WriteCapacityUnits };
    for (let second = 0; second < 60; second += 1) {
      const due = Math.floor((writes * (second + 1)) / 60) - Math.floor((writes * second) / 60);
      for (let n = 0; n < due; n += 1) {
        await doc.put({ TableName, Item: { id: `${n}` } }).catch(() => {
          minute.throttled += 1;
        });
      }
      db.cluster.advance(1_000);
    }
    real.push(minute);
  }
  assert.ok(real.some(({ throttled }) => throttled > 0) && new Set(real.map(({ capacity }) => capacity)).size > 2);
  const replayed = db.metrics.replay({ table: TableName, write }).write;
  assert.deepEqual(
    replayed.slice(0, real.length).map(({ throttled, capacity }) => ({ throttled, capacity })),
    real,
  );
});

test('requests that were really throttled are asked again', async (t) => {
  const table = { ProvisionedThroughput: { ReadCapacityUnits: 1, WriteCapacityUnits: 1 } };
  const { db, live } = await open(t, table, { cluster: { throttling: true } });
  await live(120);
  const [minute] = db.metrics.replay({ table: TableName, write: 10 }).write;
  const { requests, units, throttled } = minute;
  assert.deepEqual({ requests, units, throttled }, { requests: 120, units: 120, throttled: 0 });
});

test('an unknown table or capacity is refused', async (t) => {
  const { db } = await open(t, { BillingMode: 'PAY_PER_REQUEST' });
  const refused = (query, message) => assert.throws(() => db.metrics.replay(query), { name: 'TypeError', message });
  refused({ table: 'Movie', write: 1 }, /^Unknown table 'Movie'; available: Movies$/);
  refused({ write: 1 }, /^table is undefined; it must be a table name$/);
  refused({ table: TableName, write: 0 }, /^write is 0; it must be a positive integer, in units per second$/);
  refused({ table: TableName, read: 'none' }, /^read is 'none'; it must be an object .*, or a number, or 'onDemand'$/);
  refused({ table: TableName, read: { min: 5, max: 1 } }, /^read.max is 1; it must be an integer of at least min$/);
  refused({ table: TableName, reads: 1 }, /^Unknown field of metrics.replay\(\) 'reads'/);
});
