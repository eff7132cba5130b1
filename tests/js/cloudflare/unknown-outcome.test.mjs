// The error of a transaction whose attempts fail in different ways, for each client of connect().

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { DynamoDB } from '@aws-sdk/client-dynamodb';
import { connect } from 'snowglobe/cloudflare/client';
import { failureFrame, withRouting } from '../../../target/js/integrations/cloudflare/protocol.js';
import { LIMIT_ERRORS } from './simulated-limits.mjs';

const LOST = new Error('Network connection lost');
const ROUTING = JSON.stringify({ database: '0'.repeat(16), catalog: 1, routes: [], tables: [] });
const STATUSES = { InternalServerError: 500, ServiceUnavailable: 503 };
const input = { TransactItems: [{ Delete: { TableName: 'Orders', Key: { ClientRequestToken: { S: 'a' } } } }] };

const CLIENTS = {
  'the connection': (db) => db.transactWriteItems(input),
  'the document client': (db) => db.documentClient().executeTransaction({ TransactStatements: [{ Statement: 'DELETE' }] }),
  'the AWS SDK': (db) => new DynamoDB({ ...db.clientConfig(), maxAttempts: 3 }).transactWriteItems(input),
};

/** Each outcome is the error of an RPC, or the name of the object's error. The last one repeats. */
async function errorAfter(transact, outcomes, isSpread) {
  let sent;
  const snowglobe = async (frame) => {
    sent = new TextDecoder().decode(frame);
    const name = outcomes.length > 1 ? outcomes.shift() : outcomes[0];
    if (name instanceof Error) throw name;
    const response = failureFrame({ name, status: STATUSES[name] ?? 400, message: `a "${name}"` });
    return isSpread ? withRouting(response, ROUTING) : response;
  };
  const db = connect({ idFromName: String, get: () => ({ snowglobe }) }, crypto.randomUUID());
  const error = await transact(db).catch((error) => error);
  return { name: error.name, hasToken: sent.includes(error.ClientRequestToken ?? 'no token') };
}

for (const [client, transact] of Object.entries(CLIENTS)) {
  test(`${client} reports an unknown outcome with the token, unless a retry settles it`, async (t) => {
    t.mock.method(Math, 'random', () => 0);
    const unsettling = [
      'TransactionInProgress',
      'Throttling',
      'ResourceNotFound',
      'Validation',
      'AccessDenied',
      'ProtocolVersion',
    ];
    const unknown = { name: 'InternalServerError', hasToken: true };
    for (const isSpread of [false, true]) {
      const after = (...outcomes) => errorAfter(transact, outcomes, isSpread);
      const definite = (name) => ({ name, hasToken: false });
      for (const name of [...unsettling.map((name) => `${name}Exception`), 'ServiceUnavailable']) {
        assert.deepEqual(await after(LOST, name), unknown, name);
        assert.deepEqual(await after('InternalServerError', name), unknown, name);
        assert.deepEqual(await after(name), definite(name));
      }
      const [cancelled, mismatch] = ['TransactionCanceledException', 'IdempotentParameterMismatchException'];
      assert.deepEqual(await after(LOST), unknown);
      assert.deepEqual(await after(LOST, cancelled), isSpread ? unknown : definite(cancelled));
      assert.deepEqual(await after(LOST, mismatch), definite(mismatch));
      assert.deepEqual(await after(new Error(LIMIT_ERRORS.depth)), definite('ServiceUnavailable'));
      assert.deepEqual(await after(new Error(LIMIT_ERRORS.depth), cancelled), definite(cancelled));
    }
  });
}
