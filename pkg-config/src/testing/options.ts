// The options of `shake`: their types, their defaults, and errors that say what is wrong with them.
import type { Snowglobe } from 'snowglobe';
import { expect, isRecord, refuseUnknown } from '../base/checks.js';
import { worldOf } from '../engine/test-hook.js';
import { FAULTS, isPlan, type ShakeEvent, type ShakeFault } from './plan.js';

/** The options of {@link shake}. All may be left out. */
export interface ShakeOptions {
  /** The database that each run gets a copy of. By default it is the test's own, if `loaded()` has made it, else an empty one. */
  from?: Snowglobe;
  /** How many runs there are at most, beside those that cut a failure down: 100 by default. */
  seeds?: number;
  /** A number that all ids and random choices follow from, 1 by default. */
  seed?: number;
  /** What may happen, by default everything. */
  faults?: readonly ShakeFault[];
  /** What happens in a single run, as the message of a failure has it. */
  plan?: readonly ShakeEvent[];
  /** How long one run may take, 3,000 milliseconds by default. */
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
  refuseUnknown('option of shake()', options, KNOWN);
  const { from, seeds = 100, seed = 1, faults = FAULTS, plan, timeoutMs = 3_000 } = options;
  expect(
    from === undefined || typeof from?.[worldOf] === 'function',
    'from',
    from,
    'a database that Snowglobe.open() returned',
  );
  for (const [name, value] of Object.entries({ seeds, seed, timeoutMs })) {
    expect(Number.isSafeInteger(value) && value >= 0, name, value, 'a whole number from 0 on');
  }
  expect(Array.isArray(faults), 'faults', faults, 'a list');
  const names = Object.fromEntries(faults.map((fault) => [fault, true]));
  refuseUnknown('fault', names, FAULTS);
  const example = 'a list as a failure has it, such as [{ request: 2, olderThan: 1 }]';
  expect(plan === undefined || isPlan(plan), 'plan', plan, example);
  return { ...options, seeds, seed, faults, timeoutMs };
}
