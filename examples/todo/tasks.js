// The tasks are in this browser. All tabs see the same ones.
import { Snowglobe } from 'snowglobe/core';

// Requests wait until the database is open, so the page does not have to.
export const db = Snowglobe.lazy({
  name: 'todo',
  version: 1,
  template: {
    TableName: 'Task',
    BillingMode: 'PAY_PER_REQUEST',
    AttributeDefinitions: [
      { AttributeName: 'owner', AttributeType: 'S' },
      { AttributeName: 'made', AttributeType: 'N' },
    ],
    KeySchema: [
      { AttributeName: 'owner', KeyType: 'HASH' },
      { AttributeName: 'made', KeyType: 'RANGE' },
    ],
  },
});

export const doc = db.documentClient();

// The database was upgraded, deleted or cleared.
db.on('versionchange', () => location.reload());

if (import.meta.env.DEV) import('snowglobe/console').then(({ openConsole }) => openConsole(db, { collapsed: true }));

/** All tasks of somebody, the newest first. */
export const tasksOf = (owner) => ({
  TableName: 'Task',
  KeyConditionExpression: '#owner = :owner',
  ExpressionAttributeNames: { '#owner': 'owner' },
  ExpressionAttributeValues: { ':owner': owner },
  ScanIndexForward: false,
});

export const add = (task) => doc.put({ TableName: 'Task', Item: task });

export const remove = ({ owner, made }) => doc.delete({ TableName: 'Task', Key: { owner, made } });

/** Another tab may have removed the task: it must not come back. */
export const check = ({ owner, made }, done) =>
  doc
    .update({
      TableName: 'Task',
      Key: { owner, made },
      UpdateExpression: 'SET done = :done',
      ConditionExpression: 'attribute_exists(made)',
      ExpressionAttributeValues: { ':done': done },
    })
    .catch((error) => {
      if (error.name !== 'ConditionalCheckFailedException') throw error;
    });
