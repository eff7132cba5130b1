// Instances of both releases on one PostgreSQL table.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { NOTES } from '../support/life-cycle.mjs';
import { missingPostgres, pg, startPostgres } from '../support/postgres-server.mjs';
import { importRelease, ORDERS, open, range } from './releases.mjs';

const update = { Key: { id: 'counter' }, UpdateExpression: 'ADD n :one', ExpressionAttributeValues: { ':one': 1 } };

async function increment(db) {
  return (await db.documentClient().update({ TableName: NOTES.TableName, ...update, ReturnValues: 'ALL_NEW' })).Attributes.n;
}

test('increments stay exact in turn and under contention, through the checkpoints of both', {
  skip: missingPostgres,
}, async (t) => {
  const server = await startPostgres();
  const pool = new pg.Pool({ connectionString: server.url() }).on('error', () => {});
  t.after(() => pool.end().then(server.stop));
  for (const order of ORDERS) {
    await t.test(order.join(', then '), async (t) => {
      const encryptionKey = order[0] === 'new' ? new Uint8Array(32) : undefined;
      const instances = [];
      for (const release of [...order, ...order]) {
        const storage = new (await importRelease(release)).PostgresStorage(pool, { schema: order[0] });
        instances.push(await open(t, release, { storage, template: NOTES, encryptionKey }));
      }
      const seen = [];
      for (const n of range(300)) seen.push(await increment(instances[n % instances.length]));
      const count = async (db) => {
        for (const n of range(50)) {
          seen.push(await increment(db));
          if (n === 25) await db.compact();
        }
      };
      await Promise.all(instances.map(count));
      assert.deepEqual(
        seen.sort((a, b) => a - b),
        range(500).map((n) => n + 1),
      );
      for (const db of instances) assert.deepEqual(await db.verify(), []);
    });
  }
});
