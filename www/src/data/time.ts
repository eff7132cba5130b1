// A time that a user has typed.
import { isNumber } from './order.js';

const ISO = /^(\d{4}-\d\d-\d\d)(?:[T ](\d\d:\d\d(?::\d\d(?:\.\d+)?)?(?:Z|[+-]\d\d:?\d\d)?))?$/i;

export const TIME_EXAMPLES = '2031-01-31 or 2031-01-31T18:00';

/** Reads epoch milliseconds or an ISO date; NaN for anything else. Without a zone it is local, as in the grid. */
export function parseTime(text: string): number {
  if (isNumber(text)) return Number(text);
  const [, day, time = '00:00'] = ISO.exec(text.trim()) ?? [];
  // `Date` takes 31 February for a day in March.
  return day !== undefined && new Date(day).toJSON()?.startsWith(day) ? Date.parse(`${day}T${time}`) : Number.NaN;
}
