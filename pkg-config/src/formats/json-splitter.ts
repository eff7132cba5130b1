// Splits a text into its JSON values while it arrives: the elements of a list, one value a line, or values in a row.
import { FileError } from './file-error.js';
import { parseJson } from './json.js';
import { newlines } from './text.js';

/** The text of a value, which need not be valid JSON, and the line in which it begins. */
export interface JsonText {
  readonly text: string;
  readonly line: number;
  /** After a syntax error in a list, the following values cannot be told from parts of this one. */
  readonly isInList: boolean;
}

/** If an object only wraps a list of values, returns the offset of that list. The text may be just the beginning of the object. */
export type ListFinder = (text: string) => number | undefined;

/** The longest value: an item has 400 KB, and each of its bytes can take six characters, or an indented line. */
const CHARACTERS_MAX = 16 * 2 ** 20;
/** A wrapper that is longer than this is recognised by its beginning, so that it need not fit into memory. */
const WRAPPER_CHARACTERS = 4 * 2 ** 20;

const OUTSIDE = /["{}[\]\n]/g;
const INSIDE = /["\\\n]/g;
/** What ends text that is no object, list or string: in a list, and outside of one. */
const ELEMENT_END = /[\s,\]]/g;
const STRAY_END = /[\n{[]/g;
/** Text that is copied from a chat or a README has a line of ``` above and below. */
const FENCE = /^`+\w*\s*$/;

/** Finds the values of a text that comes in chunks. */
export class JsonValues {
  private text = '';
  /** Where scanning continues. */
  private at = 0;
  private line = 1;
  /** The current value: where it began, and its open brackets. */
  private start = -1;
  private startLine = 1;
  private open: string[] = [];
  private inString = false;
  /** True once the value is too long for a short wrapper, and its beginning has been examined. */
  private isLong = false;
  private isInList = false;
  /** The current wrapper's text before its list. */
  private wrapper: string | undefined;

  constructor(private readonly listIn: ListFinder = () => undefined) {}

  /** The values that are complete with this chunk. @throws FileError */
  push(chunk: string): JsonText[] {
    this.text += chunk;
    const found = this.read(false);
    const kept = this.start < 0 ? this.at : this.start;
    this.text = this.text.slice(kept);
    this.at -= kept;
    if (this.start >= 0) this.start = 0;
    if (this.text.length > CHARACTERS_MAX)
      throw new FileError(this.startLine, 'the value that begins here is too long for an item');
    return found;
  }

  /** The last values. @throws FileError if a list is not closed */
  end(): JsonText[] {
    const found = this.read(true);
    if (this.isInList) throw new FileError(this.line, 'the list has no end. Is the file complete?');
    return found;
  }

  private read(isLast: boolean): JsonText[] {
    const found: JsonText[] = [];
    while (this.start >= 0 || this.begin()) {
      const end = this.finish();
      const isCutOff = end === undefined && isLast;
      if (isCutOff && (this.isInList || this.wrapper !== undefined))
        throw new FileError(this.startLine, 'the value that begins here has no end. Is the file complete?');
      if (end === undefined && !isLast) {
        if (this.isLong || this.text.length - this.start <= WRAPPER_CHARACTERS) break;
        this.isLong = true;
        this.enter(this.text.slice(this.start));
        continue;
      }
      const text = this.text.slice(this.start, end);
      if (this.enter(text)) continue;
      if (this.wrapper !== undefined && !this.isInList) this.leave(this.wrapper + text);
      else if (!FENCE.test(text)) found.push({ text, line: this.startLine, isInList: this.isInList });
      this.at = this.start + text.length;
      this.start = -1;
    }
    return found;
  }

  /** Continues in the list of the current value, if that is a wrapper. */
  private enter(text: string): boolean {
    const list = this.isInList || this.wrapper !== undefined || !text.startsWith('{') ? undefined : this.listIn(text);
    if (list === undefined) return false;
    this.wrapper = text.slice(0, list + 1);
    this.line = this.startLine + newlines(this.wrapper);
    this.at = this.start + list + 1;
    this.start = -1;
    this.isInList = true;
    return true;
  }

  /** Checks a wrapper without its elements: what follows the list must not hold more items. */
  private leave(emptied: string): void {
    const list = (this.wrapper as string).length;
    this.wrapper = undefined;
    try {
      parseJson(emptied);
      if (this.listIn(`${emptied.slice(0, list)}{}${emptied.slice(list)}`) !== undefined) return;
    } catch (error) {
      throw new FileError(this.startLine, `the object around the list is not valid JSON: ${(error as Error).message}`);
    }
    throw new FileError(this.startLine, 'the object around the list has more than this list of items');
  }

  /** Moves to the beginning of the next value. False if there is none yet. */
  private begin(): boolean {
    for (; this.at < this.text.length; this.at += 1) {
      const character = this.text.charAt(this.at);
      if (character === '\n') this.line += 1;
      if (/[\s,]/.test(character)) continue;
      const isListEnd = this.isInList && character === ']';
      if (isListEnd || (!this.isInList && character === '[')) {
        this.isInList = !isListEnd;
        if (this.wrapper === undefined) continue;
      }
      this.start = this.at;
      this.startLine = this.line;
      this.inString = false;
      this.isLong = false;
      // The remainder of a wrapper is scanned like a value.
      this.open = isListEnd ? ['{', '['] : [];
      return true;
    }
    return false;
  }

  /** Where the current value ends; undefined if that has not arrived yet. A broken value ends where the next line begins another. */
  private finish(): number | undefined {
    if (this.open.length === 0 && !/["{[]/.test(this.text.charAt(this.start))) {
      const end = this.isInList ? ELEMENT_END : STRAY_END;
      end.lastIndex = this.start + 1;
      return end.exec(this.text)?.index;
    }
    for (;;) {
      const next = this.inString ? INSIDE : OUTSIDE;
      next.lastIndex = this.at;
      const match = next.exec(this.text);
      if (match === null) {
        this.at = this.text.length;
        return undefined;
      }
      const { index, 0: character } = match;
      if (character === '\\') {
        // The escaped character may be in the next chunk.
        this.at = index;
        if (index + 1 >= this.text.length) return undefined;
        this.at += this.text.charAt(index + 1) === '\n' ? 1 : 2;
        continue;
      }
      if (character === '\n' ? this.inString : character === '{' && this.isNextValue(index)) return index;
      this.at = index + 1;
      if (character === '\n') this.line += 1;
      else if (character === '"') this.inString = !this.inString;
      else if (character === '{' || character === '[') this.open.push(character);
      else this.open.pop();
      if (this.open.length === 0 && !this.inString) return this.at;
    }
  }

  /** Whether a brace begins a line at a point where the current value cannot continue with one. */
  private isNextValue(index: number): boolean {
    if (this.open.length === 0 || this.isInList || this.text.charAt(index - 1) !== '\n') return false;
    const before = this.text.slice(this.start, index).trimEnd().at(-1);
    return before !== ':' && before !== '[' && !(before === ',' && this.open.at(-1) === '[');
  }
}
