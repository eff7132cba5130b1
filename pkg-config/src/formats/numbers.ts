// Numbers as spreadsheets of different countries write them.

/** The sign before the decimals: `1,234.5` or `1.234,5`. */
export type DecimalSign = '.' | ',';

/** A number as JSON has it. It is one whatever stands beside it. */
const PLAIN = /^-?(?:0|[1-9]\d*)(?:\.\d+)?(?:e[+-]?\d+)?$/i;
/** Between thousands stand a sign or a space that does not break. */
const GROUPED: Readonly<Record<DecimalSign, RegExp>> = {
  '.': /^-?(?:\d+|[1-9]\d{0,2}(?:[,'\u00A0\u202F]\d{3})+)(?:\.\d+)?$/,
  ',': /^-?(?:\d+|[1-9]\d{0,2}(?:[.'\u00A0\u202F]\d{3})+)(?:,\d+)?$/,
};
/** What a spreadsheet would take for a number. */
const NUMBER_LIKE = /^[+-]?[\d.,'\s]*\d[\d.,'\s]*%?(?:e[+-]?\d+)?$/i;

export function isPlainNumber(text: string): boolean {
  return PLAIN.test(text);
}

/** A text without spaces around it, the minus of typographers, and the wide digits and signs of East Asian keyboards. */
export function narrow(text: string): string {
  return text
    .trim()
    .replace(/^\u2212/, '-')
    .replace(/[\uFF0B-\uFF19]/g, (wide) => String.fromCharCode(wide.charCodeAt(0) - 0xfee0));
}

/** A negative number with its sign in front: accountants write `(3.50)`, and some programs `3.50-`. */
export function signed(text: string): string {
  const [, inBrackets, before] = /^(?:\((\d[^()]*)\)|(\d.*)-)$/.exec(text) ?? [];
  const amount = inBrackets ?? before;
  return amount === undefined ? text : `-${amount}`;
}

export function isNumberLike(text: string): boolean {
  return NUMBER_LIKE.test(signed(narrow(text)));
}

/** True for digits that are no amount, such as `00123`: one that is written as a number loses its zeros. */
export function isCode(text: string): boolean {
  return /^-?0\d/.test(text);
}

/** The decimal signs with which a text is a number. */
export function signsOf(text: string): readonly DecimalSign[] {
  if (isCode(text)) return [];
  return (['.', ','] as const).filter((sign) => GROUPED[sign].test(text));
}

/** The digits of a number that is written with this decimal sign, as DynamoDB takes them. */
export function digitsOf(text: string, sign: DecimalSign): string {
  const groups = sign === '.' ? /[,'\u00A0\u202F]/g : /[.'\u00A0\u202F]/g;
  return text.replace(groups, '').replace(sign, '.');
}
