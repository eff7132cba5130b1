// The fast path for JSON Lines: `JSON.parse`, and one scan which proves that it has lost nothing.
import { DEPTH_MAX, isExact } from './json.js';
import { isEscaped } from './text.js';

/** Longer lines need the checks of `parseRecord`. */
export const LINE_CHARACTERS_MAX = 500_000;
/** A double preserves this many decimal digits. */
const EXACT_DIGITS = 15;

const [QUOTE, PLUS, MINUS, POINT, ZERO, NINE, COLON] = [0x22, 0x2b, 0x2d, 0x2e, 0x30, 0x39, 0x3a];
const [UPPER_E, BRACKET, LOWER_E, BRACE] = [0x45, 0x5b, 0x65, 0x7b];

/** Returns undefined if the text needs `parseJson`: it is invalid, or may have a duplicate name or a number that a double would change. */
export function parseLine(text: string): unknown {
  let value: unknown;
  try {
    value = JSON.parse(text);
  } catch {
    return undefined;
  }
  const names = countWrittenNames(text);
  // Of two equal names, the value has only one.
  return names !== undefined && names === countNames(value) ? value : undefined;
}

/** The names in valid JSON; undefined if a number is inexact, or the nesting may be too deep. */
function countWrittenNames(json: string): number | undefined {
  let names = 0;
  let containers = 0;
  for (let offset = 0; offset < json.length; offset += 1) {
    let code = json.charCodeAt(offset);
    if (code === QUOTE) {
      do offset = json.indexOf('"', offset + 1);
      while (isEscaped(json, offset));
    } else if (code === COLON) names += 1;
    else if (code === BRACE || code === BRACKET) containers += 1;
    else if (code >= ZERO && code <= NINE) {
      const start = offset;
      let hasExponent = false;
      for (; ; offset += 1) {
        code = json.charCodeAt(offset + 1);
        if (code === LOWER_E || code === UPPER_E) hasExponent = true;
        else if (!(code >= ZERO && code <= NINE) && code !== POINT && code !== MINUS && code !== PLUS) break;
      }
      if ((hasExponent || offset - start >= EXACT_DIGITS) && !isExact(json.slice(start, offset + 1))) return undefined;
    }
  }
  return containers > DEPTH_MAX ? undefined : names;
}

function countNames(value: unknown): number {
  if (typeof value !== 'object' || value === null) return 0;
  let names = 0;
  if (Array.isArray(value)) for (const element of value) names += countNames(element);
  else for (const name in value) names += 1 + countNames((value as Record<string, unknown>)[name]);
  return names;
}
