// The options of `shake`: their types, their defaults, and errors that say what is wrong with them.
import type { Snowglobe } from 'snowglobe';
import { expect, isRecord, rejectUnknown } from '../base/checks.js';
import { worldOf } from '../engine/test-hook.js';
import { FAULTS, isPlan, type ShakeEvent, type ShakeFault } from './plan.js';

/** Options of {@link shake}. All are optional. */
export interface ShakeOptions {
  /** The database to fork for each run. Defaults to the test's copy with `loaded()`, otherwise to an empty database. */
  from?: Snowglobe;
  /** Maximum number of runs, not counting those that shrink a failure; default 100. */
  seeds?: number;
  /** Seed for all ids and random choices; default 1. */
  seed?: number;
  /** The faults to inject; all by default. */
  faults?: readonly ShakeFault[];
  /** The exact faults for a single run, as printed in a failure message. */
  plan?: readonly ShakeEvent[];
  /** Timeout for one run, in milliseconds; default 3,000. */
  timeoutMs?: number;
}

type Open = 'from' | 'plan';

/** Options whose defaults are filled in. */
export type Settings = Required<Omit<ShakeOptions, Open>> & Pick<ShakeOptions, Open>;

const KNOWN = ['from', 'seeds', 'seed', 'faults', 'plan', 'timeoutMs'];

/** @throws TypeError that names the option, says what it is and what it could be */
export function settingsOf(scenario: unknown, options: ShakeOptions): Settings {
  expect(typeof scenario === 'function', 'The scenario', scenario, 'a function: shake(async (db) => { ... })');
  expect(isRecord(options), 'options', options, 'an object');
  rejectUnknown('option of shake()', options, KNOWN);
  const { from, seeds = 100, seed = 1, faults = FAULTS, plan, timeoutMs = 3_000 } = options;
  expect(
    from === undefined || typeof from?.[worldOf] === 'function',
    'from',
    from,
    'a database that Snowglobe.open() returned',
  );
  for (const [name, value] of Object.entries({ seeds, seed, timeoutMs })) {
    expect(Number.isSafeInteger(value) && value >= 0, name, value, 'a non-negative integer');
  }
  expect(Array.isArray(faults), 'faults', faults, 'an array');
  const names = Object.fromEntries(faults.map((fault) => [fault, true]));
  rejectUnknown('fault', names, FAULTS);
  const example = 'an array from a failure report, such as [{ request: 2, olderThan: 1 }]';
  expect(plan === undefined || isPlan(plan), 'plan', plan, example);
  return { ...options, seeds, seed, faults, timeoutMs };
}
