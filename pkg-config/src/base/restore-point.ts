// The arguments that select a state in an archive.
import { expect } from './checks.js';

/** Selects the state to restore from an archive. */
export interface RestorePointOptions {
  /** The source database. By default, it has the name of the target. */
  readonly from?: string | undefined;
  /** A `Date` or epoch milliseconds. By default, the latest state is restored. */
  readonly at?: Date | number | undefined;
  /** An incarnation from `snowglobe archive list`. By default, it is the latest one that had items at that time. */
  readonly incarnation?: string | undefined;
}

export const RESTORE_POINT_OPTIONS = ['from', 'at', 'incarnation'];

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
  return { from, at: at && Math.floor(at), incarnation };
}
