// Time slices in browsers. Cached data is read in microtasks, so without them a loop of requests would block input and rendering until it
// ends. All databases and jobs of a thread share the current slice.
import { elapsedMs } from './host-timers.js';
import { hasTimers, nextTurn } from './next-turn.js';
import { isNode } from './node-modules.js';

/** True in pages and their workers, but not in a simulated DOM. */
export const hasSlices = hasTimers && 'indexedDB' in globalThis && !isNode();

/** A step that starts at its end must still finish within the 50 ms of a long task. */
const SLICE_MS = 8;
/** Detecting the end of a task takes a message. This pause between slices limits their rate. */
const UNTIMED_MS = 2;

/** Resolves in a later task, which ends the current slice. */
let turn: Promise<void> | undefined;
/** The end of the current slice, or else of the pause. */
let deadline = 0;

function beginSlice(end: number): void {
  deadline = end;
  turn ??= nextTurn().then(() => {
    turn = undefined;
    deadline = elapsedMs() + UNTIMED_MS;
  });
}

/** Call it before each step of work. Once the slice is used, it returns a promise for the next one. */
export function nextSlice(): Promise<void> | undefined {
  const now = elapsedMs();
  if (now < deadline) return undefined;
  if (turn !== undefined) return turn;
  beginSlice(now + SLICE_MS);
  return undefined;
}

/** Call it before a step that may take a whole slice. If that ran in the pause, the next step would get a new slice in the same task. */
export function endPause(): void {
  if (hasSlices && turn === undefined) beginSlice(elapsedMs() + SLICE_MS);
}

/** Work that waits for a slice, and must not be lost with its page. */
export const backlogs = new Set<{ runAll(): void }>();

export const isUnlimited = (): boolean => deadline === Number.POSITIVE_INFINITY;

/** Lifts the limit for the current task, which may be the page's last. */
export function finishBacklogs(): void {
  if (!hasSlices) return;
  beginSlice(Number.POSITIVE_INFINITY);
  for (const backlog of backlogs) backlog.runAll();
}
