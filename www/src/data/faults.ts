// What is wrong with an attribute value that a person has typed, where no service needs to be asked.

import type { AttributeValue, Item } from '../backend/backend.js';
import { comparableNumber, digitsOf } from './changes.js';
import { isMap } from './item-files.js';
import { visible } from './plain-json.js';

export const TYPES = {
  S: 'String',
  N: 'Number',
  BOOL: 'Boolean',
  NULL: 'Null',
  M: 'Map',
  L: 'List',
  SS: 'String set',
  NS: 'Number set',
  B: 'Binary',
  BS: 'Binary set',
} as const;
export type Type = keyof typeof TYPES;

const NUMBER = /^[+-]?(\d+\.?\d*|\.\d+)(e[+-]?\d+)?$/i;
const BASE64 = /^(?:[A-Za-z\d+/]{4})*(?:[A-Za-z\d+/]{2}==|[A-Za-z\d+/]{3}=)?$/;
const LONE_SURROGATE = /\p{Cs}/u;
const NOT_UNICODE = 'half of a surrogate pair, which is not valid Unicode';

const DIGITS_MAX = 38;
/** The powers of ten that the first digit of a number may stand for. */
const [SIZE_MIN, SIZE_MAX] = [-130, 125];

/** What is wrong, and with which attribute. */
export interface Fault {
  readonly path: readonly string[];
  readonly words: string;
}

/** A fault in a sentence that begins with its place. */
export function faultWords({ path, words }: Fault): string {
  return visible(path.length === 0 ? words : `${path.join('.')}: ${words}`);
}

type Says = (words: string) => Fault;

/** The first fault in a value and in what it holds; undefined if there is none. */
export function faultOf(value: AttributeValue, path: readonly string[] = []): Fault | undefined {
  const says = (words: string) => ({ path, words });
  const entries = isMap(value) ? Object.entries(value) : [];
  const [type = '', content] = entries[0] ?? [];
  if (entries.length !== 1 || !Object.hasOwn(TYPES, type)) return says('an attribute needs one type, such as {"S": "text"}');
  switch (type as Type) {
    case 'S':
      return typeof content === 'string' ? memberFault('S', content, says) : says('a string (S) needs quotation marks');
    case 'BOOL':
      return typeof content === 'boolean' ? undefined : says('BOOL is true or false');
    case 'NULL':
      return content === true ? undefined : says('NULL is true');
    case 'M':
      return isMap(content) ? faultIn(Object.entries(content as Item), path) : says('a map (M) needs braces');
    case 'L':
      return Array.isArray(content) ? faultIn(Object.entries(content), path) : says('a list (L) needs brackets');
    case 'N':
    case 'B':
      return memberFault(type as 'N' | 'B', content, says);
    default:
      return setFault(type as 'SS' | 'NS' | 'BS', content, says);
  }
}

function faultIn(entries: readonly (readonly [string, AttributeValue])[], path: readonly string[]): Fault | undefined {
  for (const [name, value] of entries) {
    if (name === '') return { path, words: 'an attribute has no name' };
    if (LONE_SURROGATE.test(name)) return { path, words: `a name has ${NOT_UNICODE}` };
    const fault = faultOf(value, [...path, name]);
    if (fault !== undefined) return fault;
  }
  return undefined;
}

function memberFault(type: 'S' | 'N' | 'B', member: unknown, says: Says): Fault | undefined {
  if (typeof member !== 'string') return says(`${type} needs quotation marks`);
  if (type === 'S' && LONE_SURROGATE.test(member)) return says(`the string has ${NOT_UNICODE}`);
  if (type === 'N' && !NUMBER.test(member))
    return says(member === '' ? 'a number is missing' : `${member.slice(0, 40)} is not a number`);
  const unfit = type === 'N' ? numberFault(member) : undefined;
  if (unfit !== undefined) return says(unfit);
  if (type === 'B' && !BASE64.test(member)) return says('this is not valid Base64');
  return undefined;
}

/** What no table can store of a number. */
function numberFault(number: string): string | undefined {
  const { digits = '', exponent = 0 } = digitsOf(number) ?? {};
  if (digits === '') return undefined;
  if (digits.length > DIGITS_MAX) return `a number has at most ${DIGITS_MAX} digits, and this one has ${digits.length}`;
  const size = exponent + digits.length - 1;
  if (size > SIZE_MAX) return `${number.slice(0, 40)} is too large: numbers are below 1e${SIZE_MAX + 1}`;
  return size < SIZE_MIN ? `${number.slice(0, 40)} is too close to 0: the smallest number is 1e${SIZE_MIN}` : undefined;
}

function setFault(type: 'SS' | 'NS' | 'BS', content: unknown, says: Says): Fault | undefined {
  if (!Array.isArray(content)) return says('a set needs brackets');
  if (content.length === 0) return says('a set cannot be empty');
  const one = type[0] as 'S' | 'N' | 'B';
  const seen = new Set<string>();
  for (const member of content) {
    const fault = memberFault(one, member, says);
    if (fault !== undefined) return fault;
    const same = one === 'N' ? comparableNumber(member) : member;
    if (seen.has(same)) return says(`${member === '' ? 'the empty string' : member.slice(0, 40)} is in the set twice`);
    seen.add(same);
  }
  return undefined;
}
