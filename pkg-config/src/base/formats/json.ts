// Lossless JSON: numbers keep their digits, and a duplicate name is an error. Built on `JSON.parse`, which reads long strings ten times as
// fast as a parser in JavaScript.
import { findSyntaxError, JsonContentError } from './json-syntax.js';
import { VALUE_TOO_LARGE } from './limits.js';
import { isEscaped } from './text.js';

/** The source text of a number. DynamoDB's numbers have up to 38 digits, while a double guarantees only 15. */
export class NumberText {
  readonly text: string;

  constructor(text: string) {
    this.text = text;
  }
}

/** Access to the source text, which TypeDoc's version of TypeScript does not declare. */
const sourceJson = JSON as unknown as {
  parse(text: string, reviver: (name: string, value: unknown, context: { source: string }) => unknown): unknown;
  rawJSON(text: string): unknown;
};

/** Far above the 32 levels of an item, and far below what overflows the stack of a recursive function. */
export const DEPTH_MAX = 500;
export const TOO_DEEP = `values are nested more than ${DEPTH_MAX} levels deep; an item can have at most 32`;

/** Each value of an item takes at least one of its 409,600 bytes. A large entry of a key-value store has longer values, but few. */
const VALUES_MAX = 500_000;

export const isExact = (number: string): boolean => String(Number(number)) === number;

export type JsonToken = '{' | '}' | '[' | ']' | ',' | 'name' | 'string' | 'number';

/**
 * Calls `visit` with the offsets of each token other than a keyword, until it returns true. The text may be invalid or truncated. A regular
 * expression would overflow its stack on a long string, and take quadratic time on one that is not closed.
 */
export function scanJson(json: string, visit: (token: JsonToken, start: number, end: number) => unknown): void {
  for (let start = 0, end = 1; start < json.length; start = end, end += 1) {
    const character = json.charAt(start);
    let token: JsonToken;
    if (character === '"') {
      do end = json.indexOf('"', end) + 1;
      while (end > 0 && isEscaped(json, end - 1));
      end ||= json.length;
      let next = end;
      while (next < json.length && json.charCodeAt(next) <= 0x20) next += 1;
      token = json.charAt(next) === ':' ? 'name' : 'string';
    } else if (character === '-' || (character >= '0' && character <= '9')) {
      while (end < json.length && '0123456789.eE+-'.includes(json.charAt(end))) end += 1;
      token = 'number';
    } else if (character === ',' || character === '{' || character === '}' || character === '[' || character === ']')
      token = character;
    else continue;
    if (visit(token, start, end) === true) return;
  }
}

/** Returns whether `JSON.parse` changes a number of a valid text. @throws JsonContentError for a duplicate name or extreme nesting */
function hasInexactNumber(json: string): boolean {
  const open: (Set<string> | undefined)[] = [];
  let isLossy = false;
  scanJson(json, (token, start, end) => {
    if (token === 'number') isLossy ||= !isExact(json.slice(start, end));
    else if (token === '}' || token === ']') open.pop();
    else if (token === '{' || token === '[') {
      if (open.push(token === '{' ? new Set() : undefined) > DEPTH_MAX) throw new JsonContentError(TOO_DEEP, start);
    } else if (token === 'name') {
      const raw = json.slice(start + 1, end - 1);
      const name = raw.includes('\\') ? (JSON.parse(`"${raw}"`) as string) : raw;
      const names = open.at(-1);
      if (names?.has(name)) throw new JsonContentError(`duplicate name ${JSON.stringify(name)}`, start);
      names?.add(name);
    }
  });
  return isLossy;
}

/** `parseJson` for an item or attribute value. It rejects text that is certainly too large before it allocates the values. */
export function parseRecord(text: string): unknown {
  let [commas, containers] = [0, 0];
  if (text.length > VALUES_MAX) {
    scanJson(text, (token) => {
      if (token === ',') commas += 1;
      else if (token === '{' || token === '[') containers += 1;
      if (commas > VALUES_MAX || containers > VALUES_MAX) throw new JsonContentError(VALUE_TOO_LARGE, 0);
    });
  }
  return parseJson(text);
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
  return sourceJson.parse(text, (_, field, { source }) =>
    typeof field === 'number' && !isExact(source) ? new NumberText(source) : field,
  );
}

/** Writes JSON as `JSON.stringify` does, with each `NumberText` as a number. */
export function formatJson(value: unknown, indent?: number): string {
  return JSON.stringify(
    value,
    (_, field: unknown) => (field instanceof NumberText ? sourceJson.rawJSON(field.text) : field),
    indent,
  );
}
