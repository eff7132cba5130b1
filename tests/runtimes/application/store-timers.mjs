// Replaces the timers of a key-value store, for its backoff and its retries, with calls to another object. A critical section holds those back
// in the same way. But a timer that is due outside would also block those inside: see "Using the object's own storage" in the manual.
// Import this before the package, which captures `setTimeout`.

import { AsyncLocalStorage } from 'node:async_hooks';

const waits = new AsyncLocalStorage();
const hostTimeout = setTimeout;

globalThis.setTimeout = (work, ...rest) => {
  const wait = waits.getStore();
  return wait ? void wait().then(work) : hostTimeout(work, ...rest);
};

/** Each timer that `work` sets, at any time, fires after a call of `wait`. */
export const withoutTimers = (wait, work) => waits.run(wait, work);
