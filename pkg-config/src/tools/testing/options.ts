// The options of `shake`: their types, their defaults, and errors that say what is wrong with them.
import type { Regions, Snowglobe } from 'snowglobe';
import { expect, isRecord, rejectUnknown } from '../../base/checks.js';
import { worldOf } from '../../database/engine/test-hook.js';
import { expanded, FAULT_NAMES, FAULTS, type FaultName, isPlan, type ShakeEvent } from './plan.js';

/** Options of {@link shake}. All are optional. */
export interface ShakeOptions<From extends Snowglobe | Regions = Snowglobe> {
  /**
   * The database, or the regions, to fork for each run. Defaults to the test's copy with `loaded()`, otherwise to an empty database.
   * Without `loaded()`, create all clients from the scenario's argument: `shake(async (copy) => { ... }, { from: db })`.
   */
  from?: From;
  /**
   * Maximum number of runs with faults, not counting those that shrink a failure. By default every single fault is tried, and then
   * combinations for up to 1,000 requests, or fewer if the scenario waits on timers.
   */
  seeds?: number;
  /** Seed for all ids and random choices; default 1. */
  seed?: number;
  /**
   * The faults to inject. The default is `staleRead`, `sentTwice`, `late`, `unprocessed`, `redelivered` and `conflict`. `'extended'` adds
   * all others but `failed` and `paused`, and may be part of an array.
   */
  faults?: 'extended' | readonly FaultName[];
  /** The exact faults for a single run, as printed in a failure message. */
  plan?: readonly ShakeEvent[];
  /** How long a run may go without a request, in milliseconds. The default is 3,000, extended until a pending backoff timer fires. */
  timeoutMs?: number;
  /** Stops the search, which then rejects with the signal's reason. */
  signal?: AbortSignal;
  /** Receives warnings, such as that some faults were not tried. By default they go to `console.warn`. */
  onWarning?: (message: string) => void;
}

type Open = 'from' | 'plan' | 'seeds' | 'timeoutMs' | 'signal' | 'onWarning';

/** Options whose defaults are filled in. */
export type Settings = Required<Omit<ShakeOptions, Open | 'faults'>> &
  Pick<ShakeOptions<Snowglobe | Regions>, Open> & { faults: readonly FaultName[] };

const KNOWN = ['from', 'seeds', 'seed', 'faults', 'plan', 'timeoutMs', 'signal', 'onWarning'];

/** @throws TypeError that names the option, says what it is and what it could be */
export function settingsOf(scenario: unknown, options: ShakeOptions<Snowglobe | Regions>): Settings {
  expect(typeof scenario === 'function', 'The scenario', scenario, 'a function: shake(async (db) => { ... })');
  expect(isRecord(options), 'options', options, 'an object');
  rejectUnknown('option of shake()', options, KNOWN);
  const { from, seeds = 0, seed = 1, faults: given = FAULTS, plan, timeoutMs = 0, signal, onWarning } = options;
  const faults: readonly FaultName[] = given === 'extended' ? [given] : given;
  expect(
    from === undefined || typeof from?.[worldOf] === 'function',
    'from',
    from,
    'a database that Snowglobe.open() returned, or the regions of Snowglobe.openRegions()',
  );
  for (const [name, value] of Object.entries({ seeds, seed, timeoutMs })) {
    expect(Number.isSafeInteger(value) && value >= 0, name, value, 'a non-negative integer');
  }
  expect(Array.isArray(faults), 'faults', faults, "an array or 'extended'");
  const names = Object.fromEntries(faults.map((fault) => [fault, true]));
  rejectUnknown('fault', names, FAULT_NAMES);
  const example = 'an array from a failure report, such as [{ request: 2, olderThan: 1 }]';
  expect(plan === undefined || isPlan(plan), 'plan', plan, example);
  expect(signal === undefined || typeof signal?.aborted === 'boolean', 'signal', signal, 'an AbortSignal');
  expect(onWarning === undefined || typeof onWarning === 'function', 'onWarning', onWarning, 'a function');
  return { ...options, seed, faults: expanded(faults) };
}
