// The sync state, the progress of a load, and the writes that are stuck or rejected.
import { useEffect, useState } from 'react';

/** Other errors have a message for users, such as the one that `validate` returns. */
const REASONS = {
  ConditionalCheckFailedException: 'Someone else changed or removed this task first.',
  DependencyRejectedException: 'It depends on an earlier change that was rejected.',
  WithdrawnException: 'You withdrew this change.',
};

export function SyncStatus({ db, tasks, onDismiss, onWithdraw }) {
  const { status, stuck, rejected } = useSync(db);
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
      {stuck && (
        <div className="stuck">
          <p role="alert">
            <strong>Stuck: {describe(stuck.TransactItems[0], tasks)}.</strong> Your later changes wait for it.{' '}
            <small>{stuck.error.message}</small>
          </p>
          <button type="button" disabled={stuck.isWithdrawn} onClick={() => onWithdraw(stuck.id)}>
            Withdraw
          </button>
        </div>
      )}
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
    let latest;
    const update = () => {
      const reading = readSync(db);
      latest = reading;
      reading.then((sync) => reading === latest && setSync(sync), console.error);
    };
    update();
    return db.on('sync', update);
  }, [db]);
  return sync;
}

async function readSync(db) {
  const [status, rejected] = await Promise.all([db.sync.status(), db.sync.rejected()]);
  const { stuckWrite } = status;
  const write = stuckWrite && (await db.sync.pending()).find(({ id }) => id === stuckWrite.id);
  return { status, rejected, stuck: write && { ...write, error: stuckWrite.error } };
}

const count = (number, noun) => `${number.toLocaleString('en')} ${noun}${number === 1 ? '' : 's'}`;

function summarize(status) {
  if (!status) return ['busy', 'Opening…'];
  const { pending, error, stuckWrite, subscriptions } = status;
  const changes = count(pending, 'pending change');
  // An interrupted load keeps its progress. The server does not report the total.
  const { progress } = subscriptions.find(({ progress }) => progress) ?? {};
  const received = progress && `${count(progress.items, 'task')} received`;
  const line = (...parts) => parts.filter(Boolean).join(' · ');
  if (error) return ['failed', line('Not synced', changes, received, !stuckWrite && error.message)];
  if (subscriptions.some(({ state }) => state === 'denied')) return ['failed', 'You have no access to this list'];
  if (received) return ['busy', line('Downloading the list…', received)];
  if (pending > 0) return ['busy', `Syncing · ${changes}`];
  if (subscriptions.some(({ state }) => state === 'loading')) return ['busy', 'Downloading the list…'];
  return ['synced', 'Synced'];
}

/** A rejection contains the original request, so the user's input is not lost. */
function describe({ Put, Update, Delete }, tasks) {
  if (Put) return `add “${Put.Item.text}”`;
  const { Key, ExpressionAttributeValues: placeholders } = Update ?? Delete;
  const task = tasks?.find(({ made }) => made === Key.made);
  const name = task ? `“${task.text}”` : 'a task';
  if (Delete) return `remove ${name}`;
  // expressions() has turned `:done` into a placeholder such as `:done_10`.
  const values = Object.fromEntries(Object.entries(placeholders).map(([key, value]) => [key.slice(1).split('_')[0], value]));
  if ('new' in values) return `rename “${values.old}” to “${values.new}”`;
  return `${values.done ? 'complete' : 'reopen'} ${name}`;
}
