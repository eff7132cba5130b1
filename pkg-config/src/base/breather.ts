// Lets long jobs yield to the event loop.
import { delay, elapsedMs, isFake } from './host-timers.js';
import { hasSlices, nextSlice } from './time-slice.js';

/** The approximate time for which long work blocks the event loop. */
const SLICE_MS = 20;

/** Ends a slice by size where the clock does not advance: hosted Workers advance it only after I/O. */
const SLICE_BYTES = 2 * 1024 * 1024;
/** The assumed size of a step if the caller does not know it. */
const STEP_BYTES = SLICE_BYTES / 8;

/** Returns undefined if it does not yield. */
type Pause = () => Promise<void> | undefined;

const nextTimer: Pause = () => (isFake ? undefined : delay(0));

/**
 * Returns a function to await between the steps of long work, with the number of bytes that the step processed. It yields to the event
 * loop at the end of each time slice, by `pause`.
 */
export function breather(pause: Pause = nextTimer): (bytes?: number) => Promise<void> {
  if (hasSlices) return async () => nextSlice();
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
    paused ??= pause();
    await paused;
    paused = undefined;
    since = elapsedMs();
    latest = since;
    untimedBytes = 0;
  };
}
