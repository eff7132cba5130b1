// Combines the conditions of a query line with AND, OR, NOT and parentheses. NOT binds tightest, then AND, which may be omitted, then OR.
import type { Operator } from './spelling.js';

/** A value as it was written. In quotation marks it is a text, whatever it looks like. */
export interface Written {
  readonly text: string;
  readonly isQuoted: boolean;
}

interface Part {
  /** Where it stands in the line. */
  readonly from: number;
  readonly to: number;
}
export interface Condition extends Part {
  /** Empty for a `near` that leaves the attribute to the index. */
  readonly name: string;
  readonly operator: Operator;
  readonly values: readonly Written[];
  /** The name as it was written, if it stands for this attribute. */
  readonly label?: string;
  /** Set if the values are not also read as strings. */
  readonly isNumeric?: boolean;
}
export interface Word extends Part {
  readonly word: string;
  readonly isQuoted: boolean;
}

/** What cannot be asked as it is written, and how it can. */
export interface Misspelling extends Part {
  readonly advice: string;
}

export interface Group {
  readonly join: 'AND' | 'OR' | 'NOT';
  /** NOT has one. */
  readonly operands: readonly Clause[];
}
export type Clause = Condition | Group;

/** A keyword or a parenthesis. A keyword may yet turn out to be a search word, as in `pride and prejudice`. */
export interface Keyword extends Word {
  readonly keyword: 'AND' | 'OR' | 'NOT' | 'WHERE' | '(' | ')';
}
export type Token = Condition | Word | Keyword;

export interface Parsed {
  /** All of them must hold. */
  readonly clauses: readonly Clause[];
  readonly words: readonly Word[];
  readonly error: Misspelling | undefined;
}

const DEPTH_MAX = 32;

export const isGroup = (clause: Clause): clause is Group => 'join' in clause;

export const conditionsIn = (clause: Clause): readonly Condition[] =>
  isGroup(clause) ? clause.operands.flatMap(conditionsIn) : [clause];

const isCondition = (token: Token | undefined): token is Condition => token !== undefined && 'name' in token;
const keywordOf = (token: Token | undefined) => (token !== undefined && 'keyword' in token ? token.keyword : undefined);

export function parse(all: readonly Token[]): Parsed {
  const tokens = all.map((token, at): Token => {
    if (!('keyword' in token) || isOperator(all, at, token)) return token;
    const { keyword: _, ...word } = token;
    return word;
  });
  const words = tokens.filter((token): token is Word => !isCondition(token) && keywordOf(token) === undefined);
  try {
    return { clauses: new Parser(tokens).parse(), words, error: undefined };
  } catch (error) {
    if (!(error instanceof ParseError)) throw error;
    const { from, to } = error.token;
    return { clauses: tokens.filter(isCondition), words, error: { from, to, advice: `Syntax error: ${error.message}` } };
  }
}

/** A keyword in lower case is an operator only next to a condition. */
function isOperator(tokens: readonly Token[], at: number, { word, keyword }: Keyword): boolean {
  if (keyword === '(' || keyword === ')') return tokens.some(isCondition);
  if (word === word.toUpperCase()) return true;
  let next = at + 1;
  while (keywordOf(tokens[next]) === 'NOT') next += 1;
  if (isCondition(tokens[next]) || keywordOf(tokens[next]) === '(') return true;
  return isCondition(tokens[at - 1]) || keywordOf(tokens[at - 1]) === ')';
}

class ParseError extends Error {
  readonly token: Token;

  constructor(token: Token, message: string) {
    super(message);
    this.token = token;
  }
}

class Parser {
  readonly #tokens: readonly Token[];
  #at = 0;

  constructor(tokens: readonly Token[]) {
    this.#tokens = tokens;
  }

  parse(): readonly Clause[] {
    const clauses = this.#or(0);
    const rest = this.#tokens[this.#at];
    if (rest !== undefined) throw new ParseError(rest, 'unmatched )');
    return clauses;
  }

  /** Like `#and`, it returns clauses that must all hold. */
  #or(depth: number): readonly Clause[] {
    const alternatives = [this.#and(depth)];
    for (let or = this.#take('OR'); or !== undefined; or = this.#take('OR')) {
      const before = this.#tokens[this.#at - 2];
      if (!isCondition(before) && keywordOf(before) !== ')') throw new ParseError(or, 'OR requires a condition on each side');
      this.#expectOperand(or, 'OR requires a condition on each side');
      alternatives.push(this.#and(depth));
    }
    return alternatives.length === 1 ? alternatives.flat() : [{ join: 'OR', operands: alternatives.map(allOf) }];
  }

  #and(depth: number): readonly Clause[] {
    const clauses: Clause[] = [];
    for (let token = this.#tokens[this.#at]; token !== undefined; token = this.#tokens[this.#at]) {
      const keyword = keywordOf(token);
      if (keyword === 'OR' || keyword === ')') break;
      if (isCondition(token) || keyword === 'NOT' || keyword === '(') clauses.push(...this.#operand(depth));
      else if (keyword === undefined && depth > 0) throw new ParseError(token, 'only conditions can be in parentheses');
      else this.#at += 1;
    }
    return clauses;
  }

  #operand(depth: number): readonly Clause[] {
    let isNegated = false;
    for (let not = this.#take('NOT'); not !== undefined; not = this.#take('NOT')) {
      this.#expectOperand(not, 'NOT requires a condition, such as NOT status = open');
      isNegated = !isNegated;
    }
    const token = this.#tokens[this.#at] as Token;
    this.#at += 1;
    const clauses = isCondition(token) ? [token] : this.#parenthesized(token, depth + 1);
    return isNegated ? [{ join: 'NOT', operands: [allOf(clauses)] }] : clauses;
  }

  #parenthesized(open: Token, depth: number): readonly Clause[] {
    if (depth > DEPTH_MAX) throw new ParseError(open, `more than ${DEPTH_MAX} nested parentheses`);
    this.#expectOperand(open, 'only conditions can be in parentheses');
    const clauses = this.#or(depth);
    if (this.#take(')') === undefined) throw new ParseError(open, 'unmatched (');
    return clauses;
  }

  #expectOperand(operator: Token, message: string): void {
    const next = this.#tokens[this.#at];
    if (!isCondition(next) && keywordOf(next) !== 'NOT' && keywordOf(next) !== '(') throw new ParseError(operator, message);
  }

  #take(keyword: Keyword['keyword']): Token | undefined {
    const token = this.#tokens[this.#at];
    if (keywordOf(token) !== keyword) return undefined;
    this.#at += 1;
    return token;
  }
}

function allOf(clauses: readonly Clause[]): Clause {
  const [first] = clauses;
  return clauses.length === 1 && first !== undefined ? first : { join: 'AND', operands: clauses };
}
