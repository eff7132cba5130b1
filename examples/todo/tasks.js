// The database and its requests, which are the same with and without a server.
import { Snowglobe } from 'snowglobe/core';
import { expressions } from 'snowglobe/schema';
import { template } from './schema.js';

let opening;

/** Opens the database once. After a failure, the next call retries. */
export function openTasks() {
  opening ??= open().catch((error) => {
    opening = undefined;
    throw error;
  });
  return opening;
}

async function open() {
  const db =
    import.meta.env.MODE === 'sync'
      ? await import('./sync/replica.js').then(({ openSharedList }) => openSharedList())
      : Snowglobe.lazy({ name: 'todo', version: 1, template });

  // The database was upgraded, deleted or cleared.
  db.on('versionchange', () => location.reload());

  if (import.meta.env.DEV) {
    import('snowglobe/console').then(({ openConsole }) => openConsole(db, { collapsed: true }));
  } else {
    // Precaching any earlier would compete with the download of the wasm module. A replica is already open.
    Promise.resolve(db.ready?.())
      .then(() => navigator.serviceWorker?.register('sw.js'))
      .catch(console.error);
  }

  const doc = db.documentClient();
  return { db, doc, ...requests(doc) };
}

// With sync, the server evaluates each condition again, so the conditions define which concurrent edits conflict.
const requests = (doc) => ({
  /** All tasks of an owner, newest first. */
  tasksOf: (owner) => ({
    TableName: 'Task',
    ...expressions({ KeyConditionExpression: 'owner = :owner' }, { owner }),
    ScanIndexForward: false,
  }),

  /** Does not overwrite a task that another device created in the same millisecond. */
  add: (task) => doc.put({ TableName: 'Task', Item: task, ConditionExpression: 'attribute_not_exists(made)' }),

  remove: ({ owner, made }) => doc.delete({ TableName: 'Task', Key: { owner, made } }),

  /** Fails if the task was renamed or removed after it was read. */
  rename: ({ owner, made, text }, newText) =>
    doc.update({
      TableName: 'Task',
      Key: { owner, made },
      ...expressions(
        { UpdateExpression: 'SET text = :new', ConditionExpression: 'text IN (:old, :new)' },
        { old: text, new: newText },
      ),
    }),

  /** Merges with a concurrent rename, and does not recreate a removed task. */
  check: ({ owner, made }, done) =>
    doc
      .update({
        TableName: 'Task',
        Key: { owner, made },
        ...expressions({ UpdateExpression: 'SET done = :done', ConditionExpression: 'attribute_exists(made)' }, { done }),
      })
      .catch((error) => {
        if (error.name !== 'ConditionalCheckFailedException') throw error;
      }),
});
