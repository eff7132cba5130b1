// The arguments that select a past state.
import { expect } from './checks.js';

/** Selects among the states at a time that the clock has shown more than once. */
export interface TimeOptions {
  /** Counted from 1: after one backward jump, 1 is the state before it, and 2 the state after it. */
  readonly occurrence?: number | undefined;
}

/** A backward jump in epoch milliseconds, and which occurrences of a time precede and follow it. */
export type Ambiguity = readonly [from: number, to: number, before: number, after: number];

export function describeAmbiguity(at: number, [from, to, before, after]: Ambiguity): string {
  const [time, high, low] = [at, from, to].map((ms) => new Date(ms).toISOString());
  const advice = `Choose another time, or set occurrence to ${before} for the state before that jump, or to ${after} for the state after it`;
  return `${time} is ambiguous, because the clock jumped back from ${high} to ${low}. ${advice}`;
}

/** @throws TypeError if it is invalid */
export function occurrenceOf({ occurrence }: TimeOptions): number | undefined {
  expect(
    occurrence === undefined || (occurrence > 0 && occurrence === (occurrence | 0)),
    'occurrence',
    occurrence,
    'a positive integer',
  );
  return occurrence;
}

/** Selects the state to restore from an archive. */
export interface RestorePointOptions extends TimeOptions {
  /** The name of the source database, or its ID from `snowglobe archive list`. The default is the name of the target. */
  readonly from?: string | undefined;
  /** The time to restore, as a `Date` or epoch milliseconds. By default, the latest state is restored. */
  readonly at?: Date | number | undefined;
  /**
   * An incarnation from `snowglobe archive list`. It is required if several were live and had items at that time. See
   * docs/reference/archive.md#incarnations.
   */
  readonly incarnation?: string | undefined;
}

export const RESTORE_POINT_OPTIONS = ['from', 'at', 'incarnation', 'occurrence'];

/** @throws TypeError for invalid options */
export function restorePointOf(options: RestorePointOptions, targetName: string) {
  const { from = targetName, at: given, incarnation } = options;
  // A Date may come from another realm.
  const at = (Object.prototype.toString.call(given) === '[object Date]' ? Number(given) : given) as number | undefined;
  expect(typeof from === 'string' && from !== '', 'from', from, 'a non-empty string');
  expect(
    at === undefined || (typeof at === 'number' && new Date(at).getTime() >= 0),
    'at',
    given,
    'a Date or epoch milliseconds',
  );
  expect(incarnation === undefined || typeof incarnation === 'string', 'incarnation', incarnation, 'a string');
  expect(options.occurrence === undefined || at !== undefined, 'at', given, 'set if there is an occurrence');
  return { from, at: at && Math.floor(at), incarnation, occurrence: occurrenceOf(options) };
}
