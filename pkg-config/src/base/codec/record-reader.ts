// Readers made for one shape of map. Items of one table mostly have the same attributes in the same order; an object literal with
// those names makes such an object in one go, where assigning member by member grows it step by step through V8's slowest kind of
// store. Literals are code, so a reader is made by evaluating one: on Node, Bun and Deno, and nowhere else. A page's content security
// policy would report the attempt, and Workers forbid it. There, and where Node itself was told to refuse, maps are read member by member.
// The protobuf and MessagePack libraries have long done the same.

import { mask, type NamePlace, word } from './names.js';

/** What a reader reads from: a decoder that stands before a map's count. */
export interface RecordSource {
  readonly view: DataView;
  /** The last address at which eight bytes can be read. */
  readonly wordsEnd: number;
  at: number;
  /** Reads how many members there are. */
  count(): number;
  /** Reads the value of a name. */
  value(name: NamePlace): unknown;
}

/** Reads a map of one shape; undefined, having read a part of it, when the map has another. */
export type RecordReader = (source: RecordSource) => Record<string, unknown> | undefined;

/** Maps of one shape in a row, at one place, before a reader is made for it: what it costs is then worth it. */
const alikeMin = 8;
/** A longer literal is no faster. */
const namesMax = 64;
/** Readers a decoder makes. */
const readersMax = 256;

const evaluates = /* @__PURE__ */ ((): boolean => {
  const versions = (globalThis as { process?: { versions?: { node?: string } } }).process?.versions;
  return versions?.node !== undefined;
})();

/** The readers of one decoder: when to make one, and when to let one go. */
export class RecordReaders {
  private left: number;

  /** `repeatable`: whether a value may be read again, which a reader that misses has the decoder do. */
  constructor(repeatable: boolean) {
    this.left = evaluates && repeatable ? readersMax : 0;
  }

  /** Told that a map inside `place` was read member by member: whether its names were those expected, and how many. */
  learn(place: NamePlace, asExpected: boolean, count: number): void {
    place.alike = asExpected ? place.alike + 1 : 0;
    if (place.alike < alikeMin << place.misses || this.left === 0 || count > namesMax) return;
    place.alike = 0;
    place.reader = this.make(place, count);
    if (place.reader === undefined) this.missed(place);
    else this.left--;
  }

  /** Lets go of a reader whose shape was not met, or could not be had; the next try at this place has to wait twice as long. */
  missed(place: NamePlace): void {
    place.reader = undefined;
    place.misses = Math.min(place.misses + 1, 20);
  }

  private make(place: NamePlace, count: number): RecordReader | undefined {
    const names: NamePlace[] = [];
    for (let name = place.first; names.length < count; name = name.next) names.push(name);
    // In a literal it would be the object's prototype.
    if (names.some(({ name }) => name === '__proto__')) return undefined;
    try {
      return new Function(...names.map((_, i) => `name${i}`), source(names))(...names) as RecordReader;
    } catch {
      this.left = 0;
      return undefined;
    }
  }
}

/** The code that compares a name and its length with constants, four bytes at a time, and skips them. */
function skipName(name: Uint8Array): string {
  const bytes = Uint8Array.of(name.length, ...name);
  const offsets = Array.from({ length: Math.ceil(bytes.length / 4) }, (_, index) => 4 * index);
  const differs = (offset: number): string =>
    `(view.getInt32(at + ${offset}, true) & ${mask(bytes.length - offset, 4)}) !== ${word(bytes, offset, 4)}`;
  const conditions = [`at + ${offsets.at(-1)! - 4} > wordsEnd`, ...offsets.map(differs)];
  return `at = source.at; if (${conditions.join(' || ')}) return; source.at = at + ${bytes.length};`;
}

/** The code of a function that gives the reader. Names get into it as JSON strings, which are string literals. */
function source(names: NamePlace[]): string {
  const reads = names.map(({ bytes }, i) => `${skipName(bytes)} const value${i} = source.value(name${i});`);
  const members = names.map(({ name }, i) => `${JSON.stringify(name)}: value${i}`);
  return `return (source) => {
    if (source.count() !== ${names.length}) return;
    const { view, wordsEnd } = source;
    let at;
    ${reads.join('\n    ')}
    return { ${members.join(', ')} };
  };`;
}
