// The result of `status()`: the verdict first, then the figures behind it.
import { useComputed } from '@preact/signals';
import { timeOfDay } from '../../data/words.js';
import { Icon } from '../../parts/icon.js';
import { useCommands } from '../../state/commands.js';
import { backend } from '../../state/connection.js';
import { usePolled } from '../../state/polled.js';
import { frame, regionTime, silence, storage } from '../../state/region.js';
import { supports } from '../../state/target.js';
import { Archive } from './archive.js';
import { Jobs, Lags, Resources } from './figures.js';
import { Shards } from './shards.js';
import { Verdict } from './verdict.js';
import './health.css';

/** Each call reads the archive's bucket. */
const POLL_MS = 30_000;

async function check() {
  const status = await backend.value?.status();
  return status && { status, at: regionTime() };
}

export function Health() {
  // The region reports an outage long before the next poll.
  const trouble = useComputed(() => silence.value ?? storage.value?.fault).value;
  const { value, problem, isLoading, refresh } = usePolled(() => check, POLL_MS, [trouble]);
  // The verdict needs the cluster's state too.
  const isWaiting = useComputed(() => supports('cluster') && frame.value === undefined && silence.value === undefined).value;
  useCommands(() => [{ group: 'Health', name: 'Refresh health', keys: 'r', run: refresh }], []);
  // An earlier result would show a database that has stopped responding as healthy.
  const status = problem === undefined && !isWaiting ? value?.status : undefined;
  return (
    <div class="page health">
      <header class="row">
        <h1>Health</h1>
        <small class="end">
          {isLoading || isWaiting ? 'Checking…' : value && status && `Checked at ${timeOfDay(value.at)}`}
        </small>
        <button type="button" aria-disabled={isLoading} onClick={refresh}>
          <Icon name="again" />
          Refresh
        </button>
      </header>
      {problem !== undefined && (
        <p class="card problem" role="alert">
          The status could not be read: {problem}
        </p>
      )}
      {status !== undefined && <Verdict status={status} />}
      {status !== undefined && status.shards.length > 0 && (
        <>
          <div class="health-figures">
            <Resources shards={status.shards} problems={status.problems} />
            <Lags shards={status.shards} problems={status.problems} />
          </div>
          <Archive status={status} />
          <Shards status={status} />
          <Jobs shards={status.shards} />
        </>
      )}
    </div>
  );
}
