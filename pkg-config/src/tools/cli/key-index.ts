// Finds repeated primary keys in a file. It keeps a 64-bit hash of each key, outside the JavaScript heap.
import type { Item } from '../../base/formats/item.js';
import { significand } from '../../base/formats/numbers.js';

/** A slot holds the two halves of a hash and the item's position plus one, which is zero in an empty slot. */
const SLOT = 3;

export class KeyIndex {
  private slots = new Int32Array(SLOT * 2 ** 10);
  private size = 0;

  constructor(private readonly keys: readonly string[]) {}

  /** Records the position of an item, and returns the position of the last item with the same key. */
  add(item: Item, position: number): number | undefined {
    let low = 0x011c9dc5;
    let high = 0x1747b28c;
    for (const key of this.keys) {
      const { S, N, B } = item[key]!;
      const text = typeof N === 'string' ? canonicalNumber(N) : String(S ?? B);
      // The last round mixes in a terminator that no character equals.
      for (let offset = 0; offset <= text.length; offset += 1) {
        const code = offset < text.length ? text.charCodeAt(offset) : 0x10000;
        low = Math.imul(low ^ code, 0x9e3779b1);
        low ^= low >>> 15;
        high = Math.imul(high ^ code, 0x85ebca77);
        high ^= high >>> 13;
      }
    }
    const previous = this.put(low, high, position + 1);
    if (previous > 0) return previous - 1;
    this.size += 1;
    if (this.size * SLOT > this.slots.length * 0.75) this.grow();
    return undefined;
  }

  /** Open addressing with linear probing. Returns the slot's previous value. */
  private put(low: number, high: number, value: number): number {
    const { slots } = this;
    let at = (low & (slots.length / SLOT - 1)) * SLOT;
    while (slots[at + 2] !== 0 && (slots[at] !== low || slots[at + 1] !== high)) at = (at + SLOT) % slots.length;
    const previous = slots[at + 2]!;
    slots[at] = low;
    slots[at + 1] = high;
    slots[at + 2] = value;
    return previous;
  }

  private grow(): void {
    const old = this.slots;
    this.slots = new Int32Array(old.length * 2);
    for (let at = 0; at < old.length; at += SLOT) if (old[at + 2] !== 0) this.put(old[at]!, old[at + 1]!, old[at + 2]!);
  }
}

/** The same string for equal numbers, such as `10`, `10.0` and `1e1`. */
function canonicalNumber(text: string): string {
  if (/^-?[1-9]\d*$/.test(text)) return text;
  const { digits, exponent } = significand(text);
  const isInteger = exponent >= digits.length - 1 && exponent <= 125;
  const magnitude = isInteger ? digits.padEnd(exponent + 1, '0') : `${digits}e${exponent}`;
  return text.startsWith('-') && digits !== '' ? `-${magnitude}` : magnitude;
}
