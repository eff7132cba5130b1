// Reads the table, the index and the key of a PartiQL statement from its tokens. It validates nothing, so its results are only hints.
import { JsonView, type RequestView } from './request-view.js';

/** That of DynamoDB, which rejects a longer statement. */
const STATEMENT_LENGTH_MAX = 8192;
const TOKENS = /'(?:[^']|'')*'?|"(?:[^"]|"")*"?|--.*|\/\*[\s\S]*?(?:\*\/|$)|-?\d[\d.]*(?:e[+-]?\d+)?|[\w$]+|[<>!]=|[^\s()]/gi;

const unquoted = (token: string): string =>
  /^['"]/.test(token) ? token.slice(1, -1).replaceAll(token[0]!.repeat(2), token[0]!) : token;

export class StatementView {
  readonly table: string | undefined;
  readonly index: string | undefined;
  readonly #tokens: readonly string[];
  readonly #parameters: RequestView | undefined;

  /** @param request has the members `Statement` and `Parameters` */
  constructor(request: RequestView | undefined) {
    const text = request?.member('Statement')?.text()?.slice(0, STATEMENT_LENGTH_MAX);
    this.#tokens = (text?.match(TOKENS) ?? []).filter((token) => !/^(?:--|\/\*)/.test(token));
    this.#parameters = request?.member('Parameters');
    const source = this.#tokens.findIndex((token) => /^(?:from|into|update)$/i.test(token)) + 1;
    const [table, dot, index] = source === 0 ? [] : this.#tokens.slice(source, source + 3).map(unquoted);
    this.table = table;
    this.index = dot === '.' ? index : undefined;
  }

  /** The value that the WHERE clause compares with an attribute by `=`, or else the one that it has in an inserted item. */
  valueFor(attribute: string): RequestView | undefined {
    const tokens = this.#tokens;
    const where = tokens.findIndex((token) => /^where$/i.test(token));
    const operator = where === -1 ? ':' : '=';
    const at = tokens.findIndex(
      (_, n) => n > where + 2 && tokens[n - 1] === operator && unquoted(tokens[n - 2]!) === attribute,
    );
    const value = tokens[at];
    if (value === '?') return this.#parameters?.element(tokens.slice(0, at).filter((token) => token === '?').length);
    return value === undefined ? undefined : new JsonView(value[0] === "'" ? { S: unquoted(value) } : { N: value });
  }
}
