// Follows the chain of checksums from a root to its catalog, and from there to the heads of the segments. The engine does not expose them.
// docs/internals/storage-format.md has the grammar.
import type { Location } from '../../database/engine/stored-format.js';

/** The first `length` bytes of a segment or a catalog have this CRC-32C. */
export interface Link {
  readonly location: Location;
  readonly length: number;
  readonly checksum: number;
}

const CATALOG_TAG = 3;
const SUMS = 4;

type Rule = 'catalog' | 'trees' | 'base' | 'tier' | 'backfill' | 'log' | 'run';

/** The fields that lead to runs, by their tags: the rule of each, and the varints before it. Record n has the tag 2n + 1. */
const GRAMMAR: Record<Exclude<Rule, 'run'>, Record<number, readonly [rule: Rule, varints?: number]>> = {
  catalog: { 45: ['trees', 1], 47: ['log', 1], 49: ['log', 2], 57: ['base', 1] },
  trees: { 1: ['base'], 3: ['base', 1], 5: ['base', 1], 7: ['base'] },
  base: { 1: ['tier'], 3: ['backfill'] },
  tier: { 1: ['run'], 3: ['run'] },
  backfill: { 1: ['base'], 3: ['tier'], 7: ['log', 1] },
  log: { 1: ['run'] },
};

/** It reads zeros beyond the end, which give links that match nothing. */
class Decoder {
  #at = 0;

  constructor(private readonly input: Uint8Array) {}

  get hasMore(): boolean {
    return this.#at < this.input.length;
  }

  varint(): number {
    for (let value = 0, scale = 1; ; scale *= 128) {
      const byte = this.input[this.#at++] ?? 0;
      value += (byte & 127) * scale;
      if (byte < 128) return value;
    }
  }

  skip(varints = 0): this {
    for (let count = 0; count < varints; count += 1) this.varint();
    return this;
  }

  bytes(): Decoder {
    const length = this.varint();
    this.#at += length;
    return new Decoder(this.input.subarray(this.#at - length, this.#at));
  }

  location(): Location {
    const location: Location = [this.varint(), this.varint(), this.varint(), this.varint(), this.varint()];
    this.skip(1);
    return location;
  }
}

/** `fields` are those of a root. */
export function catalogLink(fields: Uint8Array): Link | undefined {
  for (const input = new Decoder(fields); input.hasMore;) {
    const [tag, content] = [input.varint(), input.bytes()];
    if (tag !== CATALOG_TAG) continue;
    const location = content.location();
    return { location, length: location[3], checksum: content.varint() };
  }
  return undefined;
}

/** `records` are those of a catalog. */
export const headLinks = (records: Uint8Array): Iterable<Link> => linksIn('catalog', new Decoder(records));

function* linksIn(rule: Rule, input: Decoder): Iterable<Link> {
  while (input.hasMore) {
    if (rule === 'run') {
      yield { location: input.location(), length: input.varint(), checksum: input.varint() };
      input.bytes();
      input.skip(SUMS);
    } else {
      const [field, content] = [GRAMMAR[rule][input.varint()], input.bytes()];
      if (field !== undefined) yield* linksIn(field[0], content.skip(field[1]));
    }
  }
}
