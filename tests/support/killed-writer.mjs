// A process that writes until it is killed: `node killed-writer.mjs FOLDER ROUND`. It prints a line for each write that was acknowledged.

import { hasFinished, slowDownClock } from './fast-disk.mjs';
import { incompressibleString } from './incompressible.mjs';

const WORKERS = 16;
export const ACCOUNTS = 5;
export const TableName = 'Things';
const TABLE = {
  TableName,
  BillingMode: 'PAY_PER_REQUEST',
  AttributeDefinitions: [
    { AttributeName: 'id', AttributeType: 'S' },
    { AttributeName: 'kind', AttributeType: 'S' },
  ],
  KeySchema: [{ AttributeName: 'id', KeyType: 'HASH' }],
  GlobalSecondaryIndexes: [
    {
      IndexName: 'byKind',
      KeySchema: [{ AttributeName: 'kind', KeyType: 'HASH' }],
      Projection: { ProjectionType: 'INCLUDE', NonKeyAttributes: ['writes'] },
    },
  ],
  StreamSpecification: { StreamEnabled: true, StreamViewType: 'KEYS_ONLY' },
};

/** An update of an item that counts its writes. */
const counted = (id, expression, values) => ({
  TableName,
  Key: { id },
  UpdateExpression: `SET kind = :kind, ${expression} ADD writes :one`,
  ExpressionAttributeValues: { ':kind': id.slice(0, 3), ':one': 1, ...values },
});

/** Moves an amount from one account to another, and leaves a receipt. */
function transfer(doc, id, n) {
  const move = (account, amount) =>
    counted(`account-${account % ACCOUNTS}`, 'balance = if_not_exists(balance, :zero) + :amount', {
      ':zero': 0,
      ':amount': amount,
    });
  return doc.transactWrite({
    TransactItems: [
      { Update: move(n, n) },
      { Update: move(n + 1, -n) },
      { Put: { TableName, Item: { id, kind: 'receipt', writes: 1 } } },
    ],
  });
}

async function work(doc, round, worker) {
  for (let n = 0; ; n += 1) {
    const id = `${round}-${worker}-${n}`;
    const written = [id, 1];
    if (n % 3 < 2) {
      const request = n % 3 === 0 ? doc.put({ TableName, Item: { id, kind: `k${n % 7}`, writes: 1 } }) : transfer(doc, id, n);
      written.push(hasFinished(request));
      await request;
    } else {
      // The journal becomes long, so that checkpoints are made.
      const large = counted(`large-${worker}`, 'filler = :filler', { ':filler': incompressibleString(20_000) });
      const { Attributes } = await doc.update({ ...large, ReturnValues: 'UPDATED_NEW' });
      written.splice(0, 2, `large-${worker}`, Attributes.writes);
    }
    process.stdout.write(`${JSON.stringify(written)}\n`);
  }
}

if (import.meta.main) {
  const [directory, round] = process.argv.slice(2);
  const isLone = round % 4 === 1;
  if (isLone) slowDownClock();
  const { Snowglobe } = await import('snowglobe');
  const db = await Snowglobe.open({ storage: { directory } });
  if ((await db.listTables({})).TableNames.length === 0) await db.createTable(TABLE);
  const doc = db.documentClient();
  await Promise.all(Array.from({ length: isLone ? 1 : WORKERS }, (_, worker) => work(doc, round, worker)));
}
