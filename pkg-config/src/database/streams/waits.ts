// Waits in the database's time. They run where the engine is, because a virtual clock advances only there.
import { expect } from '../../base/checks.js';
import type { Backend } from '../engine/backend.js';

/** Resolves after the engine's next event, or immediately if the streams have all committed changes. */
export function streamsAdvanced(backend: Backend): Promise<void> {
  return backend.control('database.streamsAdvanced', [], async (session) => {
    if (session.feeds().some((feed) => feed.isBehind)) await session.nextTick();
  });
}

export function sleep(backend: Backend, ms: number): Promise<void> {
  expect(Number.isFinite(ms), 'ms', ms, 'a number of milliseconds');
  return backend.control('database.sleep', [ms], (session) => session.sleepUntil(session.monotonicTime() + ms));
}
