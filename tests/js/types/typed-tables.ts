// Checked by `tsc` alone, never run: typed tables, bound parameters, the hooks and the life cycle.
import {
  type BatchGetOutput,
  type DocumentClient,
  type GetInput,
  paginatedBatchGet,
  paginateScan,
  type ScanOutput,
  Snowglobe,
  type TypedDocumentClient,
  type TypedQueryInput,
} from 'snowglobe';
import { type QueryState, useItem, useQuery } from 'snowglobe/react';

interface Note {
  book: string;
  id: number;
  text?: string;
}
type Entity = { pk: `user#${string}`; sk: 'profile'; name: string } | { pk: `order#${string}`; sk: string; total: number };
interface Tables {
  Note: { Item: Note; Key: 'book' | 'id' };
  App: { Item: Entity; Key: 'pk' | 'sk' };
}

const db = await Snowglobe.open({ version: 2, upgrade: async (old, from) => from.toFixed() + (await old.version()) });
db.on('versionchange', ({ oldVersion, newVersion }) => oldVersion + (newVersion ?? 0));
await Snowglobe.delete({ name: 'shop', storage: 'opfs' });

const doc = db.documentClient<Tables>();
const Key = { book: 'a', id: 1 };
await doc.put({ TableName: 'Note', Item: Key, ConditionExpression: 'attribute_not_exists(id)' });
await doc.put({ TableName: 'App', Item: { pk: 'order#1', sk: 'x', total: 1 } });
(await doc.get({ TableName: 'Note', Key })).Item?.text satisfies string | undefined;
(await doc.update({ TableName: 'Note', Key })).Attributes satisfies Note | undefined;
(await doc.query({ TableName: 'App' })).Items satisfies Entity[] | undefined;
(await doc.batchGet({ RequestItems: { Note: { Keys: [Key] } } })).Responses?.Note satisfies Note[] | undefined;
const { UnprocessedItems = {} } = await doc.batchWrite({ RequestItems: { Note: [{ DeleteRequest: { Key } }] } });
await doc.batchWrite({ RequestItems: UnprocessedItems });
await doc.transactWrite({
  TransactItems: [
    { Put: { TableName: 'Note', Item: Key } },
    { Delete: { TableName: 'App', Key: { pk: 'user#1', sk: 'profile' } } },
  ],
});
doc.live({ TableName: 'Note' }, ({ Items }) => Items satisfies readonly Note[]);
doc.live({ TableName: 'Note', Key }, ({ Item }) => Item satisfies Note | undefined);
useQuery(doc, { TableName: 'Note' }).Items satisfies readonly Note[] | undefined;
useItem(doc, { TableName: 'Note', Key }).loading satisfies boolean;
// @ts-expect-error the result is typed
useItem(doc, { TableName: 'Note', Key }).Item?.title;

// @ts-expect-error wrong type
doc.put({ TableName: 'Note', Item: { book: 1, id: 1 } });
// @ts-expect-error missing attribute
doc.put({ TableName: 'Note', Item: { book: 'a' } });
// @ts-expect-error unknown attribute
doc.put({ TableName: 'Note', Item: { book: 'a', id: 1, txet: '' } });
// @ts-expect-error another table's item
doc.put({ TableName: 'App', Item: Key });
// @ts-expect-error unknown table
doc.scan({ TableName: 'Notes' });
// @ts-expect-error incomplete key
doc.delete({ TableName: 'Note', Key: { book: 'a' } });
// @ts-expect-error not a key attribute
doc.update({ TableName: 'Note', Key: { book: 'a', id: 1, text: '' } });
// @ts-expect-error in a batch
doc.batchWrite({ RequestItems: { Note: [{ PutRequest: { Item: { book: 1, id: 1 } } }] } });
// @ts-expect-error in a transaction
doc.transactWrite({ TransactItems: [{ Put: { TableName: 'App', Item: Key } }] });
// @ts-expect-error in a live query
doc.live({ TableName: 'Note', Key: { book: 1, id: 1 } }, () => {});
// @ts-expect-error in a hook
useItem(doc, { TableName: 'Note', Key: { book: 'a' } });
// @ts-expect-error the key is no attribute of the item
db.documentClient<{ Note: { Item: Note; Key: 'pk' } }>();

let bound = db.documentClient({ params: { TableName: 'Note' } });
await bound.put({ Item: Key });
bound.live({ Key }, ({ Item }) => Item);
// @ts-expect-error only bound fields are optional
bound.get({});

// What compiled before.
let plain = db.documentClient();
// @ts-expect-error nothing is bound
plain.get({ Key });
plain.put<Note>({ TableName: 'Note', Item: { book: 1 } });
[plain, bound] = [bound, plain];
bound satisfies DocumentClient;
plain satisfies ReturnType<Snowglobe['documentClient']>;
paginateScan({ client: bound }, { TableName: 'Note' });
bound.get({ TableName: 'Note', Key } as GetInput);
useQuery<Note>(bound, { TableName: 'Note' }) satisfies QueryState<Note>;
useQuery(undefined, { TableName: 'Note' }).Items?.[0]?.['text'];
useItem(plain, { TableName: 'Note', Key }).Item?.['text'];
// biome-ignore lint/suspicious/noExplicitAny: a client of unknown type has untyped items
useItem(plain as any, { TableName: 'Note', Key }).Item?.['text'];
({ Items: [], Count: 0, error: undefined }) satisfies QueryState<Note>;

// Only `TablesOf` restricts index names.
doc.query({ TableName: 'Note', IndexName: String(1) });
for await (const { Items } of paginateScan({ client: doc }, { TableName: 'Note' })) Items satisfies Note[] | undefined;
paginateScan({ client: plain }, { TableName: undefined }) satisfies AsyncGenerator<ScanOutput<Note>>;
paginateScan<Note>({ client: plain }, { TableName: 'Note' }) satisfies AsyncGenerator<ScanOutput<Note>>;
// biome-ignore lint/suspicious/noExplicitAny: a client of unknown type has untyped items
for await (const { Items } of paginateScan({ client: plain as any }, { TableName: 'Note' })) Items?.[0]?.['title'];
[{ client: plain }, { TableName: 'Note' }] satisfies Parameters<typeof paginateScan>;
paginatedBatchGet({ client: plain }, { RequestItems: {} }) satisfies AsyncGenerator<BatchGetOutput<Note>>;
export function generic<Any, Name extends keyof Any>(
  client: TypedDocumentClient<Any>,
  TableName: Name,
  query: TypedQueryInput<Name>,
) {
  client.query({ TableName, IndexName: 'any' });
  client.live(query, () => {});
  useQuery(client, query);
}
const inline = await Snowglobe.open({ template: { TableName: 'Note', KeySchema: [{ KeyType: 'hash' }] } as const });
inline.documentClient().scan({ TableName: 'Later', IndexName: 'any' });
