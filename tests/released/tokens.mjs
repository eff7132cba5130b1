// A database with a run of idempotency tokens. `node tests/released/tokens.mjs` wrote tokens.json, which is never written again.

import { fileURLToPath } from 'node:url';
import { Store } from '../js/shared/store.mjs';
import { LAYOUTS, range, TableName, withDatabase } from '../js/support/layouts.mjs';
import { ID_TABLE } from '../support/storage.mjs';
import { writeFixture } from './shared.mjs';

export const TOKENS = fileURLToPath(new URL('tokens.json', import.meta.url));
export const COMMITTED_AT = Date.UTC(2031, 0, 1);
/** So many tokens do not fit in the catalog. */
export const MANY = 1_700;

/** A transaction that increments a counter. */
export const payment = (token, id = 0, table = TableName) => ({
  ClientRequestToken: `${token}`.padStart(36, '0'),
  TransactItems: [
    { Update: { TableName: table, Key: { id }, UpdateExpression: 'ADD n :one', ExpressionAttributeValues: { ':one': 1 } } },
  ],
});

export function pay(db, tokens) {
  const doc = db.documentClient();
  return Promise.all(tokens.map((token) => doc.transactWrite(payment(token))));
}

if (process.argv[1] === fileURLToPath(import.meta.url)) {
  Date.now = () => COMMITTED_AT;
  const store = new Store();
  await withDatabase({ storage: LAYOUTS.fenced(store), template: ID_TABLE }, async (db) => {
    await pay(db, range(MANY));
    await db.compact();
  });
  await writeFixture(TOKENS, store);
}
