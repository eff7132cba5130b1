// Parses the variables in the strings of a serverless.yml, such as `${opt:stage, self:provider.stage, 'dev'}-orders`.
import { DEPTH_MAX } from './limits.js';

/** A string: literal text, and variables. */
export type Parts = readonly (string | Variable)[];

/** `source(argument):address`. Both the argument and the address can contain variables. */
export interface Reference {
  readonly source: string;
  readonly argument: Parts | undefined;
  readonly address: Parts | undefined;
}

/** The first alternative that has a value is the variable's value. */
export interface Variable {
  readonly alternatives: readonly (Reference | { readonly literal: Parts | null })[];
}

/** The start of a reference. CloudFormation's `${AWS::Region}` and `${Table.Arn}` are not references. */
const SOURCE = /\s*([a-z][\w.-]{0,100})\s*(?=\(|:(?!:))/y;
const SPACE = /\s*/y;

/** @param braces 2 for the legacy syntax `${{self:service}}` @throws SyntaxError */
export function parseVariables(text: string, braces: number): Parts {
  const [opening, closing] = [`$${'{'.repeat(braces)}`, '}'.repeat(braces)];
  let offset = 0;
  let depth = 0;

  const match = (pattern: RegExp, at: number): RegExpExecArray | null => {
    pattern.lastIndex = at;
    return pattern.exec(text);
  };
  const accept = (token: string): boolean => {
    offset += match(SPACE, offset)![0].length;
    if (!text.startsWith(token, offset)) return false;
    offset += token.length;
    return true;
  };
  const expect = (token: string): void => {
    if (!accept(token)) throw new SyntaxError(`expected ${token} at character ${offset + 1}`);
  };

  /** Reads up to one of the `stops` characters, or to the end. */
  const parts = (stops: string): (string | Variable)[] => {
    const found: (string | Variable)[] = [];
    let start = offset;
    while (offset < text.length && !stops.includes(text.charAt(offset))) {
      if (!text.startsWith(opening, offset)) offset += 1;
      else if (match(SOURCE, offset + opening.length) === null) offset += opening.length;
      else if (text[offset - 1] === '\\') {
        found.push(text.slice(start, offset - 1));
        start = offset++;
      } else {
        found.push(text.slice(start, offset), variable());
        start = offset;
      }
    }
    return [...found, text.slice(start, offset)].filter((part) => part !== '');
  };

  const quoted = (): Parts | undefined => {
    const quote = ["'", '"'].find(accept);
    if (quote === undefined) return undefined;
    const content = parts(quote);
    expect(quote);
    return content;
  };
  const operand = (stops: string): Parts => {
    const content = quoted();
    if (content !== undefined) return content;
    const found = parts(stops);
    const last = found.pop() ?? '';
    return [...found, typeof last === 'string' ? last.trimEnd() : last].filter((part) => part !== '');
  };

  const alternative = (): Variable['alternatives'][number] => {
    const start = match(SOURCE, offset);
    if (start === null) {
      const content = quoted();
      const literal = content ?? operand(',}');
      return { literal: content === undefined && literal.length === 1 && literal[0] === 'null' ? null : literal };
    }
    offset += start[0].length;
    const argument = accept('(') ? operand(')') : undefined;
    if (argument !== undefined) expect(')');
    return { source: start[1]!, argument, address: accept(':') ? operand(',}') : undefined };
  };

  const variable = (): Variable => {
    if (++depth > DEPTH_MAX) throw new SyntaxError(`variables are nested more than ${DEPTH_MAX} levels deep`);
    offset += opening.length;
    const alternatives = [alternative()];
    while (accept(',')) alternatives.push(alternative());
    expect(closing);
    depth -= 1;
    return { alternatives };
  };

  return parts('');
}
