// Finds repeated primary keys in a file. It keeps a 64-bit hash of each key, outside the JavaScript heap.
import type { Item } from './item.js';
import { keyText } from './item-equality.js';

/** Where a file has an item. */
export interface FilePlace {
  /** The number of earlier items in the file. */
  readonly position: number;
  readonly line: number;
}

/** A slot holds the two halves of a hash, the item's position plus one, which is zero in an empty slot, and its line. */
const SLOT = 4;

export class KeyIndex {
  private slots = new Int32Array(SLOT * 2 ** 10);
  private size = 0;

  constructor(private readonly keys: readonly string[]) {}

  /** Records the place of an item, and returns that of the last item with the same key. */
  add(item: Item, position: number, line: number): FilePlace | undefined {
    let low = 0x011c9dc5;
    let high = 0x1747b28c;
    for (const key of this.keys) {
      const text = keyText(item[key]!);
      // The last round mixes in a terminator that no character equals.
      for (let offset = 0; offset <= text.length; offset += 1) {
        const code = offset < text.length ? text.charCodeAt(offset) : 0x10000;
        low = Math.imul(low ^ code, 0x9e3779b1);
        low ^= low >>> 15;
        high = Math.imul(high ^ code, 0x85ebca77);
        high ^= high >>> 13;
      }
    }
    const { slots } = this;
    const at = this.find(low, high);
    const earlier = slots[at + 2] === 0 ? undefined : { position: slots[at + 2]! - 1, line: slots[at + 3]! };
    this.fill(at, low, high, position + 1, line);
    if (earlier !== undefined) return earlier;
    this.size += 1;
    if (this.size * SLOT > this.slots.length * 0.75) this.grow();
    return undefined;
  }

  /** Open addressing with linear probing. Returns the offset of the hash's slot, or of an empty one. */
  private find(low: number, high: number): number {
    const { slots } = this;
    const mask = slots.length - 1;
    let at = (low * SLOT) & mask;
    while (slots[at + 2] !== 0 && (slots[at] !== low || slots[at + 1] !== high)) at = (at + SLOT) & mask;
    return at;
  }

  private fill(at: number, low: number, high: number, ordinal: number, line: number): void {
    const { slots } = this;
    slots[at] = low;
    slots[at + 1] = high;
    slots[at + 2] = ordinal;
    slots[at + 3] = line;
  }

  private grow(): void {
    const old = this.slots;
    this.slots = new Int32Array(old.length * 2);
    for (let at = 0; at < old.length; at += SLOT)
      if (old[at + 2] !== 0) this.fill(this.find(old[at]!, old[at + 1]!), old[at]!, old[at + 1]!, old[at + 2]!, old[at + 3]!);
  }
}
