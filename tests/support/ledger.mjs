// Transfers between accounts, each with an entry in a second table. The entries determine every balance, so a partial transaction shows.

import assert from 'node:assert/strict';
import { ALL, attribute, key } from './definitions.mjs';

const OPENING_BALANCE = 1_000;

export const tableOf = (TableName) => ({
  TableName,
  BillingMode: 'PAY_PER_REQUEST',
  AttributeDefinitions: [attribute('id', 'N')],
  KeySchema: [key('id')],
});

export const TEMPLATE = {
  Tables: [
    {
      ...tableOf('Accounts'),
      AttributeDefinitions: [attribute('id', 'N'), attribute('balance', 'N')],
      GlobalSecondaryIndexes: [{ IndexName: 'ByBalance', KeySchema: [key('balance')], Projection: ALL }],
    },
    tableOf('Ledger'),
  ],
};

export const accountOf = (id) => ({ id, balance: OPENING_BALANCE, owner: `Confidential customer ${id}` });

/** The input of TransactWriteItems for an entry `{ id, from, to, amount }`. */
export function transferOf(entry) {
  const add = (id, amount) => ({
    Update: {
      TableName: 'Accounts',
      Key: { id },
      UpdateExpression: 'ADD balance :amount',
      ExpressionAttributeValues: { ':amount': amount },
    },
  });
  const Put = { TableName: 'Ledger', Item: entry, ConditionExpression: 'attribute_not_exists(id)' };
  return {
    ClientRequestToken: `transfer-${entry.id}`,
    TransactItems: [add(entry.from, -entry.amount), add(entry.to, entry.amount), { Put }],
  };
}

/** In the order of their ids. */
export async function scanAll(doc, TableName, IndexName) {
  const items = [];
  let ExclusiveStartKey;
  do {
    const page = await doc.scan({ TableName, IndexName, ExclusiveStartKey });
    items.push(...page.Items);
    ExclusiveStartKey = page.LastEvaluatedKey;
  } while (ExclusiveStartKey !== undefined);
  // Other ids follow in the scan's order. With NaN, the result would depend on the version of V8.
  const rank = ({ id }) => (Number.isNaN(Number(id)) ? Number.MAX_VALUE : Number(id));
  return items.sort((a, b) => rank(a) - rank(b));
}

export const readBooks = async (doc) => ({
  accounts: await scanAll(doc, 'Accounts'),
  index: await scanAll(doc, 'Accounts', 'ByBalance'),
  ledger: await scanAll(doc, 'Ledger'),
});

/** Checks that so many accounts, and their index, have exactly the transfers of the ledger. */
export function audit({ accounts, index, ledger }, count) {
  const expected = Array.from({ length: count }, (_, id) => accountOf(id));
  for (const { from, to, amount } of ledger) {
    expected[from].balance -= amount;
    expected[to].balance += amount;
  }
  assert.deepEqual(accounts, expected, 'the balances differ from the ledger');
  assert.deepEqual(index, accounts, 'the index differs from its table');
}
