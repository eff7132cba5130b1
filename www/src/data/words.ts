// How numbers, amounts and times are written.

export { sizeOf } from '../../../pkg-config/src/base/formats/sizes.js';

// Making a format takes much longer than using it.
const NUMBERS = new Intl.NumberFormat('en', { maximumFractionDigits: 0 });
const PARTS = new Intl.NumberFormat('en', { maximumFractionDigits: 1 });
const TIMES = new Intl.DateTimeFormat('en-GB', { timeStyle: 'medium' });
const DATES = new Intl.DateTimeFormat('en-GB', { dateStyle: 'medium', timeStyle: 'medium' });
const DISTANCES = new Intl.RelativeTimeFormat('en');
const UNITS = [
  ['year', 31_536_000],
  ['month', 2_592_000],
  ['day', 86_400],
  ['hour', 3_600],
  ['minute', 60],
  ['second', 1],
] as const;

/** A whole number with its thousands parted. */
export function count(number: number): string {
  return NUMBERS.format(number);
}

/** An amount of things: `1 item`, `3,201 items`, `0.5 units`. */
export function amount(number: number, one: string, more = `${one}s`): string {
  const written = PARTS.format(number);
  return `${written} ${written === '1' ? one : more}`;
}

/** The time of day of a moment in milliseconds since 1970. */
export function timeOfDay(at: number): string {
  return TIMES.format(at);
}

/** The day and the time of a moment in milliseconds since 1970. */
export function dateAndTime(at: number): string {
  return DATES.format(at);
}

/** How long it is until something, in the largest unit that fits: `in 3 hours`, `2 days ago`. */
export function untilOf(ms: number): string {
  const seconds = Math.round(ms / 1_000);
  const [unit, length] = UNITS.find(([, one]) => Math.abs(seconds) >= one) ?? ['second', 1];
  return DISTANCES.format(Math.trunc(seconds / length), unit);
}

/** A duration in its largest unit, up to days: `250 ms`, `1.5 hours`. */
export function durationOf(ms: number): string {
  const unit = UNITS.slice(2).find(([, seconds]) => ms >= seconds * 1_000);
  return unit === undefined ? `${count(ms)} ms` : amount(ms / 1_000 / unit[1], unit[0]);
}
