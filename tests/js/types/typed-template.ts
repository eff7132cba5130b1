// Checked by `tsc` alone, never run: table types that are inferred from a template.
import {
  type Attributes,
  type DynamoRequest,
  paginatedBatchGet,
  paginateQuery,
  paginateScan,
  type QueryOutput,
  Snowglobe,
} from 'snowglobe';
import type { ObjectConnection } from 'snowglobe/cloudflare/client';
import { connect } from 'snowglobe/connect';
import { useItem, useQuery } from 'snowglobe/react';
import { defineTemplate, type TablesOf } from 'snowglobe/schema';

const file = defineTemplate({
  TableName: 'File',
  KeySchema: [{ AttributeName: 'hash', KeyType: 'HASH' }],
  AttributeDefinitions: [{ AttributeName: 'hash', AttributeType: 'B' }],
  BillingMode: 'PAY_PER_REQUEST',
  TimeToLiveSpecification: { AttributeName: 'expires' },
});
const Projection = { ProjectionType: 'INCLUDE', NonKeyAttributes: ['text'] } as const;
const template = defineTemplate([
  file,
  {
    TableName: 'Note',
    KeySchema: [
      { AttributeName: 'book', KeyType: 'HASH' },
      { AttributeName: 'id', KeyType: 'RANGE' },
    ],
    AttributeDefinitions: [
      { AttributeName: 'book', AttributeType: 'S' },
      { AttributeName: 'id', AttributeType: 'N' },
      { AttributeName: 'tag', AttributeType: 'S' },
    ],
    GlobalSecondaryIndexes: [{ IndexName: 'byTag', KeySchema: [{ AttributeName: 'tag', KeyType: 'HASH' }], Projection }],
    LocalSecondaryIndexes: [
      {
        IndexName: 'inBook',
        KeySchema: [
          { AttributeName: 'book', KeyType: 'HASH' },
          { AttributeName: 'tag', KeyType: 'RANGE' },
        ],
        Projection,
      },
    ],
  },
]);

// @ts-expect-error wrong key type
defineTemplate({ ...file, KeySchema: [{ AttributeName: 'hash', KeyType: 'hash' }] });
// @ts-expect-error wrong attribute type
defineTemplate([{ ...file, AttributeDefinitions: [{ AttributeName: 'hash', AttributeType: 'BOOL' }] }]);
// @ts-expect-error only another table defines the attribute
defineTemplate([template[1], { ...file, KeySchema: [{ AttributeName: 'id', KeyType: 'HASH' }] }]);
// @ts-expect-error an index key without a definition
defineTemplate({ ...file, GlobalSecondaryIndexes: template[1].GlobalSecondaryIndexes });
// @ts-expect-error unknown field
defineTemplate([{ ...file, GlobalSecondaryIndex: [] }]);
// @ts-expect-error unknown table
export type Misnamed = TablesOf<typeof template, { Note: object; Files: { size: number } }>;
// @ts-expect-error the item type contradicts the template
export type Contradictory = TablesOf<typeof template, { Note: { id: string } }>;

interface Content {
  text: string;
}
type Tables = TablesOf<typeof template, { Note: Content }>;
type Note = { book: string; id: number; tag?: string; text: string };

const db = await Snowglobe.open({ template });
const client = db.documentClient<Tables>();
const Key = { book: 'a', id: 1 };
const hash = new Uint8Array(1);
client.put({ TableName: 'Note', Item: { ...Key, text: '' } });
client.put({ TableName: 'File', Item: { hash, anything: 1 } });
(await client.get({ TableName: 'Note', Key })).Item satisfies Note | undefined;
(await client.get({ TableName: 'File', Key: { hash } })).Item?.['anything'];
(await client.query({ TableName: 'Note', IndexName: 'byTag' })).Items satisfies Note[] | undefined;
client.transactWrite({
  TransactItems: [{ Delete: { TableName: 'Note', Key } }, { Put: { TableName: 'File', Item: { hash } } }],
});
client.live({ TableName: 'Note', IndexName: 'inBook' }, ({ Items }) => Items satisfies readonly Note[]);
useQuery(client, { TableName: 'Note', IndexName: 'byTag' }).Items satisfies readonly Note[] | undefined;
useItem(client, { TableName: 'Note', Key }).Item satisfies Note | undefined;
for await (const { Items = [] } of paginateScan({ client }, { TableName: 'Note' })) Items satisfies Note[];
for await (const { Items = [] } of paginateQuery({ client }, { TableName: 'Note', IndexName: 'byTag' })) Items satisfies Note[];
for await (const { Responses } of paginatedBatchGet({ client }, { RequestItems: { Note: { Keys: [Key] } } })) {
  Responses?.Note satisfies Note[] | undefined;
}
paginateScan<Content>({ client }, { TableName: 'Note', ProjectionExpression: 'text' });

let ExclusiveStartKey: Attributes | undefined;
do {
  const page = await client.scan({ TableName: 'Note', ExclusiveStartKey });
  page.Items satisfies Note[] | undefined;
  ExclusiveStartKey = page.LastEvaluatedKey;
} while (ExclusiveStartKey);

// @ts-expect-error unknown table
client.scan({ TableName: 'Notes' });
// @ts-expect-error unknown index
client.query({ TableName: 'Note', IndexName: 'nope' });
// @ts-expect-error another table's index
client.scan({ TableName: 'File', IndexName: 'byTag' });
// @ts-expect-error incomplete key
client.get({ TableName: 'Note', Key: { book: 'a' } });
// @ts-expect-error wrong key type
client.get({ TableName: 'File', Key: { hash: 'a' } });
// @ts-expect-error not a key attribute
client.delete({ TableName: 'File', Key: { hash, size: 1 } });
// @ts-expect-error an item without its key
client.put({ TableName: 'File', Item: { size: 1 } });
// @ts-expect-error wrong type of an index key
client.put({ TableName: 'Note', Item: { ...Key, text: '', tag: 1 } });
// @ts-expect-error in a batch
client.batchWrite({ RequestItems: { File: [{ DeleteRequest: { Key } }] } });
// @ts-expect-error in a transaction
client.transactGet({ TransactItems: [{ Get: { TableName: 'File', Key } }] });
// @ts-expect-error in a live query
client.live({ TableName: 'Note', IndexName: 'nope' }, () => {});
// @ts-expect-error in a hook
useQuery(client, { TableName: 'Note', IndexName: 'nope' });
// @ts-expect-error a paginator's index
paginateQuery({ client }, { TableName: 'Note', IndexName: 'nope' });
// @ts-expect-error a paginator's table
paginateScan({ client }, { TableName: 'Notes' });
// @ts-expect-error a paginator's key
paginatedBatchGet({ client }, { RequestItems: { File: { Keys: [Key] } } });

type Entity = { book: `user#${string}`; name: string } | { book: 'orders'; id: bigint; total: number };
const entities = db.documentClient<TablesOf<typeof template, { Note: Entity }>>();
entities.put({ TableName: 'Note', Item: { book: 'user#1', id: 1, name: '' } });
entities.get({ TableName: 'Note', Key: { book: 'orders', id: 1n } });
// @ts-expect-error the item types narrow the key
entities.get({ TableName: 'Note', Key });

const extended = db.documentClient<Tables & { Later: { Item: { id: string }; Key: 'id' } }>();
extended.query({ TableName: 'Later', IndexName: 'any' });

declare const object: ObjectConnection;
object.documentClient<TablesOf<typeof file>>().get({ TableName: 'File', Key: { hash } });
// @ts-expect-error in a Worker
object.documentClient<TablesOf<typeof file>>().get({ TableName: 'File', Key });

Snowglobe.lazy({ template }).documentClient<Tables>() satisfies typeof client;
const connected = connect(new MessageChannel().port1).documentClient<Tables>();
useItem(connected, { TableName: 'Note', Key }).Item satisfies Note | undefined;
// @ts-expect-error through a port
connected.query({ TableName: 'Note', IndexName: 'nope' });

export async function narrowedResults(database: Snowglobe, Select: 'COUNT' | undefined): Promise<Uint8Array[]> {
  await database.createTable(file);
  await database.createTable(template[1], {});
  // @ts-expect-error an unknown field
  await database.createTable({ ...file, Billing: 'PAY_PER_REQUEST' });
  const input: Parameters<Snowglobe['createTable']>[0] = { TableName: 'File', KeySchema: [] };
  input.KeySchema?.pop();
  const { createTable } = database;
  database.createTable = (mutable: typeof input) => createTable(mutable);

  const client = database.documentClient<TablesOf<typeof file>>();
  const TableName = 'File';
  const { Items } = await client.query({ TableName, Select: 'ALL_ATTRIBUTES' });
  for await (const page of paginateScan({ client }, { TableName })) Items.push(...page.Items);
  // @ts-expect-error a count has no items
  (await client.scan({ TableName, Select })).Items.pop();
  // @ts-expect-error nor have its pages
  for await (const page of paginateQuery({ client }, { TableName, Select: 'COUNT' })) page.Items.pop();
  const request: DynamoRequest<QueryOutput<(typeof Items)[number]>> = client.scan({ TableName });
  await request;
  return Items.map(({ hash }) => hash);
}
