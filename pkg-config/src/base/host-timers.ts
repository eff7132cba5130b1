// The host's own timers, as they were when the package was loaded. Test runners replace them with timers that stand still. The
// package's own work goes on meanwhile: saving, retries, events. Only clocks use the replaced timers.

const host = globalThis;

export const { setTimeout: hostTimeout, clearTimeout: clearHostTimeout, queueMicrotask: hostMicrotask } = host;

/** Resolves when the host has done what waits for the thread. */
const pause = (): Promise<void> => new Promise((resolve) => hostTimeout(resolve, 0));

const { setImmediate: hostImmediate } = host as { setImmediate?: (call: () => void) => unknown };

/** Resolves when all promises have been followed as far as they go: whoever still waits does so for the host, or for a clock. */
export const hostIdle = (): Promise<void> =>
  hostImmediate === undefined ? pause() : new Promise((resolve) => void hostImmediate(resolve));

/** How long work of the package holds the thread in one piece, about. */
const SLICE_MS = 20;

/** The data that a slice processes, about. It ends the slice where the clock stands still: hosted Workers advance it only after I/O. */
const SLICE_BYTES = 2 * 1024 * 1024;
/** What a step counts for if its caller does not know its size. */
const STEP_BYTES = SLICE_BYTES / 8;

/**
 * Returns a function to be awaited between the steps of long work, with the bytes that the step has processed: every so often, the thread
 * is free for a moment.
 */
export function breather(): (bytes?: number) => Promise<void> {
  let since = elapsedMs();
  let latest = since;
  /** Processed since the clock last moved. */
  let untimedBytes = 0;
  return async (bytes = STEP_BYTES) => {
    const now = elapsedMs();
    untimedBytes = now === latest ? untimedBytes + bytes : 0;
    latest = now;
    if (now - since < SLICE_MS && untimedBytes < SLICE_BYTES) return;
    await pause();
    since = elapsedMs();
    latest = since;
    untimedBytes = 0;
  };
}

const { performance } = host;
const read = performance.now;

/** Milliseconds since some moment in the past, whatever the time of day is said to be. */
export const elapsedMs = (): number => read.call(performance);
