// Lossless JSON: numbers keep their digits, and a duplicate name is an error. Built on `JSON.parse`, which reads long strings ten times as
// fast as a parser in JavaScript.
import { findSyntaxError, JsonSyntaxError } from './json-syntax.js';

/** The source text of a number. DynamoDB's numbers have up to 38 digits, while a double guarantees only 15. */
export class NumberText {
  readonly text: string;

  constructor(text: string) {
    this.text = text;
  }
}

const STRINGS_AND_NUMBERS = /"[^"\\]*(?:\\.[^"\\]*)*"|-?\d[\d.eE+-]*/g;

function replaceNumbers(json: string, replace: (number: string) => string): string {
  return json.replace(STRINGS_AND_NUMBERS, (token) => (token.startsWith('"') ? token : replace(token)));
}

/** Strings (with the colon that makes one a name), numbers and brackets. */
export const TOKENS = /("[^"\\]*(?:\\.[^"\\]*)*")(\s*:\s*)?|(-?\d[\d.eE+-]*)|[{}[\]]/g;

/** Far above the 32 levels of an item, and far below what overflows the stack of a recursive function. */
const DEPTH_MAX = 500;

const isExact = (number: string): boolean => String(Number(number)) === number;

/** Returns whether `JSON.parse` changes a number of a valid text. @throws JsonSyntaxError for a duplicate name or extreme nesting */
function hasInexactNumber(json: string): boolean {
  const open: (Set<string> | undefined)[] = [];
  let isLossy = false;
  for (const { 0: token, 1: quoted, 2: colon, 3: number, index } of json.matchAll(TOKENS)) {
    if (number !== undefined) isLossy ||= !isExact(number);
    else if (token === '}' || token === ']') open.pop();
    else if (quoted === undefined) {
      if (open.push(token === '{' ? new Set() : undefined) > DEPTH_MAX)
        throw new JsonSyntaxError(`values are nested more than ${DEPTH_MAX} levels deep`, index);
    } else if (colon !== undefined) {
      const name = quoted.includes('\\') ? (JSON.parse(quoted) as string) : quoted.slice(1, -1);
      const names = open.at(-1);
      if (names?.has(name)) throw new JsonSyntaxError(`duplicate name ${JSON.stringify(name)}`, index);
      names?.add(name);
    }
  }
  return isLossy;
}

/**
 * Parses JSON as `JSON.parse` does, but returns a `NumberText` for each number that JavaScript would print differently.
 *
 * @throws JsonSyntaxError also for a duplicate name, because one of the two values would be lost
 */
export function parseJson(text: string): unknown {
  let value: unknown;
  try {
    value = JSON.parse(text);
  } catch {
    throw findSyntaxError(text);
  }
  if (!hasInexactNumber(text)) return value;
  const numbers: (NumberText | number)[] = [];
  // Each number is replaced by its index in the array: not all engines pass the source text to a reviver.
  const indexed = replaceNumbers(text, (number) =>
    String(numbers.push(isExact(number) ? Number(number) : new NumberText(number)) - 1),
  );
  return JSON.parse(indexed, (_, field: unknown) => (typeof field === 'number' ? numbers[field] : field));
}

/** Writes JSON as `JSON.stringify` does, with each `NumberText` as a number. */
export function formatJson(value: unknown, indent?: number): string {
  const numbers: string[] = [];
  const indexed = JSON.stringify(
    value,
    (_, field: unknown) => {
      if (field instanceof NumberText) return numbers.push(field.text) - 1;
      return typeof field === 'number' ? numbers.push(JSON.stringify(field)) - 1 : field;
    },
    indent,
  );
  return replaceNumbers(indexed, (index) => numbers[Number(index)] ?? index);
}
