// Parses CloudWatch metric math expressions.

/** CloudWatch's limit. */
const LENGTH_MAX = 2048;
const DEPTH_MAX = 64;

/** An expression that is invalid, unsupported or too expensive. */
export class MetricMathError extends Error {}

/** Binary operators, from the lowest precedence to the highest. `^` binds tighter than all of them, and than unary minus. */
const PRECEDENCE = [['||'], ['&&'], ['==', '!=', '<', '<=', '>', '>='], ['+', '-'], ['*', '/']] as const;
export type Operator = (typeof PRECEDENCE)[number][number] | '^';

export type Expression =
  | { readonly kind: 'number'; readonly value: number }
  /** A quoted string, or a keyword such as REPEAT. */
  | { readonly kind: 'string'; readonly value: string }
  | { readonly kind: 'id'; readonly id: string }
  | { readonly kind: 'array'; readonly elements: readonly Expression[] }
  | { readonly kind: 'call'; readonly name: string; readonly args: readonly Expression[] }
  | { readonly kind: 'binary'; readonly operator: Operator; readonly left: Expression; readonly right: Expression };

const TOKEN = /(?:\d+\.?\d*|\.\d+)(?:[eE][+-]?\d+)?|[A-Za-z]\w*|"[^"]*"|'[^']*'|[=!<>]=|&&|\|\||\S/g;
const SYNONYMS = new Map([
  ['AND', '&&'],
  ['OR', '||'],
]);

/** Returns the syntax tree, and the query ids in it. @throws MetricMathError */
export function parse(source: string): { expression: Expression; ids: ReadonlySet<string> } {
  if (source.length > LENGTH_MAX) throw new MetricMathError(`The expression is longer than ${LENGTH_MAX} characters`);
  if (/^\s*SELECT\s/i.test(source)) throw new MetricMathError('Snowglobe does not support Metrics Insights queries');
  const tokens = [...source.matchAll(TOKEN)];
  const ids = new Set<string>();
  let position = 0;
  let depth = 0;

  function unexpected(): never {
    const token = tokens[position];
    throw new MetricMathError(
      token ? `Unexpected '${token[0]}' at character ${token.index + 1}` : 'Unexpected end of expression',
    );
  }

  function accept<Token extends string>(...candidates: readonly Token[]): Token | undefined {
    const token = tokens[position]?.[0] ?? '';
    const found = candidates.find((candidate) => candidate === (SYNONYMS.get(token) ?? token));
    if (found !== undefined) position += 1;
    return found;
  }

  function binary(level = 0): Expression {
    const operators = PRECEDENCE[level];
    if (operators === undefined) return unary();
    let left = binary(level + 1);
    for (let operator = accept(...operators); operator !== undefined; operator = accept(...operators)) {
      left = { kind: 'binary', operator, left, right: binary(level + 1) };
    }
    return left;
  }

  // Every recursion passes through here.
  function unary(): Expression {
    if (++depth > DEPTH_MAX) throw new MetricMathError(`The expression is nested more than ${DEPTH_MAX} levels deep`);
    let result: Expression = accept('-')
      ? { kind: 'binary', operator: '-', left: { kind: 'number', value: 0 }, right: unary() }
      : primary();
    if (accept('^')) result = { kind: 'binary', operator: '^', left: result, right: unary() };
    depth -= 1;
    return result;
  }

  function list(end: string): Expression[] {
    const elements: Expression[] = [];
    while (!accept(end)) {
      if (elements.length > 0 && !accept(',')) unexpected();
      elements.push(binary());
    }
    return elements;
  }

  function primary(): Expression {
    if (accept('[')) return { kind: 'array', elements: list(']') };
    if (accept('(')) {
      const inner = binary();
      return accept(')') ? inner : unexpected();
    }
    const token = tokens[position]?.[0] ?? '';
    if (!/^(?:\.?\d|[A-Za-z]|["'].)/s.test(token)) unexpected();
    position += 1;
    if (/^[\d.]/.test(token)) return { kind: 'number', value: Number(token) };
    if (/^["']/.test(token)) return { kind: 'string', value: token.slice(1, -1) };
    if (accept('(')) return { kind: 'call', name: token, args: list(')') };
    if (/^[A-Z]/.test(token)) return { kind: 'string', value: token };
    ids.add(token);
    return { kind: 'id', id: token };
  }

  const expression = binary();
  return position < tokens.length ? unexpected() : { expression, ids };
}
