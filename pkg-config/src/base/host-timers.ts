// The host's real timers, captured at import time. Test runners install fake timers, but persistence, retries and events must
// continue. Only clocks use the fake timers.

import { untrackedTimeout } from './zones.js';

const host = globalThis;

export const { setTimeout: hostTimeout, clearTimeout: clearHostTimeout, queueMicrotask: hostMicrotask } = host;

export const delay = (ms: number): Promise<undefined> => new Promise((resolve) => hostTimeout(() => resolve(undefined), ms));

/** A timeout that does not keep the process alive, or a zone of zone.js busy. */
export function backgroundTimeout(work: () => void, ms: number): ReturnType<typeof hostTimeout> {
  const timer = untrackedTimeout<ReturnType<typeof hostTimeout>>(hostTimeout, work, ms);
  setTimerRef(timer, false);
  return timer;
}

/** Sets whether a timer keeps the process alive. */
export function setTimerRef(timer: ReturnType<typeof hostTimeout>, hasRef: boolean): void {
  const method = hasRef ? 'ref' : 'unref';
  if (typeof timer === 'number') (host as { Deno?: Record<string, (id: number) => void> }).Deno?.[`${method}Timer`]?.(timer);
  else (timer as { ref?(): void; unref?(): void })[method]?.();
}

/** Yields to the event loop. */
const pause = (): Promise<void> => delay(0);

const { setImmediate: hostImmediate } = host as { setImmediate?: (call: () => void) => unknown };

/** Resolves once the microtask queue is drained. Any promise that is still pending waits for I/O or for a clock. */
export const hostIdle = (): Promise<void> =>
  hostImmediate === undefined ? pause() : new Promise((resolve) => void hostImmediate(resolve));

export const isFakeTimer = (timer: object): boolean => 'clock' in timer || '_isMockFunction' in timer;

/** Whether Jest, Vitest or Sinon had installed fake timers before the import. Those may never fire. */
export const isFake = /* @__PURE__ */ isFakeTimer(hostTimeout);

/** A deadline is a chain of timers, so that a suspended process or a blocked thread uses up only one of them. */
export const DEADLINE_STEPS = 4;
export const TIMER_MS_MAX = 2 ** 31 - 1;

/** Calls `expire` after `ms`, unless the returned function is called first. Without real timers there is no deadline. */
export function deadlineTimer(expire: () => void, ms: number): () => void {
  const stepMs = Math.ceil(ms / DEADLINE_STEPS);
  let timer: ReturnType<typeof hostTimeout> | undefined;
  let steps = 0;
  const step = (): void => {
    timer = hostTimeout(++steps < DEADLINE_STEPS ? step : expire, stepMs);
  };
  try {
    if (!isFake && stepMs <= TIMER_MS_MAX) step();
  } catch {
    // The global scope of a Worker has no timers, and no I/O either.
  }
  return () => {
    if (timer !== undefined) clearHostTimeout(timer);
  };
}

const { performance } = host;
const read = performance.now;

/** Monotonic milliseconds, unaffected by a fake `Date` or `performance.now`. */
export const elapsedMs = (): number => read.call(performance);
