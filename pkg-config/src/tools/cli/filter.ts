// Turns `year > 2000 and begins_with(title, 'The')` into a filter expression, with placeholders for names and values.
import { UsageError } from './usage.js';

export interface Filter {
  readonly FilterExpression: string;
  readonly ExpressionAttributeNames?: Readonly<Record<string, string>>;
  readonly ExpressionAttributeValues?: Readonly<Record<string, unknown>>;
}

const TOKEN =
  /\s+|'(?<text>(?:[^']|'')*)'|"(?<other>(?:[^"]|"")*)"|`(?<quoted>[^`]+)`|\[\d+\]|(?<number>-?\d+(?:\.\d+)?(?:[eE][-+]?\d+)?)|(?<word>[\p{L}_][\p{L}\p{N}_-]*)|<=|>=|<>|!=|[=<>(),.]/uy;

const KEYWORDS = /^(?:and|or|not|between|in)$/i;
const FUNCTIONS = /^(?:attribute_exists|attribute_not_exists|attribute_type|begins_with|contains|size)$/;
const CONSTANTS: Readonly<Record<string, unknown>> = { true: { BOOL: true }, false: { BOOL: false }, null: { NULL: true } };

/** True for `status = new`, which is almost always a typo for `status = 'new'`. */
export function comparesNames(filter: Filter | undefined): boolean {
  return /#n\d+\s*[=<>]+\s*#n\d+/.test(filter?.FilterExpression ?? '');
}

/** @throws UsageError for a syntax error */
export function parseFilter(expression: string): Filter {
  const names = new Map<string, string>();
  const values: Record<string, unknown> = {};
  const namePlaceholder = (name: string): string => {
    if (!names.has(name)) names.set(name, `#n${names.size}`);
    return names.get(name)!;
  };
  const valuePlaceholder = (value: unknown): string => {
    const placeholder = `:v${Object.keys(values).length}`;
    values[placeholder] = value;
    return placeholder;
  };
  let text = '';
  TOKEN.lastIndex = 0;
  while (TOKEN.lastIndex < expression.length) {
    const offset = TOKEN.lastIndex;
    const match = TOKEN.exec(expression);
    if (match === null) throw new UsageError(`--filter: syntax error at ${expression.slice(offset, offset + 20)}`);
    const [token] = match;
    const { text: single, other, quoted, number, word } = match.groups!;
    if (single !== undefined) text += valuePlaceholder({ S: single.replaceAll("''", "'") });
    else if (other !== undefined) text += valuePlaceholder({ S: other.replaceAll('""', '"') });
    else if (number !== undefined) text += valuePlaceholder({ N: number });
    else if (quoted !== undefined) text += namePlaceholder(quoted);
    else if (word === undefined) text += token === '!=' ? '<>' : token;
    else if (Object.hasOwn(CONSTANTS, word)) text += valuePlaceholder(CONSTANTS[word]);
    else
      text +=
        KEYWORDS.test(word) || (FUNCTIONS.test(word) && /^\s*\(/.test(expression.slice(TOKEN.lastIndex)))
          ? word
          : namePlaceholder(word);
  }
  return {
    FilterExpression: text,
    ...(names.size === 0
      ? {}
      : { ExpressionAttributeNames: Object.fromEntries([...names].map(([name, placeholder]) => [placeholder, name])) }),
    ...(Object.keys(values).length === 0 ? {} : { ExpressionAttributeValues: values }),
  };
}
