// The fake timers of test runners: how far a scenario has advanced them, and advancing them for a scenario that a fault has left waiting.
import { elapsedMs, hostTimeout } from '../../base/host-timers.js';
import { hostModule } from './host.js';
import { unpatchedSetTimeout } from './retries.js';

/** The clock of @sinonjs/fake-timers, which Vitest and Jest use. */
interface SinonClock {
  readonly now: number;
  next(): unknown;
}

interface MockTimers {
  tick(ms?: number): void;
}

function sinonClock(): SinonClock | undefined {
  const { clock } = globalThis.setTimeout as { clock?: Partial<SinonClock> };
  return typeof clock?.next === 'function' ? (clock as SinonClock) : undefined;
}

/** Node's mock timers expose neither their time nor the active instance, so their `tick()` is observed. */
const nodeMock: { tickedMs: number; latest?: MockTimers; test?: NodeTest } = { tickedMs: 0 };

/** The object behind a `TestContext` of node:test. */
export interface NodeTest {
  readonly mock?: { readonly timers: MockTimers } | null;
}

/** Makes the mock timers of a test known before it has advanced them. */
export function useMockTimersOf(test: NodeTest): void {
  nodeMock.test = test;
}

/** The mock timers of node:test, if `setTimeout` may be theirs. */
function nodeTimers(): MockTimers | undefined {
  if (unpatchedSetTimeout() === hostTimeout || sinonClock() !== undefined) return undefined;
  if (nodeMock.latest !== undefined) return nodeMock.latest;
  const { moduleLoadList = [] } = (globalThis.process ?? {}) as { moduleLoadList?: string[] };
  const timers = moduleLoadList.some((name) => name.endsWith('mock_timers')) && hostModule('node:test')?.mock.timers;
  if (!timers) return undefined;
  const prototype = Object.getPrototypeOf(timers) as MockTimers;
  const { tick } = prototype;
  prototype.tick = function (this: MockTimers, ms = 1) {
    nodeMock.latest = this;
    if (ms > 0) nodeMock.tickedMs += ms;
    tick.call(this, ms);
  };
  nodeMock.latest = timers;
  return timers;
}

export const hasFakeTimers = (): boolean => (sinonClock() ?? nodeTimers()) !== undefined;

/** The step for Node's mock timers, which cannot advance to their next timer. */
const NODE_STEP_MS = 50;

/** Advances the fake timers by one step. Returns false if their instance is unknown. @throws what a timer's callback throws */
export function advanceFakeTimers(): boolean {
  const clock = sinonClock();
  if (clock !== undefined) {
    clock.next();
    return true;
  }
  for (const timers of [nodeTimers(), nodeMock.test?.mock?.timers, hostModule('node:test')?.mock.timers]) {
    try {
      timers?.tick(NODE_STEP_MS);
      if (timers !== undefined) return true;
    } catch (error) {
      // This instance is not enabled.
      if ((error as { code?: string }).code !== 'ERR_INVALID_STATE') throw error;
    }
  }
  return false;
}

/** An earlier time is that of a fake `Date` that started at 0, as Node's does. */
const YEAR_MS = 365 * 86_400_000;
/** `Date` and the monotonic clock may differ by rounding. */
const TOLERANCE_MS = 2;

function readClocks() {
  const clock = sinonClock();
  // Starts to observe them, if they were enabled since the last reading.
  nodeTimers();
  return { clock, sinonMs: clock?.now ?? 0, nodeMs: nodeMock.tickedMs, dateMs: Date.now(), realMs: elapsedMs() };
}

/** Returns a function that reports how much fake time has passed since its previous call. */
export function fakeStopwatch(): () => number {
  let last = readClocks();
  return () => {
    const now = readClocks();
    // The clock may have been uninstalled since.
    const sinonMs = (last.clock?.now ?? 0) - last.sinonMs;
    const nodeMs = now.nodeMs - last.nodeMs;
    const dateMs = now.dateMs < YEAR_MS && last.dateMs >= YEAR_MS ? now.dateMs : now.dateMs - last.dateMs;
    const jumpMs = dateMs > now.realMs - last.realMs + TOLERANCE_MS ? dateMs : 0;
    last = now;
    return Math.max(0, sinonMs, nodeMs, jumpMs);
  };
}
