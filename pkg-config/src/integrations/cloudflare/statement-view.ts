// Reads the table, the index and the key of a PartiQL statement from its tokens. It validates nothing, so its results are only hints.

import { sourceOf, tokensOf, unquoted } from '../../base/statement-tokens.js';
import { JsonView, type RequestView } from './request-view.js';

export class StatementView {
  readonly table: string | undefined;
  readonly index: string | undefined;
  readonly #tokens: readonly string[];
  readonly #parameters: RequestView | undefined;

  /** @param request has the members `Statement` and `Parameters` */
  constructor(request: RequestView | undefined) {
    this.#tokens = tokensOf(request?.member('Statement')?.text());
    this.#parameters = request?.member('Parameters');
    [this.table, this.index] = sourceOf(this.#tokens);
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
