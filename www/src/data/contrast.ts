// Versions of one attribute side by side. Values that differ never get the same text.
import type { AttributeValue, Item } from '../backend/backend.js';
import { isSame } from './changes.js';
import { TYPES } from './faults.js';
import { cellText, plainOf, visible } from './plain-json.js';
import { memberType, typeOfValue } from './tree.js';

/**
 * A text for each version, or `absent` where there is none. Types are named if they differ. Texts above `longest` characters are cut to where
 * they begin to differ.
 */
export function contrast(versions: readonly (AttributeValue | undefined)[], longest: number, absent = '(not set)'): string[] {
  const values = versions.filter((value) => value !== undefined).map(sorted);
  const hasOneType = new Set(values.map(typeOfValue)).size <= 1;
  const wordsOf = (write: (value: AttributeValue) => string) => {
    const texts = values.map(write);
    if (texts.every((text) => text.length <= longest)) return texts;
    const offsets = pairsOf(texts).flatMap(([one, other]) => (one === other ? [] : [commonLength(one, other)]));
    return texts.map((text) => excerpts(text, offsets, longest));
  };
  const usual = wordsOf(cellText);
  const isAmbiguous = pairsOf(values.map((value, at) => ({ value, look: drawn(usual[at] as string) }))).some(
    ([one, other]) => one.look === other.look && !isSame(one.value, other.value),
  );
  const words = (hasOneType && !isAmbiguous ? usual : wordsOf(exactText)).map((text, at) =>
    hasOneType ? text : `${text} (${TYPES[typeOfValue(values[at] as AttributeValue)]})`,
  );
  return versions.map((value) => (value === undefined ? absent : (words.shift() as string)));
}

function pairsOf<One>(all: readonly One[]): (readonly [One, One])[] {
  return all.flatMap((one, at) => all.slice(at + 1).map((other) => [one, other] as const));
}

/** The order of a set's members, and of a map's attributes, is no difference. */
function sorted(value: AttributeValue): AttributeValue {
  const type = typeOfValue(value);
  if (type === 'L') return { L: (value['L'] as AttributeValue[]).map(sorted) };
  if (type !== 'M') return memberType(type) === undefined ? value : { [type]: (value[type] as string[]).toSorted() };
  const entries = Object.entries(value['M'] as Item).sort(([one], [other]) => (one < other ? -1 : 1));
  return { M: Object.fromEntries(entries.map(([name, inner]) => [name, sorted(inner)])) };
}

/** A page collapses white space, and draws no formatting characters. */
function drawn(text: string): string {
  return text
    .replace(/\p{Cf}/gu, '')
    .replace(/\s+/g, ' ')
    .trim();
}

/** Plain JSON, in which everything that `drawn()` loses is escaped. */
function exactText(value: AttributeValue): string {
  const escaped = (unit: string) => `\\u${unit.charCodeAt(0).toString(16).toUpperCase().padStart(4, '0')}`;
  return visible(JSON.stringify(plainOf(value))).replace(/\p{Cf}|[^\S ]|(?<= ) /gu, (lost) =>
    lost.split('').map(escaped).join(''),
  );
}

/** The length of the prefix that two texts share. */
export function commonLength(one: string, other: string): number {
  let length = 0;
  while (length < one.length && one[length] === other[length]) length += 1;
  return length;
}

/** About `longest` characters around each offset, or from the start if there is none. */
function excerpts(text: string, offsets: readonly number[], longest: number): string {
  const starts = offsets.map((offset) => (offset < longest / 2 ? 0 : offset - Math.floor(longest / 3)));
  // An excerpt does not divide a surrogate pair.
  const boundary = (at: number) => (/[\udc00-\udfff]/.test(text.charAt(at)) ? at - 1 : Math.min(at, text.length));
  let [words, end] = ['', 0];
  for (const start of starts.length === 0 ? [0] : starts.sort((one, other) => one - other)) {
    if (start >= text.length) break;
    const [from, to] = [Math.max(end, boundary(start)), boundary(start + longest)];
    words += (from > end ? '…' : '') + text.slice(from, to);
    end = to;
  }
  return end < text.length ? `${words}…` : words;
}
