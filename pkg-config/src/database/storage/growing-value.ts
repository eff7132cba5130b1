import { joined } from '../../base/bytes.js';

/**
 * The value that has grown last, in a storage without appending: there, a value is written anew with all that was added. So many small
 * additions take the place of one value, not of many.
 */
export class GrowingValue {
  #last: { readonly key: string; readonly bytes: Uint8Array } | undefined;

  /** The whole value with `added` at its end. Undefined if another value has grown since: what is stored has to be read then. */
  grow(key: string, added: Uint8Array): Uint8Array | undefined {
    return this.#last?.key === key ? this.begin(key, [this.#last.bytes, added]) : undefined;
  }

  /** Goes on with a value that is made of `parts`. */
  begin(key: string, parts: readonly Uint8Array[]): Uint8Array {
    // A single part is the caller's own.
    const bytes = parts.length === 1 ? parts[0]!.slice() : joined(parts);
    this.#last = { key, bytes };
    return bytes;
  }

  /** To be called when the value is changed in another way. */
  forget(key: string): void {
    if (this.#last?.key === key) this.#last = undefined;
  }
}

/** Up to here, writing a value anew costs about as much as writing its last part (measured in Chromium and workerd). */
export const GROWING_BYTES_MAX = 4 * 1024;
