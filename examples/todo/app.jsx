import { useEffect, useState } from 'react';
import { createRoot } from 'react-dom/client';
import { useQuery } from 'snowglobe/react';

// Snowglobe's script is larger than React's, so the form does not wait for it either.
const tasksModule = import('./tasks.js');

let lastMade = 0;

function newTask(owner, text) {
  // The time is the sort key, so two tasks must not share a millisecond.
  lastMade = Math.max(Date.now(), lastMade + 1);
  return { owner, made: lastMade, text, done: false };
}

function App({ owner }) {
  const [{ doc, tasksOf, check, remove, importError }, setModule] = useState({});
  useEffect(() => void tasksModule.then(setModule, (importError) => setModule({ importError })), []);
  const { Items, error = importError } = useQuery(doc, tasksOf?.(owner));
  const [unsaved, setUnsaved] = useState([]);
  const [writeError, setWriteError] = useState();
  useLeaveWarning(unsaved.length > 0);

  const report = (request) => request.then(() => setWriteError(undefined), setWriteError);
  const save = async (task) => {
    const replace = (...entries) =>
      setUnsaved((all) =>
        [...entries, ...all.filter((entry) => entry.task !== task)].sort((a, b) => b.task.made - a.task.made),
      );
    replace({ task });
    try {
      const { add } = await tasksModule;
      await add(task);
      replace();
    } catch (error) {
      replace({ task, hasFailed: true });
      throw error;
    }
  };

  // The live query may deliver a task before its put resolves.
  const pending = unsaved.filter(({ task }) => !Items?.some(({ made }) => made === task.made));
  return (
    <>
      <NewTask onAdd={(text) => report(save(newTask(owner, text)))} />
      {error && <p role="alert">Your tasks could not be loaded: {error.message}</p>}
      {writeError && !error && <p role="alert">Your change could not be saved: {writeError.message}</p>}
      <ul>
        {pending.map(({ task, hasFailed }) => (
          <UnsavedTask key={task.made} task={task} hasFailed={hasFailed} onRetry={() => report(save(task))} />
        ))}
        {Items?.map((task) => (
          <Task
            key={task.made}
            task={task}
            onCheck={(done) => report(check(task, done))}
            onRemove={() => report(remove(task))}
          />
        ))}
      </ul>
      {!Items && !error && <p role="status">Loading your tasks…</p>}
    </>
  );
}

function Task({ task, onCheck, onRemove }) {
  return (
    <li>
      <label>
        <input type="checkbox" checked={task.done} onChange={(event) => onCheck(event.target.checked)} />
        {task.text}
      </label>
      <button type="button" aria-label={`Remove ${task.text}`} onClick={onRemove}>
        ×
      </button>
    </li>
  );
}

function UnsavedTask({ task, hasFailed, onRetry }) {
  return (
    <li>
      <label>
        <input type="checkbox" disabled />
        {task.text}
      </label>
      <small>{hasFailed ? 'Not saved' : 'Not saved yet'}</small>
      {hasFailed && (
        <button type="button" onClick={onRetry}>
          Retry
        </button>
      )}
    </li>
  );
}

function NewTask({ onAdd }) {
  const submit = (event) => {
    event.preventDefault();
    const form = event.currentTarget;
    const text = new FormData(form).get('text').trim();
    if (text !== '') onAdd(text);
    form.reset();
  };
  return (
    <form onSubmit={submit}>
      <input name="text" aria-label="New task" placeholder="What is to be done?" autoComplete="off" />
      <button type="submit">Add</button>
    </form>
  );
}

function useLeaveWarning(isActive) {
  useEffect(() => {
    if (!isActive) return;
    const warn = (event) => event.preventDefault();
    addEventListener('beforeunload', warn);
    return () => removeEventListener('beforeunload', warn);
  }, [isActive]);
}

createRoot(document.getElementById('app')).render(<App owner="me" />);

// Precaching any earlier would compete with the download of the wasm module.
if (import.meta.env.PROD) {
  tasksModule
    .then(({ db }) => db.ready())
    .then(() => navigator.serviceWorker?.register('sw.js'))
    .catch(console.error);
}
