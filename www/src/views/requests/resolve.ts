// Substitutes names and values for the placeholders of a logged expression.
import type { AttributeValue } from '../../backend/backend.js';
import { cellText } from '../../data/plain-json.js';

/** A question mark in a string, a quoted name or a comment is not a parameter. */
const STATEMENT_TOKENS = /'[^']*'?|"[^"]*"?|--[^\n]*|\/\*.*?\*\/|\?/gs;

/** `parameter` is the expression's name in the request. A placeholder that is undefined or cut off stays. */
export function resolve(parameter: string, expression: string, placeholders: Readonly<Record<string, string>>): string {
  if (parameter === 'Statement') {
    let position = 0;
    return expression.replace(STATEMENT_TOKENS, (token) => {
      const value = token === '?' ? placeholders[`?${++position}`] : undefined;
      return value === undefined ? token : literalOf(value, (text) => `'${text.replaceAll("'", "''")}'`);
    });
  }
  return expression.replace(/[#:]\w+…?/g, (token) => {
    const text = placeholders[token];
    if (text === undefined) return token;
    if (token.startsWith(':')) return literalOf(text, JSON.stringify);
    // The name a.b is not the path a.b.
    return /^[\p{L}_][\p{L}\d_]*$/u.test(text) ? text : `\`${text}\``;
  });
}

/** Sets, binary, truncated and invalid values stay in DynamoDB JSON, which shows their type. */
function literalOf(json: string, quote: (text: string) => string): string {
  try {
    const value = JSON.parse(json) as AttributeValue;
    const type = Object.keys(value).join();
    if (type === 'S') return quote(String(value['S']));
    return ['N', 'BOOL', 'NULL', 'L', 'M'].includes(type) ? cellText(value) : json;
  } catch {
    return json;
  }
}
