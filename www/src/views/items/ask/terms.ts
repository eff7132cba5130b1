// What a line says: conditions such as `genre = Drama`, and words that any text of an item may contain.
import {
  type Condition,
  conditionsIn,
  type Group,
  isGroup,
  type Keyword,
  type Misspelling,
  parse,
  type Token,
  type Word,
  type Written,
} from './clauses.js';
import {
  ENGLISH,
  ENTRIES,
  needOf,
  type Operator,
  operatorOf,
  PATTERNS,
  SIGNS,
  unmatchedIn,
  withStraightQuotes,
} from './spelling.js';

export interface Line {
  /** The conditions that must hold whatever the others do. Only these can select a key. */
  readonly conditions: readonly Condition[];
  /** The clauses with OR or NOT. They must hold as well. */
  readonly groups: readonly Group[];
  readonly words: readonly Word[];
  readonly misspellings: readonly Misspelling[];
}

/** Reads a line. `known` are the attributes of the table, which tell a condition from words. */
export function read(line: string, known: ReadonlySet<string>): Line {
  return new Reader(withStraightQuotes(line), known).read();
}

/** A text without its quotation marks, also if the last one is still to be typed. */
export function written(text: string): Written {
  const mark = text[0];
  if (mark !== '"' && mark !== "'") return { text, isQuoted: false };
  const inner = /^(["'])((?:\\.|(?!\1)[^\\])*)/s.exec(text)?.[2] ?? '';
  return { text: inner.replace(/\\(.)/gs, '$1'), isQuoted: true };
}

class Reader {
  readonly #line: string;
  readonly #known: ReadonlySet<string>;
  readonly #terms: Token[] = [];
  readonly #misspellings: Misspelling[] = [];
  #at = 0;
  /** The number of open parentheses. */
  #depth = 0;

  constructor(line: string, known: ReadonlySet<string>) {
    this.#line = line;
    this.#known = known;
  }

  read(): Line {
    for (this.#match('gap'); this.#at < this.#line.length; this.#match('gap')) {
      const from = this.#at;
      const isRead = [this.#unsupported, this.#call, this.#signed, this.#colon, this.#worded, this.#near, this.#keyword].some(
        (way) => {
          this.#at = from;
          return way.call(this, from);
        },
      );
      if (!isRead) {
        this.#at = from;
        this.#word(from);
      }
    }
    const { clauses, words, error } = parse(this.#terms);
    const groups = clauses.filter(isGroup);
    const near = groups.flatMap(conditionsIn).find(({ operator }) => operator === 'near');
    if (near !== undefined) this.#misspellings.push({ ...near, advice: 'Syntax error: near cannot be used with OR or NOT' });
    return {
      conditions: clauses.filter((clause): clause is Condition => !isGroup(clause)),
      groups,
      words,
      misspellings: [...this.#misspellings, ...(error === undefined ? [] : [error])],
    };
  }

  #match(pattern: keyof typeof PATTERNS, line = this.#line): RegExpExecArray | null {
    const expression = PATTERNS[pattern];
    expression.lastIndex = this.#at;
    const found = expression.exec(line);
    if (found === null) return null;
    // An unquoted value ends at the parenthesis that closes its group.
    const end = this.#depth > 0 && pattern !== 'close' ? unmatchedIn(found[0]) : -1;
    if (end !== -1) return this.#match(pattern, line.slice(0, this.#at + end));
    this.#at = expression.lastIndex;
    return found;
  }

  #add(from: number, name: string, operator: Operator, values: readonly Written[]): true {
    this.#terms.push({ from, to: this.#at, name: written(name).text, operator, values });
    if (values.length >= needOf(operator)) return true;
    if (operator === 'between')
      return this.#advise(from, `Syntax error: between requires two values, such as ${name} between 1990 and 1999`);
    return this.#advise(
      from,
      operator === 'near'
        ? 'Syntax error: near requires a vector, such as near [0.1, 0.2]'
        : `Syntax error: ${name} ${operator} requires a value`,
    );
  }

  #advise(from: number, advice: string): true {
    this.#misspellings.push({ from, to: this.#at, advice });
    return true;
  }

  #unsupported(from: number): boolean {
    const found = this.#match('unsupported');
    return found !== null && this.#advise(from, `${found[1]}() requires PartiQL: SELECT * FROM … WHERE ${found[0]}`);
  }

  /** `contains(title, "Matrix")` */
  #call(from: number): boolean {
    const [, not, word = '', name = '', value] = this.#match('call') ?? [];
    const spelled = operatorOf(word, not !== undefined);
    return spelled !== undefined && this.#addMaybeNegated(from, name, spelled, value === undefined ? [] : [written(value)]);
  }

  /** `imdbRating >= 8`, and `year = 1990..1999` */
  #signed(from: number): boolean {
    const [, name = '', sign = '', value] = this.#match('signed') ?? [];
    const operator = SIGNS[sign];
    if (operator === undefined) return false;
    const [, low, high] = (operator === '=' && /^([^"'].*?)\.\.([^.].*)$/.exec(value ?? '')) || [];
    if (low !== undefined && high !== undefined) return this.#add(from, name, 'between', [written(low), written(high)]);
    return this.#add(from, name, operator, value === undefined ? [] : [written(withoutComma(value))]);
  }

  /** `year: 1999`, as in JSON. `2001: A Space Odyssey` is a title. */
  #colon(from: number): boolean {
    const [, name = '', value] = this.#match('colon') ?? [];
    if (value === undefined || !this.#known.has(written(name).text)) return false;
    return this.#add(from, name, '=', [written(withoutComma(value))]);
  }

  /** `title contains Matrix`, `genre in (Drama, Comedy)`, `genre exists` */
  #worded(from: number): boolean {
    const [, name = '', not, word = ''] = this.#match('worded') ?? [];
    const isKnown = this.#known.has(written(name).text);
    const spelled = operatorOf(word, not !== undefined);
    if (spelled === undefined) return this.#sql(from);
    const { operator } = spelled;
    const isList = /^[([]/.test(this.#line.slice(this.#at));
    if (!isKnown && !isList && ENGLISH.has(operator)) return false;
    const values = this.#values(operator);
    return (isKnown || values.length > 0) && this.#addMaybeNegated(from, name, spelled, values);
  }

  #sql(from: number): boolean {
    const [, name = '', word = '', value = '…'] = this.#match('sql') ?? [];
    if (!this.#known.has(written(name).text)) return false;
    const isEmpty = /^(null|missing|defined)$/i.test(value);
    const ways =
      word.toLowerCase() === 'like' ? ['contains …', 'begins_with …'] : isEmpty ? ['not exists', '= null'] : [`= ${value}`];
    return this.#advise(
      from,
      `${word.toUpperCase()} is not supported. Use ${ways.map((way) => `${name} ${way}`).join(', or ')}`,
    );
  }

  /** `near [0.1, 0.2]` */
  #near(from: number): boolean {
    const found = this.#match('near');
    return found !== null && this.#add(from, '', 'near', entriesOf(found[1] ?? ''));
  }

  #values(operator: Operator): readonly Written[] {
    if (needOf(operator) === 0) return [];
    if (operator === 'between') return (this.#match('range') ?? []).slice(1).map(written);
    if (operator !== 'in' && operator !== 'near') return (this.#match('value') ?? []).map(written);
    const [, round, square, bare] = this.#match('list') ?? [];
    return entriesOf(round ?? square ?? bare ?? '');
  }

  #word(from: number): void {
    const { text: word, isQuoted } = written(withoutComma(this.#match('word')?.[0] ?? ''));
    if (word !== '') this.#terms.push({ word, isQuoted, from, to: this.#at });
  }

  #keyword(from: number): boolean {
    const word = (this.#match('open') ?? this.#match('close') ?? this.#match('keyword'))?.[0];
    if (word === undefined) return false;
    const keyword = ({ '&&': 'AND', '||': 'OR' }[word] ?? word.toUpperCase()) as Keyword['keyword'];
    this.#depth += Number(keyword === '(') - Number(keyword === ')' && this.#depth > 0);
    this.#terms.push({ keyword, word, isQuoted: false, from, to: this.#at });
    return true;
  }

  #addMaybeNegated(from: number, name: string, { operator, isNegated }: Spelled, values: readonly Written[]): true {
    if (isNegated) this.#terms.push({ keyword: 'NOT', word: 'NOT', isQuoted: false, from, to: from });
    return this.#add(from, name, operator, values);
  }
}

type Spelled = NonNullable<ReturnType<typeof operatorOf>>;

/** The comma behind a word belongs to the sentence. */
function withoutComma(text: string): string {
  return text.replace(/(?<=[^"']),$/, '');
}

function entriesOf(list: string): readonly Written[] {
  return (list.match(ENTRIES) ?? []).map((entry) => written(entry.trim()));
}
