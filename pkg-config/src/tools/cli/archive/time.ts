// Parses `--at`. A restore to a misread time looks like a success, so nothing is guessed.
import { UsageError } from '../usage.js';

const ISO = /^(\d{4}-\d\d-\d\d)[T ](\d\d:\d\d)(?:(:\d\d)(?:[.,](\d+))?)? ?(Z|UTC|GMT|[+-]\d\d(?::?\d\d)?)?$/i;

/** Returns epoch milliseconds, or undefined for the latest time. @throws UsageError */
export function parseTime(given: string): number | undefined {
  const text = given.trim();
  if (text === 'latest') return undefined;
  // From 2001 to 2033, the number of digits gives the unit, and no value reads as a recent YYYYMMDDHH.
  if (/^1\d{9}(?:\.\d+)?$/.test(text)) return Math.floor(Number(`${text}e3`));
  if (/^\d{13}$/.test(text)) return Number(text);
  const [, date, minute, second = ':00', fraction = '', zone] = ISO.exec(text) ?? [];
  if (date === undefined)
    throw new UsageError(
      `--at must be a date, time and zone such as 2026-03-01T14:30:00Z, Unix time, or 'latest', not '${text}'`,
    );
  if (zone === undefined)
    throw new UsageError(`--at '${text}' is ambiguous without a time zone: append Z for UTC, or an offset such as +02:00`);
  const local = `${date}T${minute}${second}.${fraction.padEnd(3, '0').slice(0, 3)}`;
  const offset = /^[+-]/.test(zone) ? `${zone.slice(0, 3)}:${zone.slice(3).replace(':', '') || '00'}` : 'Z';
  const time = Date.parse(local + offset);
  // `Date.parse` turns 30 February into a day of March.
  if (Number.isNaN(time) || new Date(`${local}Z`).toISOString() !== `${local}Z`)
    throw new UsageError(`--at '${text}' is not a valid time`);
  return time;
}
