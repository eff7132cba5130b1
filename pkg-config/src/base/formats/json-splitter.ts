// Splits a stream of text into JSON values: the elements of an array, JSON Lines, or concatenated values.
import { FileError } from './file-error.js';
import { DEPTH_MAX, parseJson, TOO_DEEP } from './json.js';
import { LINE_CHARACTERS_MAX } from './json-line.js';
import { RECORD_CHARACTERS_MAX, recordTooLong, retryLength } from './limits.js';
import { countNewlines } from './text.js';

/** The text of a value, which need not be valid JSON, and the line in which it starts. */
export interface JsonText {
  readonly text: string;
  readonly line: number;
  /** After a syntax error in an array, the start of the next element is unknown. */
  readonly isInArray: boolean;
  /** The result of the `LineParser`, if it took the text. */
  readonly value?: unknown;
}

/** An array of items in an object: its offset, and the number of objects around it. */
export interface WrappedArray {
  readonly offset: number;
  readonly depth: number;
}

/** Finds the array in an object that only wraps it. With `isPrefix`, the text is the start of the object. */
export type ArrayFinder = (text: string, isPrefix: boolean) => WrappedArray | undefined;

/** Parses an object that fills its line, which saves the search for its end. Returns undefined to leave it to that search. */
export type LineParser = (text: string) => unknown;

/** A wrapper that is longer than this is recognised by its prefix, so that it need not fit into memory. */
const WRAPPER_CHARACTERS = 4 * 2 ** 20;

const STRUCTURE = /["{}[\]\n]/g;
const STRING_SPECIAL = /["\\\n]/g;
/** The end of a token that is not an object, array or string: inside an array, and outside of one. */
const ELEMENT_END = /[\s,\]]/g;
const JUNK_END = /[\n{[]/g;
/** A Markdown code fence, copied along with the text. */
const FENCE = /^`+\w*\s*$/;

export class JsonSplitter {
  private text = '';
  /** Where scanning continues. */
  private offset = 0;
  private line = 1;
  /** The current value: where it starts, and its open brackets. */
  private start = -1;
  private startLine = 1;
  private open: string[] = [];
  private inString = false;
  /** True once the value is too long for a short wrapper, and its prefix has been examined. */
  private isLong = false;
  private isInArray = false;
  /** The current wrapper's text before its array. */
  private wrapper: string | undefined;
  private wrapperDepth = 0;
  private retryAt = 0;
  /** The last line that was examined for the `LineParser`. */
  private triedLine = 0;

  constructor(
    private readonly findArray: ArrayFinder = () => undefined,
    private readonly parseLine?: LineParser,
  ) {}

  /** Yields the values that are complete. Consume them before the next call. @throws FileError */
  *push(chunk: string): Generator<JsonText> {
    this.text += chunk;
    if (this.text.length < this.retryAt) return;
    yield* this.read(false);
    const consumed = this.start < 0 ? this.offset : this.start;
    this.text = this.text.slice(consumed);
    this.offset -= consumed;
    if (this.start >= 0) this.start = 0;
    if (this.text.length > RECORD_CHARACTERS_MAX) throw recordTooLong(this.startLine, 'the value that starts here');
    this.retryAt = retryLength(this.text.length);
  }

  /** Yields the remaining values. @throws FileError if an array is not closed */
  *end(): Generator<JsonText> {
    yield* this.read(true);
    if (this.isInArray) throw new FileError(this.line, 'the array is not closed. The file may be truncated');
  }

  private *read(isLast: boolean): Generator<JsonText> {
    while (this.start >= 0 || this.findStart()) {
      const whole = this.takeLine();
      if (whole !== undefined) {
        yield whole;
        continue;
      }
      const end = this.findEnd();
      const isTruncated = end === undefined && isLast;
      if (isTruncated && (this.isInArray || this.wrapper !== undefined))
        throw new FileError(this.startLine, 'the value that starts here is not closed. The file may be truncated');
      if (end === undefined && !isLast) {
        if (this.isLong || this.text.length - this.start <= WRAPPER_CHARACTERS) break;
        this.isLong = true;
        this.enterWrapper(this.text.slice(this.start), true);
        continue;
      }
      const text = this.text.slice(this.start, end);
      if (this.enterWrapper(text, false)) continue;
      if (this.wrapper !== undefined && !this.isInArray) this.leaveWrapper(this.wrapper + text);
      else if (!FENCE.test(text)) yield { text, line: this.startLine, isInArray: this.isInArray };
      this.offset = this.start + text.length;
      this.start = -1;
    }
  }

  /** Takes the current value if it is the rest of its line, apart from a comma. */
  private takeLine(): JsonText | undefined {
    const { text, start, startLine: line, isInArray } = this;
    if (this.parseLine === undefined || line === this.triedLine || this.offset > start || text[start] !== '{') return undefined;
    this.triedLine = line;
    let end = text.indexOf('\n', start);
    if (text[end - 1] === '\r') end -= 1;
    if (text[end - 1] === ',') end -= 1;
    if (text[end - 1] !== '}' || end - start > LINE_CHARACTERS_MAX) return undefined;
    const content = text.slice(start, end);
    const value = this.parseLine(content);
    if (value === undefined) return undefined;
    this.offset = end;
    this.start = -1;
    return { text: content, line, isInArray, value };
  }

  /** Continues in the array of the current value, if that is a wrapper. */
  private enterWrapper(text: string, isPrefix: boolean): boolean {
    const array =
      this.isInArray || this.wrapper !== undefined || !text.startsWith('{') ? undefined : this.findArray(text, isPrefix);
    if (array === undefined) return false;
    this.wrapper = text.slice(0, array.offset + 1);
    this.wrapperDepth = array.depth;
    this.line = this.startLine + countNewlines(this.wrapper);
    this.offset = this.start + array.offset + 1;
    this.start = -1;
    this.isInArray = true;
    return true;
  }

  /** Checks a wrapper without its elements: what follows the array must not hold more items. */
  private leaveWrapper(emptied: string): void {
    const array = (this.wrapper as string).length;
    this.wrapper = undefined;
    try {
      parseJson(emptied);
      if (this.findArray(`${emptied.slice(0, array)}{}${emptied.slice(array)}`, false)?.offset === array - 1) return;
    } catch (error) {
      throw new FileError(this.startLine, `the object around the array is not valid JSON: ${(error as Error).message}`);
    }
    throw new FileError(this.startLine, 'the object around the array has other fields, which may contain more items');
  }

  /** Advances to the start of the next value. Returns false if there is none yet. */
  private findStart(): boolean {
    for (; this.offset < this.text.length; this.offset += 1) {
      const character = this.text.charAt(this.offset);
      if (character === '\n') this.line += 1;
      if (character === '\n' || character === ' ' || (character !== '{' && /[\s,]/.test(character))) continue;
      const isArrayEnd = this.isInArray && character === ']';
      if (isArrayEnd || (!this.isInArray && character === '[')) {
        this.isInArray = !isArrayEnd;
        if (this.wrapper === undefined) continue;
      }
      this.start = this.offset;
      this.startLine = this.line;
      this.inString = false;
      this.isLong = false;
      // The remainder of a wrapper is scanned like a value.
      this.open = isArrayEnd ? [...'{'.repeat(this.wrapperDepth), '['] : [];
      return true;
    }
    return false;
  }

  /** The end offset of the current value; undefined if it is incomplete. An invalid value ends where a new line starts another. */
  private findEnd(): number | undefined {
    if (this.open.length === 0 && !/["{[]/.test(this.text.charAt(this.start))) {
      const end = this.isInArray ? ELEMENT_END : JUNK_END;
      end.lastIndex = this.start + 1;
      return end.exec(this.text)?.index;
    }
    for (;;) {
      const next = this.inString ? STRING_SPECIAL : STRUCTURE;
      next.lastIndex = this.offset;
      // Unlike exec(), test() allocates nothing.
      if (!next.test(this.text)) {
        this.offset = this.text.length;
        return undefined;
      }
      const index = next.lastIndex - 1;
      const character = this.text.charAt(index);
      if (character === '\\') {
        // The escaped character may be in the next chunk.
        this.offset = index;
        if (index + 1 >= this.text.length) return undefined;
        this.offset += this.text.charAt(index + 1) === '\n' ? 1 : 2;
        continue;
      }
      if (character === '\n' ? this.inString : character === '{' && this.isNextValue(index)) return index;
      this.offset = index + 1;
      if (character === '\n') this.line += 1;
      else if (character === '"') this.inString = !this.inString;
      else if (character === '{' || character === '[') this.open.push(character);
      else this.open.pop();
      if (this.open.length > DEPTH_MAX) throw new FileError(this.line, TOO_DEEP);
      if (this.open.length === 0 && !this.inString) return this.offset;
    }
  }

  /** Whether a brace starts a line at a point where the current value cannot continue with one. */
  private isNextValue(index: number): boolean {
    if (this.open.length === 0 || this.isInArray || this.text.charAt(index - 1) !== '\n') return false;
    const before = this.text.slice(this.start, index).trimEnd().at(-1);
    return before !== ':' && before !== '[' && !(before === ',' && this.open.at(-1) === '[');
  }
}
