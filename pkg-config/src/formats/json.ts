// JSON without loss: numbers keep their digits, and a duplicate name is an error.
import { JsonFault, jsonFault } from './json-syntax.js';

/** A number as it is written: DynamoDB's numbers have up to 38 digits, and JavaScript's only 15 for certain. */
export class NumberText {
  readonly text: string;

  constructor(text: string) {
    this.text = text;
  }
}

const STRINGS_AND_NUMBERS = /"[^"\\]*(?:\\.[^"\\]*)*"|-?\d[\d.eE+-]*/g;

/** Gives each number of a text in JSON to `change`, and leaves what looks like one in a string. */
function withNumbers(json: string, change: (number: string) => string): string {
  return json.replace(STRINGS_AND_NUMBERS, (token) => (token.startsWith('"') ? token : change(token)));
}

/** Strings (with the colon that makes one a name), numbers and brackets. */
export const TOKENS = /("[^"\\]*(?:\\.[^"\\]*)*")(\s*:\s*)?|(-?\d[\d.eE+-]*)|[{}[\]]/g;

/** Far above the 32 levels of an item, and far below what overflows the stack of a recursive function. */
const DEPTH_MAX = 500;

const isExact = (number: string): boolean => String(Number(number)) === number;

/** Returns whether `JSON.parse` changes a number of a valid text. @throws JsonFault for a duplicate name or extreme nesting */
function hasInexactNumber(json: string): boolean {
  const open: (Set<string> | undefined)[] = [];
  let found = false;
  for (const { 0: token, 1: quoted, 2: colon, 3: number, index } of json.matchAll(TOKENS)) {
    if (number !== undefined) found ||= !isExact(number);
    else if (token === '}' || token === ']') open.pop();
    else if (quoted === undefined) {
      if (open.push(token === '{' ? new Set() : undefined) > DEPTH_MAX)
        throw new JsonFault(`values are nested more than ${DEPTH_MAX} levels deep`, index);
    } else if (colon !== undefined) {
      const name = quoted.includes('\\') ? (JSON.parse(quoted) as string) : quoted.slice(1, -1);
      const names = open.at(-1);
      if (names?.has(name))
        throw new JsonFault(`The name ${JSON.stringify(name)} is there twice. Only one can be kept.`, index);
      names?.add(name);
    }
  }
  return found;
}

/**
 * Parses JSON as `JSON.parse` does, but returns a `NumberText` for each number that JavaScript would print differently.
 *
 * @throws JsonFault also if an object has a name twice, because one of the two values would be lost
 */
export function parseJson(text: string): unknown {
  let parsed: unknown;
  try {
    parsed = JSON.parse(text);
  } catch {
    throw jsonFault(text);
  }
  if (!hasInexactNumber(text)) return parsed;
  const numbers: (NumberText | number)[] = [];
  // Each number is replaced by its index in the list: not all hosts give a reviver the source text.
  const numbered = withNumbers(text, (number) =>
    String(numbers.push(isExact(number) ? Number(number) : new NumberText(number)) - 1),
  );
  return JSON.parse(numbered, (_, value: unknown) => (typeof value === 'number' ? numbers[value] : value));
}

/** Writes JSON as `JSON.stringify` does, and each `NumberText` as the number that it is. */
export function formatJson(value: unknown, indent?: number): string {
  const numbers: string[] = [];
  const numbered = JSON.stringify(
    value,
    (_, member: unknown) => {
      if (member instanceof NumberText) return numbers.push(member.text) - 1;
      return typeof member === 'number' ? numbers.push(JSON.stringify(member)) - 1 : member;
    },
    indent,
  );
  return withNumbers(numbered, (place) => numbers[Number(place)] ?? place);
}
