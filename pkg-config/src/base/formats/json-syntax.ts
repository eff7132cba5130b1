// Locates and describes JSON syntax errors. The messages of `JSON.parse` differ between engines, and some have no position.

export class JsonSyntaxError extends Error {
  readonly offset: number;

  constructor(message: string, offset: number) {
    super(message);
    this.offset = offset;
  }
}

/** JSON that is well-formed as far as it was read, but exceeds a limit or would lose data. */
export class JsonContentError extends JsonSyntaxError {}

const TOKEN =
  /([{}[\],:])|("(?:[^"\\\p{Cc}]|[\u007F-\u009F]|\\(?:["\\/bfnrt]|u[\da-fA-F]{4}))*")|-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][+-]?\d+)?(?![\w.])|(?:true|false|null)(?!\w)/uy;

/** The parser's states, with the description of what each accepts. */
const EXPECTED = {
  value: 'a value',
  'value or end': 'a value or ]',
  name: 'a name in double quotes',
  'name or end': 'a name in double quotes or }',
  colon: 'a colon',
  'comma or end': 'a comma or a closing bracket',
  nothing: 'the end of the input',
} as const;
type State = keyof typeof EXPECTED;

/** Returns the first error in a text that `JSON.parse` rejects. */
export function findSyntaxError(text: string): JsonSyntaxError {
  const brackets: string[] = [];
  let state: State = 'value';
  let offset = skipWhitespace(text, 0);
  while (offset < text.length) {
    TOKEN.lastIndex = offset;
    const [token, punctuation, string] = TOKEN.exec(text) ?? [];
    const next: State | undefined =
      token === undefined ? undefined : nextState(state, punctuation, string !== undefined, brackets);
    if (next === undefined) break;
    state = next;
    offset = skipWhitespace(text, offset + (token as string).length);
  }
  const found = /^(?:"[^"\n]{0,20}|[\w.+-]{1,20}|.)/su.exec(text.slice(offset, offset + 40))?.[0];
  return new JsonSyntaxError(`expected ${EXPECTED[state]}, found ${describe(found)}`, offset);
}

/** Names the characters that a message cannot show, such as a no-break space, by their code point. */
function describe(found: string | undefined): string {
  if (found === undefined) return 'the end of the input';
  if (!/^[\p{Z}\p{C}]/u.test(found)) return found;
  return `the character U+${found.codePointAt(0)?.toString(16).toUpperCase().padStart(4, '0')}`;
}

function skipWhitespace(text: string, start: number): number {
  let offset = start;
  while (offset < text.length && ' \t\n\r'.includes(text[offset] as string)) offset += 1;
  return offset;
}

/** The state after a token, or undefined if the token is not allowed. Updates the stack of open `brackets`. */
function nextState(state: State, punctuation: string | undefined, isString: boolean, brackets: string[]): State | undefined {
  const container = brackets.at(-1);
  if ((punctuation === '}' && container === '{') || (punctuation === ']' && container === '[')) {
    if (!state.endsWith('end')) return undefined;
    brackets.pop();
  } else if (state === 'colon') return punctuation === ':' ? 'value' : undefined;
  else if (state === 'comma or end') return punctuation !== ',' ? undefined : container === '{' ? 'name' : 'value';
  else if (state.startsWith('name')) return isString ? 'colon' : undefined;
  else if (state === 'nothing') return undefined;
  else if (punctuation === '{' || punctuation === '[') {
    brackets.push(punctuation);
    return punctuation === '{' ? 'name or end' : 'value or end';
  } else if (punctuation !== undefined) return undefined;
  return brackets.length === 0 ? 'nothing' : 'comma or end';
}
