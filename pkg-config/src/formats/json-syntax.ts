// Where a text stops being JSON, and what should stand there. Browsers say it in different words, and some not at all.

/** Why a text is no JSON, and where in it. */
export class JsonFault extends Error {
  readonly at: number;

  constructor(message: string, at: number) {
    super(message);
    this.at = at;
  }
}

const TOKEN =
  /([{}[\],:])|("(?:[^"\\\p{Cc}]|[\u007F-\u009F]|\\(?:["\\/bfnrt]|u[\da-f]{4}))*")|-?(?:0|[1-9]\d*)(?:\.\d+)?(?:e[+-]?\d+)?(?![\w.])|(?:true|false|null)(?!\w)/iuy;

/** What may come next, in words. */
const EXPECTED = {
  value: 'a value is expected',
  'value or end': 'a value or ] is expected',
  name: 'a name in quotation marks is expected',
  'name or end': 'a name in quotation marks or } is expected',
  colon: 'a colon is expected',
  'comma or end': 'a comma or the end is expected',
  nothing: 'nothing more is expected',
} as const;
type Expected = keyof typeof EXPECTED;

/** The first fault of a text that is no JSON. */
export function jsonFault(text: string): JsonFault {
  const open: string[] = [];
  let expected: Expected = 'value';
  let at = spaceAfter(text, 0);
  while (at < text.length) {
    TOKEN.lastIndex = at;
    const [token, sign, string] = TOKEN.exec(text) ?? [];
    const next: Expected | undefined = token === undefined ? undefined : after(expected, sign, string !== undefined, open);
    if (next === undefined) break;
    expected = next;
    at = spaceAfter(text, at + (token as string).length);
  }
  const found = /^(?:"[^"\n]{0,20}|[\w.+-]{1,20}|.)/su.exec(text.slice(at, at + 40))?.[0];
  return new JsonFault(
    found === undefined ? `${EXPECTED[expected]}, and the text ends` : `${EXPECTED[expected]}, not ${found}`,
    at,
  );
}

function spaceAfter(text: string, from: number): number {
  let at = from;
  while (at < text.length && ' \t\n\r'.includes(text[at] as string)) at += 1;
  return at;
}

/** What is expected after a token; undefined if that may not stand there. `open` has the brackets that are not closed. */
function after(expected: Expected, sign: string | undefined, isString: boolean, open: string[]): Expected | undefined {
  const holder = open.at(-1);
  const closed = () => {
    open.pop();
    return open.length === 0 ? 'nothing' : 'comma or end';
  };
  if ((sign === '}' && holder === '{') || (sign === ']' && holder === '['))
    return expected.endsWith('end') ? closed() : undefined;
  if (expected === 'colon') return sign === ':' ? 'value' : undefined;
  if (expected === 'comma or end') return sign !== ',' ? undefined : holder === '{' ? 'name' : 'value';
  if (expected.startsWith('name')) return isString ? 'colon' : undefined;
  if (!expected.startsWith('value')) return undefined;
  if (sign === '{' || sign === '[') {
    open.push(sign);
    return sign === '{' ? 'name or end' : 'value or end';
  }
  if (sign !== undefined) return undefined;
  return open.length === 0 ? 'nothing' : 'comma or end';
}
