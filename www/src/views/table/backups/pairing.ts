// Finds what differs between a table of today and the same table of the past, while both are read page by page.
import type { Item } from '../../../backend/backend.js';
import { isSameContent } from '../../../data/kv.js';
import { keyOf, type TableDescription } from '../../../data/table.js';

export type Side = 'was' | 'is';

/** An item that is not what it was. */
export interface Found {
  readonly key: Item;
  /** What it was like; undefined if it was not there. */
  readonly was: Item | undefined;
  readonly is: Item | undefined;
}

interface Waiting {
  readonly side: Side;
  readonly item: Item;
  /** How many items of its side came before it. */
  readonly place: number;
}

/**
 * Both sides are read in the same order. So most items meet their other half at once, and an item that does not is on one side only as soon as
 * later ones have met.
 */
export class Pairing {
  readonly #table: TableDescription;
  readonly #waiting = new Map<string, Waiting>();
  readonly #found = new Map<string, Found>();
  readonly #read = { was: 0, is: 0 };
  readonly #met = { was: -1, is: -1 };
  readonly #ended = { was: false, is: false };

  constructor(table: TableDescription) {
    this.#table = table;
  }

  /** What differs so far. */
  get found(): readonly Found[] {
    return [...this.#found.values()];
  }

  /** How many items were read of a side. */
  read(side: Side): number {
    return this.#read[side];
  }

  hasEnded(side: Side): boolean {
    return this.#ended[side];
  }

  add(side: Side, items: readonly Item[], isLast: boolean): void {
    for (const item of items) this.#addOne(side, item);
    this.#ended[side] = isLast;
  }

  #addOne(side: Side, item: Item): void {
    const key = keyOf(this.#table, item);
    const name = JSON.stringify(key);
    const place = this.#read[side];
    this.#read[side] += 1;
    const other = this.#waiting.get(name);
    const known = this.#found.get(name);
    const half = other?.item ?? known?.[side === 'was' ? 'is' : 'was'];
    if (half === undefined) {
      this.#waiting.set(name, { side, item, place });
      return;
    }
    this.#waiting.delete(name);
    this.#found.delete(name);
    if (other !== undefined) {
      this.#met[side] = place;
      this.#met[other.side] = Math.max(this.#met[other.side], other.place);
    }
    if (isSameContent(this.#table, half, item)) return;
    this.#found.set(name, side === 'was' ? { key, was: item, is: half } : { key, was: half, is: item });
  }

  /** Takes those for found that wait for nothing any more. */
  settle(): void {
    for (const [name, { side, item, place }] of this.#waiting) {
      if (place > this.#met[side] && !this.#ended[side === 'was' ? 'is' : 'was']) continue;
      this.#waiting.delete(name);
      const key = keyOf(this.#table, item);
      this.#found.set(name, side === 'was' ? { key, was: item, is: undefined } : { key, was: undefined, is: item });
    }
  }

  /** The sides to read on: both, or only the one that lags behind. */
  next(): readonly Side[] {
    const sides = (['was', 'is'] as const).filter((side) => !this.#ended[side]);
    if (sides.length < 2) return sides;
    const ahead = { was: 0, is: 0 };
    for (const { side } of this.#waiting.values()) ahead[side] += 1;
    return ahead.was === ahead.is ? sides : [ahead.was < ahead.is ? 'was' : 'is'];
  }
}
