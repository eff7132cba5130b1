// The result that the subscriber of a live query has. A new engine sends the whole result again, and this tells whether that is a repeat.

import { toBase64 } from '../../base/codec/base64-json.js';
import { Decoder } from '../../base/codec/decoder.js';
import { responseWindow } from '../../base/codec/host-buffers.js';
import type { News } from '../client/live-query.js';

/** So many updates are kept encoded. Until there are more, only a comparison decodes them. */
const ENCODED_MAX = 16;

export class DeliveredResult {
  /** The items as JSON, and their count, before the updates in {@link #encoded}. */
  #items: string[] = [];
  #count: number | undefined;
  #encoded: Uint8Array[] = [];

  /** Takes in an update. Returns false if it is a whole result that equals the previous one. */
  add(update: Uint8Array, isWhole: boolean): boolean {
    if (!isWhole) {
      if (this.#encoded.push(update) > ENCODED_MAX) this.#decode();
      return true;
    }
    const isRepeated = this.#equals(update);
    [this.#items, this.#count, this.#encoded] = [[], undefined, [update]];
    return !isRepeated;
  }

  #equals(whole: Uint8Array): boolean {
    if (this.#count === undefined && this.#encoded.length < 2) return areEqual(whole, this.#encoded[0] ?? []);
    this.#decode();
    const [items, count] = [this.#items, this.#count];
    this.#apply(whole);
    return count === this.#count && areEqual(items, this.#items);
  }

  #decode(): void {
    for (const update of this.#encoded.splice(0)) this.#apply(update);
  }

  #apply(update: Uint8Array): void {
    const { IsWhole, Count, Changes } = new Decoder(responseWindow(update), 'json').decode(0, {}) as News;
    this.#count = Count;
    if (IsWhole) this.#items = Changes.flatMap(({ Items }) => Items.map(jsonOf));
    else for (const { At, Removed, Items } of Changes) this.#items.splice(At, Removed, ...Items.map(jsonOf));
  }
}

const jsonOf = (item: unknown): string => JSON.stringify(item, toBase64);

function areEqual<Value>(one: ArrayLike<Value>, other: ArrayLike<Value>): boolean {
  if (one.length !== other.length) return false;
  for (let at = 0; at < one.length; at += 1) if (one[at] !== other[at]) return false;
  return true;
}
