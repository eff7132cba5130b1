// Numbers in the formats of different locales.

/** `1,234.5` or `1.234,5`. */
export type DecimalSeparator = '.' | ',';

const JSON_NUMBER = /^-?(?:0|[1-9]\d*)(?:\.\d+)?(?:e[+-]?\d+)?$/i;
/**
 * Numbers by their decimal separator. The thousands separator is the other character, an apostrophe or a no-break space. An ordinary space
 * requires decimals, because codes such as `123 456` have it too.
 */
const GROUPED: Readonly<Record<DecimalSeparator, RegExp>> = {
  '.': /^-?(?:(?:\d+|[1-9]\d{0,2}(?:[,'\u00A0\u202F]\d{3})+)(?:\.\d+)?|[1-9]\d{0,2}(?: \d{3})+\.\d+|\d+(?:\.\d+)?e[+-]?\d+)$/i,
  ',': /^-?(?:(?:\d+|[1-9]\d{0,2}(?:[.'\u00A0\u202F]\d{3})+)(?:,\d+)?|[1-9]\d{0,2}(?: \d{3})+,\d+|(?:\d,)?\d+e[+-]?\d+)$/i,
};
const NUMBER_LIKE = /^[+-]?[.,'\s]*\d[\d.,'\s]*%?(?:e[+-]?\d+)?$/i;
/** Rules out most strings quickly: a character that no number has, or the hyphen of a date. */
const NOT_NUMERIC = /[^\d.,'\s()%eE+\-\u2212\uFF0B-\uFF19]|\d-\d/;
/** DynamoDB's longest number has 170 characters without separators. */
const NUMBER_CHARACTERS_MAX = 1_000;

export function isJsonNumber(text: string): boolean {
  return JSON_NUMBER.test(text);
}

/** The common case, such as `-12.5`: a JSON number without an exponent that DynamoDB can store. */
export function isPlainNumber(text: string): boolean {
  const first = text.charCodeAt(0) === 0x2d ? 1 : 0;
  let point = text.length;
  for (let offset = first; offset < text.length; offset += 1) {
    const code = text.charCodeAt(offset);
    if (code === 0x2e && point === text.length && offset + 1 < text.length) point = offset;
    else if (code < 0x30 || code > 0x39) return false;
  }
  return text.length <= 38 && point > first && (point === first + 1 || text.charCodeAt(first) !== 0x30);
}

/** Trims the text, and replaces the typographic minus and full-width digits and signs with ASCII. */
function toAscii(text: string): string {
  return text
    .trim()
    .replace(/^\u2212/, '-')
    .replace(/[\uFF0B-\uFF19]/g, (wide) => String.fromCharCode(wide.charCodeAt(0) - 0xfee0));
}

/** Rewrites the accounting formats `(3.50)` and `3.50-` as `-3.50`. */
function withLeadingMinus(text: string): string {
  const [, parenthesised, trailing] = /^(?:\((\d[^()]*)\)|(\d.*)-)$/.exec(text) ?? [];
  const amount = parenthesised ?? trailing;
  return amount === undefined ? text : `-${amount}`;
}

/**
 * The ASCII form of a cell that may be a number, with a leading minus, no plus, and a digit before the separator. Exporters that
 * escape spreadsheet formulas write negative numbers as `'-3`.
 */
export function numberText(cell: string): string | undefined {
  if (cell.length > NUMBER_CHARACTERS_MAX || NOT_NUMERIC.test(cell)) return undefined;
  return withLeadingMinus(toAscii(cell).replace(/^'(?=-)/, ''))
    .replace(/^'?\+(?=[\d.])/, '')
    .replace(/^-?(?=\.\d+$)/, '$&0');
}

/** Whether a spreadsheet would convert the text to a number. */
export function isNumberLike(text: string): boolean {
  return !NOT_NUMERIC.test(text) && NUMBER_LIKE.test(withLeadingMinus(toAscii(text)));
}

/** The significant digits of a decimal number, and the power of ten of the first one. */
export function significand(text: string): { digits: string; exponent: number } {
  const [mantissa = '', power = 0] = text.split(/e/i);
  const all = mantissa.replace(/\D/g, '');
  const first = all.search(/[1-9]/);
  if (first < 0) return { digits: '', exponent: 0 };
  let end = all.length;
  while (all[end - 1] === '0') end -= 1;
  const integerDigits = mantissa.split('.')[0]!.replace(/\D/g, '').length;
  return { digits: all.slice(first, end), exponent: integerDigits - first - 1 + Number(power) };
}

/** The same string for equal numbers, such as `10`, `10.0` and `1e1`. Other text is returned unchanged. */
export function comparableNumber(text: string): string {
  if (/^-?[1-9]\d{0,37}$/.test(text) || !/^[+-]?(?:\d+(?:\.\d*)?|\.\d+)(?:e[+-]?\d+)?$/i.test(text)) return text;
  const { digits, exponent } = significand(text);
  const isInteger = exponent >= digits.length - 1 && exponent <= 125;
  const magnitude = isInteger ? digits.padEnd(exponent + 1, '0') : `${digits}e${exponent}`;
  return text.startsWith('-') && digits !== '' ? `-${magnitude}` : magnitude;
}

/** Whether a number is within DynamoDB's precision and range. */
export function fitsNumberType(text: string): boolean {
  if (text.length <= 38 && !/e/i.test(text)) return true;
  const { digits, exponent } = significand(text);
  return digits.length <= 38 && exponent >= -130 && exponent <= 125;
}

/** True for identifiers such as `00123`, which would lose their zeros as numbers. */
function hasLeadingZero(text: string): boolean {
  return /^-?0\d/.test(text);
}

/** The decimal separators with which the text is a valid number. */
export function possibleSeparators(text: string): readonly DecimalSeparator[] {
  if (hasLeadingZero(text)) return [];
  if (GROUPED['.'].test(text)) return GROUPED[','].test(text) ? ['.', ','] : ['.'];
  return GROUPED[','].test(text) ? [','] : [];
}

/** Converts a number with this decimal separator to DynamoDB's format. */
export function normalizeNumber(text: string, separator: DecimalSeparator): string {
  const thousands = separator === '.' ? /[,' \u00A0\u202F]/g : /[.' \u00A0\u202F]/g;
  return text.replace(thousands, '').replace(separator, '.');
}
