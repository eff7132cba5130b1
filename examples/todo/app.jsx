import { useEffect, useState } from 'react';
import { createRoot } from 'react-dom/client';
import { useQuery } from 'snowglobe/react';
import { SHARED_OWNER } from './schema.js';
import { DemoControls } from './sync/demo.jsx';
import { SyncStatus } from './sync/status.jsx';

// A build-time constant, so the default build contains no sync code.
const HAS_SYNC = import.meta.env.MODE === 'sync';

// Snowglobe's script is larger than React's, so the form does not wait for it either.
const tasksModule = import('./tasks.js');
const openStore = () => tasksModule.then(({ openTasks }) => openTasks());

let lastMade = 0;

function newTask(owner, text) {
  // The time is the sort key, so two tasks must not share a millisecond.
  lastMade = Math.max(Date.now(), lastMade + 1);
  return { owner, made: lastMade, text, done: false };
}

function App({ owner }) {
  const [{ db, doc, tasksOf, check, rename, remove, openError }, setStore] = useState({});
  useEffect(() => void openStore().then(setStore, (openError) => setStore({ openError })), []);
  const { Items, error = openError } = useQuery(doc, tasksOf?.(owner));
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
      const store = await openStore();
      setStore(store);
      await store.add(task);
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
      {HAS_SYNC && <DemoControls db={db} />}
      <NewTask onAdd={(text) => report(save(newTask(owner, text)))} />
      {HAS_SYNC && !openError && (
        <SyncStatus
          db={db}
          tasks={Items}
          onDismiss={(id) => report(db.sync.dismiss(id))}
          onWithdraw={(id) => report(db.sync.withdraw(id))}
        />
      )}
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
            onRename={(text, onSaved) => report(rename(task, text).then(onSaved))}
            onRemove={() => report(remove(task))}
          />
        ))}
      </ul>
      {!Items && !error && <p role="status">Loading your tasks…</p>}
    </>
  );
}

const focus = (element) => element?.focus();

function Task({ task, onCheck, onRename, onRemove }) {
  const [mode, setMode] = useState('initial');
  if (mode === 'editing') return <TaskEditor task={task} onRename={onRename} onClose={() => setMode('edited')} />;
  return (
    <li>
      <label>
        <input type="checkbox" checked={task.done} onChange={(event) => onCheck(event.target.checked)} />
        {task.text}
      </label>
      <button
        type="button"
        className="edit"
        aria-label={`Edit ${task.text}`}
        ref={mode === 'edited' ? focus : undefined}
        onClick={() => setMode('editing')}
      />
      <button type="button" aria-label={`Remove ${task.text}`} onClick={onRemove}>
        ×
      </button>
    </li>
  );
}

function TaskEditor({ task, onRename, onClose }) {
  const [original] = useState(task.text);
  const [text, setText] = useState(task.text);
  const submit = (event) => {
    event.preventDefault();
    const newText = text.trim();
    if (newText === '' || newText === task.text) onClose();
    else onRename(newText, onClose);
  };
  return (
    <li className="editor">
      <form onSubmit={submit} onKeyDown={({ key }) => key === 'Escape' && onClose()}>
        <input
          name="text"
          aria-label="Task text"
          autoComplete="off"
          ref={focus}
          value={text}
          onChange={(event) => setText(event.target.value)}
        />
        <button type="submit">Save</button>
        <button type="button" onClick={onClose}>
          Cancel
        </button>
      </form>
      {task.text !== original && task.text !== text.trim() && (
        <p role="alert">This task was just renamed to “{task.text}”. Saving overwrites that.</p>
      )}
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

createRoot(document.getElementById('app')).render(<App owner={HAS_SYNC ? SHARED_OWNER : 'me'} />);
