// The tokens of a PartiQL statement. Nothing is validated, so the results are only hints.

/** That of DynamoDB, which rejects a longer statement. */
const STATEMENT_LENGTH_MAX = 8192;
const TOKENS = /'(?:[^']|'')*'?|"(?:[^"]|"")*"?|--.*|\/\*[\s\S]*?(?:\*\/|$)|-?\d[\d.]*(?:e[+-]?\d+)?|[\w$]+|[<>!]=|[^\s()]/gi;

export const unquoted = (token: string): string =>
  /^['"]/.test(token) ? token.slice(1, -1).replaceAll(token[0]!.repeat(2), token[0]!) : token;

/** The tokens without comments. */
export const tokensOf = (text: string | undefined): string[] =>
  (text?.slice(0, STATEMENT_LENGTH_MAX).match(TOKENS) ?? []).filter((token) => !/^(?:--|\/\*)/.test(token));

export function sourceOf(tokens: readonly string[]): [table: string | undefined, index: string | undefined] {
  const source = tokens.findIndex((token) => /^(?:from|into|update)$/i.test(token)) + 1;
  const [table, dot, index] = source === 0 ? [] : tokens.slice(source, source + 3).map(unquoted);
  return [table, dot === '.' ? index : undefined];
}
