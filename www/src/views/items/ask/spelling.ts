// How operators are written: as DynamoDB writes them, and as people know them from other places.

export type Operator =
  | '='
  | '<>'
  | '<'
  | '<='
  | '>'
  | '>='
  | 'between'
  | 'in'
  | 'begins_with'
  | 'contains'
  | 'not contains'
  | 'exists'
  | 'not exists'
  | 'near';

export const SIGNS: Readonly<Record<string, Operator>> = {
  '=': '=',
  '==': '=',
  '===': '=',
  '!=': '<>',
  '!==': '<>',
  '<>': '<>',
  '≠': '<>',
  '<': '<',
  '<=': '<=',
  '=<': '<=',
  '≤': '<=',
  '>': '>',
  '>=': '>=',
  '=>': '>=',
  '≥': '>=',
  '^=': 'begins_with',
  '~': 'contains',
  '*=': 'contains',
  '!~': 'not contains',
};

/** Operators that are words, without spaces and underscores. */
const WORDS: Readonly<Record<string, Operator>> = {
  between: 'between',
  in: 'in',
  beginswith: 'begins_with',
  startswith: 'begins_with',
  contains: 'contains',
  includes: 'contains',
  exists: 'exists',
  exist: 'exists',
  attributeexists: 'exists',
  missing: 'not exists',
  notexists: 'not exists',
  attributenotexists: 'not exists',
  near: 'near',
};

const OPPOSITES: Readonly<Partial<Record<Operator, Operator>>> = {
  contains: 'not contains',
  exists: 'not exists',
  'not exists': 'exists',
};

/** The operator that a word stands for, and whether it still has to be negated; undefined if there is none. */
export function operatorOf(word: string, isNegated: boolean): { operator: Operator; isNegated: boolean } | undefined {
  const operator = WORDS[word.toLowerCase().replace(/[_ ]/g, '')];
  const opposite = isNegated && operator !== undefined ? OPPOSITES[operator] : undefined;
  return opposite === undefined ? operator && { operator, isNegated } : { operator: opposite, isNegated: false };
}

/** Operators that begin like English: `man in black` are three words, as long as no attribute is called `man`. */
export const ENGLISH: ReadonlySet<Operator> = new Set(['in', 'near', 'between', 'exists', 'not exists']);

/** How many values an operator needs. */
export function needOf(operator: Operator): number {
  if (operator === 'exists' || operator === 'not exists') return 0;
  return operator === 'between' ? 2 : 1;
}

// ---- Patterns, each of which is tried where the reader stands

const CLOSED = String.raw`"(?:[^"\\]|\\.)*"|'(?:[^'\\]|\\.)*'`;
/** The last quotation mark may still have to be typed. */
const QUOTED = `${CLOSED}|"[^"]*$|'[^']*$`;
const AROUND_NAME = '()=<>≠≤≥!~^*,:';
const NAME = String.raw`(?:${CLOSED}|[^\s"'${AROUND_NAME}][^\s${AROUND_NAME}]*)`;
const SIGN = Object.keys(SIGNS)
  .sort((a, b) => b.length - a.length)
  .map((sign) => sign.replace(/[*^]/g, String.raw`\$&`))
  .join('|');
const VALUE = String.raw`(?:${QUOTED}|\[[^\]]*\]?|[^\s"']\S*)`;
const ENTRY = String.raw`(?:${QUOTED}|[^\s"',()]+)`;

const OPERATOR_WORD = '(between|in|(?:begins|starts)[_ ]?with|contains|includes|(?:not_)?exists?|missing|near)';
/** What follows the attribute name in a condition. */
export const AFTER_NAME = String.raw`(?:\s*(?:${SIGN}|:)|\s+(?:not\s+)?${OPERATOR_WORD}\b)`;

/** The position of the first `)` outside quotation marks that closes no `(`; -1 if there is none. */
export function unmatchedIn(text: string): number {
  let depth = 0;
  for (const { 0: found, index } of text.matchAll(new RegExp(`${CLOSED}|[()]`, 'g'))) {
    if (found === '(') depth += 1;
    if (found === ')') depth -= 1;
    if (depth < 0) return index;
  }
  return -1;
}

/** A text in curly quotes. It is matched with those in straight ones, so that curly quotes inside of these stay. */
const CURLY = new RegExp(
  String.raw`(?<=^|[\s[${AROUND_NAME}])(?:${QUOTED}|[“”„](.*?)(?:[“”](?=[\s\]${AROUND_NAME}]|$)|$)|[‘‚](.*?)(?:[‘’](?=[\s\]${AROUND_NAME}]|$)|$))`,
  'g',
);

/** Phones and word processors curl the quotes around a value. An apostrophe in a word stays, and so does every position in the line. */
export function withStraightQuotes(line: string): string {
  return line.replace(CURLY, (found, double?: string, single?: string) => {
    const inner = double ?? single;
    const mark = ['"', "'"].find((one) => inner?.includes(one) === false);
    return mark === undefined ? found : `${mark}${inner}${mark}`.slice(0, found.length);
  });
}

export const PATTERNS = {
  /** A parenthesis groups only if a condition follows: `(500) Days` are search words. */
  open: new RegExp(String.raw`\((?=(?:[\s(]|not\b)*${NAME}(?:${AFTER_NAME}|\s*\())`, 'iy'),
  close: /\)/y,
  keyword: /(?:and|or|not|where)(?=[\s()]|$)|&&|\|\|/iy,
  /** `contains(title, "Matrix")`, as expressions have it. */
  call: new RegExp(
    String.raw`(not\s+)?(begins_with|contains|attribute_exists|attribute_not_exists|exists)\s*\(\s*(${NAME})\s*(?:,\s*(${ENTRY}(?:\s+${ENTRY})*))?\s*\)?`,
    'iy',
  ),
  /** Functions that only a statement has. */
  unsupported: new RegExp(String.raw`(size|attribute_type)\s*\([^)]*\)?(?:\s*(?:${SIGN})\s*\S+)?`, 'iy'),
  signed: new RegExp(String.raw`(${NAME})\s*(${SIGN})\s*(${VALUE})?`, 'y'),
  colon: new RegExp(String.raw`(${NAME}):\s*(${VALUE})`, 'y'),
  worded: new RegExp(String.raw`(?!(?:where|and|or|not)\s)(${NAME})\s+(not\s+)?${OPERATOR_WORD}(?=[\s()\["']|$)\s*`, 'iy'),
  /** Operators of SQL that DynamoDB does not have. */
  sql: new RegExp(String.raw`(${NAME})\s+(?:not\s+)?(like|is)(?:\s+(?:not\s+)?(${VALUE})|$)`, 'iy'),
  near: /near\s*\[([^\]]*)\]?/iy,
  range: new RegExp(String.raw`(${ENTRY})\s+and\s+(${ENTRY})`, 'iy'),
  list: new RegExp(String.raw`\(([^)]*)\)?|\[([^\]]*)\]?|(${ENTRY}(?:\s*,\s*${ENTRY})*)`, 'y'),
  value: new RegExp(VALUE, 'y'),
  word: new RegExp(String.raw`${QUOTED}|\S+`, 'y'),
  gap: /[\s,]*/y,
} as const;

export const ENTRIES = new RegExp(String.raw`${CLOSED}|"[^"]*$|'[^']*$|[^\s"',][^,]*`, 'g');
