// Numbers in the formats of different locales.

/** `1,234.5` or `1.234,5`. */
export type DecimalSeparator = '.' | ',';

const JSON_NUMBER = /^-?(?:0|[1-9]\d*)(?:\.\d+)?(?:e[+-]?\d+)?$/i;
/** Numbers by their decimal separator. The thousands separator is the other character, an apostrophe or a no-break space. */
const GROUPED: Readonly<Record<DecimalSeparator, RegExp>> = {
  '.': /^-?(?:\d+|[1-9]\d{0,2}(?:[,'\u00A0\u202F]\d{3})+)(?:\.\d+)?$/,
  ',': /^-?(?:\d+|[1-9]\d{0,2}(?:[.'\u00A0\u202F]\d{3})+)(?:,\d+)?$/,
};
const NUMBER_LIKE = /^[+-]?[\d.,'\s]*\d[\d.,'\s]*%?(?:e[+-]?\d+)?$/i;

export function isJsonNumber(text: string): boolean {
  return JSON_NUMBER.test(text);
}

/** Trims the text, and replaces the typographic minus and full-width digits and signs with ASCII. */
export function toAscii(text: string): string {
  return text
    .trim()
    .replace(/^\u2212/, '-')
    .replace(/[\uFF0B-\uFF19]/g, (wide) => String.fromCharCode(wide.charCodeAt(0) - 0xfee0));
}

/** Rewrites the accounting formats `(3.50)` and `3.50-` as `-3.50`. */
export function withLeadingMinus(text: string): string {
  const [, parenthesised, trailing] = /^(?:\((\d[^()]*)\)|(\d.*)-)$/.exec(text) ?? [];
  const amount = parenthesised ?? trailing;
  return amount === undefined ? text : `-${amount}`;
}

/** Whether a spreadsheet would convert the text to a number. */
export function isNumberLike(text: string): boolean {
  return NUMBER_LIKE.test(withLeadingMinus(toAscii(text)));
}

/** True for identifiers such as `00123`, which would lose their zeros as numbers. */
export function hasLeadingZero(text: string): boolean {
  return /^-?0\d/.test(text);
}

/** The decimal separators with which the text is a valid number. */
export function possibleSeparators(text: string): readonly DecimalSeparator[] {
  if (hasLeadingZero(text)) return [];
  return (['.', ','] as const).filter((separator) => GROUPED[separator].test(text));
}

/** Converts a number with this decimal separator to DynamoDB's format. */
export function normalizeNumber(text: string, separator: DecimalSeparator): string {
  const thousands = separator === '.' ? /[,'\u00A0\u202F]/g : /[.'\u00A0\u202F]/g;
  return text.replace(thousands, '').replace(separator, '.');
}
