// The age of a lease or a cached state. Neither clock suffices: the monotonic one may stop while the machine sleeps, and the date may be set.
import { elapsedMs } from './host-timers.js';

/** A reading of both clocks. */
export interface Moment {
  readonly date: number;
  readonly elapsed: number;
}

/** The date has whole milliseconds, so a difference may overstate the time by that much. */
const DATE_RESOLUTION_MS = 1;

export const currentMoment = (): Moment => ({ date: Date.now(), elapsed: elapsedMs() });

/** The larger age by the two clocks; Infinity without a moment. A date that was set back counts too, because it may hide a sleep. */
export const ageMs = (moment: Moment | undefined): number =>
  moment === undefined
    ? Number.POSITIVE_INFINITY
    : Math.max(elapsedMs() - moment.elapsed, Math.abs(Date.now() - moment.date) - DATE_RESOLUTION_MS);
