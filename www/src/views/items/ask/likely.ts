// What was likely meant by a line that has found nothing.
import type { Attributes } from '../attributes.js';
import { type Condition, conditionsIn, type Word } from './clauses.js';
import type { Plan } from './plan.js';

export interface Likely {
  readonly line: string;
  readonly why: string;
}

export function likelyOf(line: string, { keys, filters, rest, words }: Plan, attributes: Attributes): Likely | undefined {
  for (const stored of [...keys, ...filters, ...rest].flatMap(conditionsIn)) {
    // An implied condition is not in the line.
    if (stored.from === stored.to) continue;
    const condition = { ...stored, name: stored.label ?? stored.name };
    const likely =
      inQuotes(line, condition, words) ?? byOtherName(line, condition, attributes) ?? inCapitals(line, condition, attributes);
    if (likely !== undefined) return likely;
  }
  return undefined;
}

/** `title = The Matrix` is a condition and a word, `title = "The Matrix"` one condition. */
function inQuotes(line: string, { to, values, operator }: Condition, words: readonly Word[]): Likely | undefined {
  const value = values.at(-1);
  if (value === undefined || value.isQuoted || operator === 'in' || !/\p{L}/u.test(value.text)) return undefined;
  let end = to;
  for (const word of words) {
    if (!word.isQuoted && line.slice(end, word.from).trim() === '') end = word.to;
  }
  const start = to - value.text.length;
  const why = 'Quote strings that contain spaces:';
  return end === to ? undefined : { line: `${line.slice(0, start)}"${line.slice(start, end)}"${line.slice(end)}`, why };
}

/** `gnere = Drama` finds nothing, and neither does `Genre = Drama`. */
function byOtherName(line: string, { name, from, to }: Condition, attributes: Attributes): Likely | undefined {
  if (name === '' || /[.[]/.test(name) || attributes.get(name) !== undefined) return undefined;
  const most = name.length > 5 ? 2 : 1;
  const distances = attributes.inQueries.map((other) => ({ other: other.name, distance: distanceOf(name, other.name) }));
  const { other, distance } = distances.sort((a, b) => a.distance - b.distance)[0] ?? { other: '', distance: Infinity };
  if (distance > most) return undefined;
  const condition = line.slice(from, to).replace(name, () => other);
  return {
    line: `${line.slice(0, from)}${condition}${line.slice(to)}`,
    why: `No scanned item has the attribute ${name}. Did you mean:`,
  };
}

/** How many letters are to be put in, taken out, changed or swapped until one name is the other. Capitals do not count. */
function distanceOf(one: string, other: string): number {
  const [from, to] = [one.toLowerCase(), other.toLowerCase()];
  let [before, row]: number[][] = [[], Array.from({ length: to.length + 1 }, (_, at) => at)];
  for (let at = 1; at <= from.length; at += 1) {
    const next = [at];
    for (let by = 1; by <= to.length; by += 1) {
      const isSame = from[at - 1] === to[by - 1];
      const isSwapped = at > 1 && by > 1 && from[at - 1] === to[by - 2] && from[at - 2] === to[by - 1];
      const ways = [row![by]! + 1, next[by - 1]! + 1, row![by - 1]! + (isSame ? 0 : 1)];
      next.push(Math.min(...ways, isSwapped ? before![by - 2]! + 1 : Infinity));
    }
    [before, row] = [row, next];
  }
  return row![to.length]!;
}

/** `genre = drama` finds no `Drama`. */
function inCapitals(line: string, { name, from, to, values, operator }: Condition, attributes: Attributes): Likely | undefined {
  const [value] = values;
  const seen = attributes.get(name)?.values;
  if (operator !== '=' || value === undefined || seen === undefined || seen.has(value.text)) return undefined;
  const other = [...seen.keys()].find((text) => text.toLowerCase() === value.text.toLowerCase());
  if (other === undefined) return undefined;
  const condition = line.slice(from, to).replace(value.text, () => other);
  return { line: `${line.slice(0, from)}${condition}${line.slice(to)}`, why: 'Values are case-sensitive:' };
}
