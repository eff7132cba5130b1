// The connection of `snowglobe/console` to the application's database.
import type { LocalBackend } from '../backend/local.js';
import { pageBackend } from '../backend/page.js';
import { backend, failure } from './connection.js';
import { pollTables } from './follow.js';
import { sentenceOf } from './notices.js';
import { silence } from './region.js';
import { repeatWhileVisible } from './visibility.js';

const POLL_MS = 1_000;

/** Identifies the latest call of `attach()`. */
let generation = 0;
let stopPolling = () => {};

export function detach(): void {
  generation += 1;
  stopPolling();
  backend.value = undefined;
  failure.value = undefined;
}

/** Shows a database in place of the previous one. */
export async function attach(source: unknown): Promise<void> {
  detach();
  const own = generation;
  try {
    const opened = await pageBackend(source);
    if (own !== generation) return;
    backend.value = opened;
    stopPolling = repeatWhileVisible(POLL_MS, () => poll(opened));
  } catch (error) {
    if (own !== generation) return;
    if (isClosed(error)) return reportClosed();
    // A rejected promise stays rejected.
    const retry = 'then' in Object(source) ? {} : { retry: () => attach(source) };
    failure.value = { title: 'The database could not be opened', cause: sentenceOf(error), ...retry };
  }
}

/** A database has no event for `close()`, and without the cluster's view none for writes. */
async function poll(target: LocalBackend): Promise<void> {
  const error = await target.ping().catch((error: unknown) => error);
  if (target !== backend.value) return;
  if (isClosed(error)) return reportClosed();
  silence.value = error === undefined ? undefined : sentenceOf(error);
  if (error === undefined && !target.features.cluster) await pollTables();
}

const isClosed = (error: unknown) => error instanceof Error && error.name === 'DatabaseClosedError';

function reportClosed(): void {
  detach();
  failure.value = {
    title: 'The database is closed',
    advice: 'The application closed, upgraded or deleted it. Reload the page, or call openConsole() with an open database.',
  };
}
