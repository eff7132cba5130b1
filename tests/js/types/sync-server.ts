// `snowglobe/sync/server` with the AWS SDK, a typed template and an application's own user type.
import { type CreateTableCommandInput, DynamoDB, DynamoDBClient } from '@aws-sdk/client-dynamodb';
import { defineTemplate } from 'snowglobe/schema';
import { createSyncServer, syncTable } from 'snowglobe/sync/server';

declare const sdkTemplate: CreateTableCommandInput[];
const template = defineTemplate([
  {
    TableName: 'Tasks',
    KeySchema: [{ AttributeName: 'list', KeyType: 'HASH' }],
    AttributeDefinitions: [{ AttributeName: 'list', AttributeType: 'S' }],
  },
]);
const db = new DynamoDB();
const authorize = () => 'write';
await db.createTable(syncTable);
createSyncServer({ db, template: sdkTemplate, authorize });

const server = createSyncServer<{ id: string; lists: string[] }>({
  db,
  template,
  authorize: async ({ user, Key }) => user.lists.includes(Key.list) && 'write',
  validate: ({ changes }) => changes.every(({ newItem }) => !newItem || newItem.title) || 'Title required',
});
await server.transactWrite({ TransactItems: [{ Put: { TableName: 'Tasks', Item: { list: 'a' } } }] });
// @ts-expect-error The user lacks a field.
await server.handle('', { id: 'ann' });
// @ts-expect-error `true` would deny access.
createSyncServer({ db, template, authorize: () => true });
// @ts-expect-error This client has no operation methods.
createSyncServer({ db: new DynamoDBClient(), template, authorize });

// Without an annotation, KeyType is a string.
const widened = [{ TableName: 'Tasks', KeySchema: [{ AttributeName: 'list', KeyType: 'HASH' }] }];
createSyncServer({ db: new DynamoDB(), template: widened, authorize: () => 'read' });
