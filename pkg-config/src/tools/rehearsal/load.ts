// The number of requests over time.
import { sum } from './numbers.js';
import type { LoadLine, Rate } from './plan.js';
import type { Access } from './tally.js';

const DAY_HOURS = 24;
export const HOUR_SECONDS = 3_600;
export const DAY_SECONDS = DAY_HOURS * HOUR_SECONDS;
/** The time resolution of a rehearsal. */
export const STEP_SECONDS = 10;
export const HOUR_STEPS = HOUR_SECONDS / STEP_SECONDS;
/** Keeps a rounding error from losing a request. */
export const EPSILON = 1e-6;

/** Requests a second, by hours since midnight. */
export function rateAt(rate: Rate): (hours: number) => number {
  if (typeof rate === 'number') return () => rate;
  const points = Object.entries(rate)
    .map(([hour, value]) => [Number(hour), value] as const)
    .sort(([one], [other]) => one - other);
  // The last point of the day before, and the first of the next one.
  const [first, last] = [points[0]!, points.at(-1)!];
  const round = [[last[0] - DAY_HOURS, last[1]] as const, ...points, [first[0] + DAY_HOURS, first[1]] as const];
  return (hours) => {
    const hour = hours % DAY_HOURS;
    const at = round.findIndex(([end]) => end > hour);
    const [[from, before], [to, after]] = [round[at - 1]!, round[at]!];
    return before + ((after - before) * (hour - from)) / (to - from);
  };
}

export function accessOf({ request }: LoadLine): Access {
  return request === 'put' || request === 'update' || request === 'delete' ? 'writes' : 'reads';
}

/** The requests of one line of the load. */
export class Schedule {
  /** Requests by step, with fractions. */
  readonly steps: Float64Array;
  /** Whole requests by hour. A fraction carries over to the next hour. */
  readonly hours: number[] = [];
  readonly total: number;
  /** Requests per second, on average. */
  readonly average: number;
  /** Whether the load ends at the rate at which it starts. */
  readonly isCyclic: boolean;

  constructor(
    readonly line: LoadLine,
    hours: number,
  ) {
    const rate = rateAt(line.rate);
    this.steps = new Float64Array(hours * HOUR_STEPS);
    let due = 0;
    for (let hour = 0; hour < hours; hour += 1) {
      for (let second = hour * HOUR_SECONDS; second < (hour + 1) * HOUR_SECONDS; second += 1) {
        const requests = rate(second / HOUR_SECONDS);
        this.steps[Math.floor(second / STEP_SECONDS)]! += requests;
        due += requests;
      }
      this.hours.push(Math.floor(due + EPSILON));
      due -= this.hours[hour]!;
    }
    this.total = sum(this.hours);
    this.average = this.total / (hours * HOUR_SECONDS);
    this.isCyclic = rate(0) === rate(hours);
  }
}
