// The host's real timers, captured at import time. Test runners install fake timers, but persistence, retries and events must
// continue. Only clocks use the fake timers.

const host = globalThis;

export const { setTimeout: hostTimeout, clearTimeout: clearHostTimeout, queueMicrotask: hostMicrotask } = host;

export const delay = (ms: number): Promise<undefined> => new Promise((resolve) => hostTimeout(() => resolve(undefined), ms));

/** A timeout that does not keep the process alive. */
export function backgroundTimeout(work: () => void, ms: number): ReturnType<typeof hostTimeout> {
  const timer = hostTimeout(work, ms);
  if (typeof timer === 'number') (host as { Deno?: { unrefTimer(id: number): void } }).Deno?.unrefTimer(timer);
  else (timer as { unref?: () => void }).unref?.();
  return timer;
}

/** Yields to the event loop. */
const pause = (): Promise<void> => delay(0);

const { setImmediate: hostImmediate } = host as { setImmediate?: (call: () => void) => unknown };

/** Resolves once the microtask queue is drained. Any promise that is still pending waits for I/O or for a clock. */
export const hostIdle = (): Promise<void> =>
  hostImmediate === undefined ? pause() : new Promise((resolve) => void hostImmediate(resolve));

/** Whether Jest, Vitest or Sinon had installed fake timers before the import. Those may never fire. */
export const isFake = 'clock' in hostTimeout || '_isMockFunction' in hostTimeout;

/** A deadline is a chain of timers, so that a suspended process or a blocked thread uses up only one of them. */
const DEADLINE_STEPS = 4;
const TIMER_MS_MAX = 2 ** 31 - 1;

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

/** The approximate time for which long work blocks the event loop. */
const SLICE_MS = 20;

/** Ends a slice by size where the clock does not advance: hosted Workers advance it only after I/O. */
const SLICE_BYTES = 2 * 1024 * 1024;
/** The assumed size of a step if the caller does not know it. */
const STEP_BYTES = SLICE_BYTES / 8;

/**
 * Returns a function to await between the steps of long work, with the number of bytes that the step processed. It yields to the event
 * loop at the end of each time slice.
 */
export function breather(): (bytes?: number) => Promise<void> {
  let since = elapsedMs();
  let latest = since;
  /** Processed since the clock last moved. */
  let untimedBytes = 0;
  /** Concurrent steps share it. */
  let paused: Promise<void> | undefined;
  return async (bytes = STEP_BYTES) => {
    const now = elapsedMs();
    untimedBytes = now === latest ? untimedBytes + bytes : 0;
    latest = now;
    if (now - since < SLICE_MS && untimedBytes < SLICE_BYTES) return;
    if (!isFake) paused ??= pause();
    await paused;
    paused = undefined;
    since = elapsedMs();
    latest = since;
    untimedBytes = 0;
  };
}

const { performance } = host;
const read = performance.now;

/** Monotonic milliseconds, unaffected by a fake `Date` or `performance.now`. */
export const elapsedMs = (): number => read.call(performance);
