// The sync state, and the writes that the server has rejected.
import { useEffect, useState } from 'react';

/** Other errors have a message for users, such as the one that `validate` returns. */
const REASONS = {
  ConditionalCheckFailedException: 'Someone else changed or removed this task first.',
  DependencyRejectedException: 'It depends on an earlier change that was rejected.',
};

export function SyncStatus({ db, tasks, onDismiss }) {
  const { status, rejected } = useSync(db);
  const [state, text] = summarize(status);
  // Retries are automatic, so this only skips the backoff. The status reports a failure.
  const retry = () => db.sync.now().catch(() => {});
  return (
    <section aria-label="Sync">
      <header>
        <p role="status" data-state={state}>
          {text}
        </p>
        {status?.error && (
          <button type="button" onClick={retry}>
            Retry now
          </button>
        )}
      </header>
      {rejected.map(({ id, TransactItems: [action], error }) => (
        <div key={id} className="rejection">
          <p role="alert">
            <strong>Rejected: {describe(action, tasks)}.</strong> {REASONS[error.name] ?? error.message}{' '}
            <small>{error.name}</small>
          </p>
          <button type="button" onClick={() => onDismiss(id)}>
            Dismiss
          </button>
        </div>
      ))}
    </section>
  );
}

function useSync(db) {
  const [sync, setSync] = useState({ rejected: [] });
  useEffect(() => {
    if (!db) return;
    const update = () =>
      Promise.all([db.sync.status(), db.sync.rejected()]).then(
        ([status, rejected]) => setSync({ status, rejected }),
        console.error,
      );
    update();
    return db.on('sync', update);
  }, [db]);
  return sync;
}

function summarize(status) {
  if (!status) return ['busy', 'Opening…'];
  const { pending, error, subscriptions } = status;
  const changes = `${pending} pending ${pending === 1 ? 'change' : 'changes'}`;
  if (error) return ['failed', `Not synced · ${changes} · ${error.message}`];
  if (subscriptions.some(({ state }) => state === 'denied')) return ['failed', 'You have no access to this list'];
  if (pending > 0) return ['busy', `Syncing · ${changes}`];
  if (subscriptions.some(({ state }) => state === 'loading')) return ['busy', 'Downloading the list…'];
  return ['synced', 'Synced'];
}

/** A rejection contains the original request, so the user's input is not lost. */
function describe({ Put, Update, Delete }, tasks) {
  if (Put) return `add “${Put.Item.text}”`;
  const { Key, ExpressionAttributeValues: values } = Update ?? Delete;
  const task = tasks?.find(({ made }) => made === Key.made);
  const name = task ? `“${task.text}”` : 'a task';
  if (Delete) return `remove ${name}`;
  if (':new' in values) return `rename “${values[':old']}” to “${values[':new']}”`;
  return `${values[':done'] ? 'complete' : 'reopen'} ${name}`;
}
