// Parses Amazon Ion 1.0 text into attribute values.
//
// | Ion | Attribute |
// |---|---|
// | string, symbol | S |
// | int, decimal, float | N |
// | blob, clob | B |
// | bool, any null | BOOL, NULL |
// | list, struct | L, M |
// | a list with the annotation $dynamodb_SS, $dynamodb_NS or $dynamodb_BS | SS, NS, BS |
import type { AttributeValue } from './item.js';
import { RECORD_CHARACTERS_MAX } from './limits.js';

export class IonSyntaxError extends Error {}
/** The value is too long once its symbols are expanded. */
export class IonSizeError extends Error {}

/** A value at the top level, or in a list there. */
export interface IonValue {
  readonly value: AttributeValue;
  readonly annotations: readonly string[];
  /** The first part of the value that DynamoDB cannot store. */
  readonly unsupported: string | undefined;
}

/** Far above the 32 levels of an item. */
const DEPTH_MAX = 100;
/** What each nested value adds to the length of a record, for the memory that it takes. */
const VALUE_CHARACTERS = 32;
/** The parts of a string are joined in groups, because a large entry of a key-value store can have millions of escapes. */
const PARTS_MAX = 4_096;

/** Whitespace, or one comment. */
export const TRIVIA = /[ \t\n\r\v\f]+|\/\/[^\r\n]*|\/\*[\s\S]*?\*\//y;
const WHITESPACE = /[ \t\n\r\v\f]*/y;
const IDENTIFIER = /[A-Za-z_$][\w$]*/y;
const KEYWORDS = ['null', 'true', 'false', 'nan'];
const NULL_TYPE = /\.(?:null|bool|int|float|decimal|timestamp|string|symbol|blob|clob|struct|list|sexp)(?![\w$])/y;
const NUMERIC = /[+-]inf(?![\w$])|-?\d[\w.:+-]*/y;
const DECIMAL = /^(-?(?:0|[1-9]\d*))(?:\.(\d*))?(?:([de])([+-]?\d+))?$/i;
const RADIX = /^(-?)(0x[\da-f]{1,1000}|0b[01]{1,4000})$/i;
const OPERATOR = /[!#%&*+./;<=>?@^`|~-]/y;
const BASE64 = /[A-Za-z\d+/= \t\n\r\v\f]*/y;
const PLAIN_RUN = /[^"'\\\r\n]*/y;
const ESCAPE = /\\(?:x([\da-fA-F]{2})|u([\da-fA-F]{4})|U(000[\da-fA-F]{5}|0010[\da-fA-F]{4})|(\r\n?|\n)|([0abtnfrv"'?/\\]))/y;
const ESCAPED: Readonly<Record<string, string>> = { 0: '\0', a: '\x07', b: '\b', t: '\t', n: '\n', f: '\f', r: '\r', v: '\v' };
const NULL = { NULL: true };

export class IonParser {
  private size = 0;
  private unsupported: string | undefined;

  /** @param symbolText the text of a symbol ID, such as `$4`; null if it is unknown, and undefined if the ID is out of range */
  constructor(
    private readonly text: string,
    public offset: number,
    private readonly symbolText: (id: number) => string | null | undefined,
  ) {}

  /** Parses the value at `offset`. @throws IonSyntaxError, with `offset` at the error; IonSizeError */
  next(): IonValue {
    const annotations: string[] = [];
    const value = this.value(0, annotations);
    return { value, annotations, unsupported: this.unsupported };
  }

  /** Skips whitespace and comments. Returns the next character. */
  peek(): string {
    for (;;) {
      const character = this.text.charAt(this.offset);
      if (character > ' ' && character !== '/') return character;
      if (this.match(TRIVIA) !== undefined) continue;
      if (this.text.startsWith('/*', this.offset)) this.failAtEnd('a comment');
      return character;
    }
  }

  private value(depth: number, annotations: string[] = []): AttributeValue {
    if (depth > DEPTH_MAX) throw new IonSyntaxError(`values are nested more than ${DEPTH_MAX} levels deep`);
    for (;;) {
      this.spend(VALUE_CHARACTERS);
      const first = this.peek();
      if (first === '{') return this.accept('{{') ? { B: this.lob() } : this.struct(depth);
      if (first === '[') return this.list(depth, annotations);
      if (first === '(') return this.sexp(depth);
      const string = this.string();
      if (string !== undefined) return { S: string };
      const numeric = this.match(NUMERIC);
      if (numeric !== undefined) return this.number(numeric);
      const word = this.match(IDENTIFIER);
      if (word === 'null') this.match(NULL_TYPE);
      if (word === 'true' || word === 'false') return { BOOL: word === 'true' };
      if (word === 'null' || word === 'nan') return word === 'nan' ? this.reject('the float nan') : NULL;
      const symbol = this.symbol(word, 'a value');
      this.peek();
      if (!this.accept('::')) return symbol === null ? this.reject('a symbol without text') : { S: symbol };
      annotations.push(symbol ?? '');
    }
  }

  private struct(depth: number): AttributeValue {
    const fields = new Map<string, AttributeValue>();
    this.elements('}', () => {
      const string = this.string();
      const word = string === undefined ? this.match(IDENTIFIER) : undefined;
      if (word !== undefined && KEYWORDS.includes(word)) throw new IonSyntaxError(`the field name ${word} must be quoted`);
      const name = string ?? this.symbol(word, 'a field name');
      if (this.peek() !== ':') this.fail('a colon');
      this.offset += 1;
      if (name === null) this.reject('a field name without text');
      else if (fields.has(name)) this.reject(`the duplicate field ${JSON.stringify(name.slice(0, 60))}`);
      fields.set(name ?? '', this.value(depth + 1));
    });
    return { M: Object.fromEntries(fields) };
  }

  private list(depth: number, annotations: readonly string[]): AttributeValue {
    const elements: AttributeValue[] = [];
    this.elements(']', () => elements.push(this.value(depth + 1)));
    const type = annotations.find((name) => /^\$dynamodb_[SNB]S$/.test(name))?.at(-2);
    if (type === undefined) return { L: elements };
    const members = elements.map((element) => element[type]);
    return members.includes(undefined) ? this.reject(`a $dynamodb_${type}S set with another type`) : { [`${type}S`]: members };
  }

  private elements(closing: string, read: () => void): void {
    this.offset += 1;
    while (this.peek() !== closing) {
      read();
      if (this.peek() !== closing && !this.accept(',')) this.fail(`a comma or ${closing}`);
    }
    this.offset += 1;
  }

  /** Parsed only to find its end. */
  private sexp(depth: number): AttributeValue {
    const rejected = this.reject('an S-expression');
    this.offset += 1;
    while (this.peek() !== ')') if (this.match(OPERATOR) === undefined) this.value(depth + 1);
    this.offset += 1;
    return rejected;
  }

  private number(token: string): AttributeValue {
    this.spend(token.length);
    if (token.endsWith('inf')) return this.reject(`the float ${token}`);
    if (/^\d{4}(?:T|-\d\d)/.test(token)) return this.reject('a timestamp');
    // An underscore can separate two digits.
    const digits = token.replace(/^-?0x/i.test(token) ? /(?<=[\da-f])_(?=[\da-f])/gi : /(?<=\d)_(?=\d)/g, '');
    const [, sign, radix] = RADIX.exec(digits) ?? [];
    if (radix !== undefined) return { N: `${sign}${BigInt(radix)}` };
    const [, integer, fraction, kind = '', exponent] = DECIMAL.exec(digits) ?? [];
    if (integer === undefined) throw new IonSyntaxError(`invalid number ${token.slice(0, 40)}`);
    const text = `${integer}${fraction ? `.${fraction}` : ''}${exponent === undefined ? '' : `e${exponent}`}`;
    // A float is a double, whatever digits it is written with. A zero can have any exponent.
    const isDouble = kind.toLowerCase() === 'e' || !/[1-9]/.test(`${integer}${fraction ?? ''}`);
    return { N: isDouble && Number.isFinite(Number(text)) ? String(Number(text)) : text };
  }

  /** A blob or clob, as base64. Comments are not allowed in it. */
  private lob(): string {
    this.match(WHITESPACE);
    const clob = this.string(() => this.match(WHITESPACE));
    if (clob !== undefined && /[\u0100-\uffff]/.test(clob)) throw new IonSyntaxError('a clob can only contain bytes');
    const base64 = clob === undefined ? this.match(BASE64)!.replace(/\s+/g, '') : btoa(clob);
    this.spend(base64.length);
    this.match(WHITESPACE);
    if (!this.accept('}}')) this.fail('}}');
    if (base64.length % 4 !== 0 || !/^[^=]*={0,2}$/.test(base64)) throw new IonSyntaxError('invalid base64');
    return base64;
  }

  /** A string; undefined if there is none here. Adjacent long strings are one string. */
  private string(skip: () => unknown = () => this.peek()): string | undefined {
    if (this.accept('"')) return this.checked(this.quoted('"'));
    let text: string | undefined;
    for (; this.accept("'''"); skip()) text = (text ?? '') + this.quoted("'''");
    return text === undefined ? undefined : this.checked(text);
  }

  /** The text of a quoted symbol, or of `word` if one was read; null if the text is unknown. */
  private symbol(word: string | undefined, expected: string): string | null {
    if (word === undefined) return this.accept("'") ? this.checked(this.quoted("'")) : this.fail(expected);
    const text = /^\$\d+$/.test(word) ? this.symbolText(Number(word.slice(1))) : word;
    if (text === undefined) throw new IonSyntaxError(`the symbol ${word.slice(0, 40)} is not in the symbol table`);
    this.spend(text?.length ?? 0);
    return text;
  }

  private quoted(quote: string): string {
    const parts: string[] = [];
    for (let joined = ''; ;) {
      if (parts.push(this.match(PLAIN_RUN)!) > PARTS_MAX) joined += parts.splice(0).join('');
      if (this.accept(quote)) return joined + parts.join('');
      this.spend(1);
      const character = this.text.charAt(this.offset);
      if (character === '') this.failAtEnd('a string');
      if (character === '\\') parts.push(this.escape());
      else if (character === '"' || character === "'") parts.push(this.text.charAt(this.offset++));
      else if (quote.length === 1) throw new IonSyntaxError('a string is not closed in its line');
      else parts.push(this.match(/\r\n?|\n/y) ? '\n' : '');
    }
  }

  private escape(): string {
    ESCAPE.lastIndex = this.offset;
    const [sequence, byte, unit, point, newline, character] = ESCAPE.exec(this.text) ?? this.fail('an escape sequence');
    this.offset += sequence.length;
    if (newline !== undefined) return '';
    if (character !== undefined) return ESCAPED[character] ?? character;
    return String.fromCodePoint(Number.parseInt((byte ?? unit ?? point)!, 16));
  }

  private checked(text: string): string {
    this.spend(text.length);
    if (/\p{Cs}/u.test(text)) this.reject('an unpaired surrogate');
    return text;
  }

  private spend(characters: number): void {
    this.size += characters;
    if (this.size > RECORD_CHARACTERS_MAX) throw new IonSizeError();
  }

  /** Parsing continues, so that only this item is lost. */
  private reject(what: string): AttributeValue {
    this.unsupported ??= what;
    return NULL;
  }

  private accept(token: string): boolean {
    if (!this.text.startsWith(token, this.offset)) return false;
    this.offset += token.length;
    return true;
  }

  private match(pattern: RegExp): string | undefined {
    pattern.lastIndex = this.offset;
    if (!pattern.test(this.text)) return undefined;
    const start = this.offset;
    this.offset = pattern.lastIndex;
    return this.text.slice(start, this.offset);
  }

  private fail(expected: string): never {
    const found = this.text.slice(this.offset, this.offset + 20).split(/[\r\n]/)[0];
    throw new IonSyntaxError(`expected ${expected}, found ${found ? JSON.stringify(found) : 'the end of the input'}`);
  }

  private failAtEnd(what: string): never {
    this.offset = this.text.length;
    throw new IonSyntaxError(`${what} is not closed. The file may be truncated`);
  }
}
