// Finds the stored slots of a log. Where a listing would download them, it steps back from the last key instead.
import type { StorageAdapter } from '../storage/adapter.js';
import { isKeyOf, partKey } from '../storage/keys.js';
import { type LastKeyReader, lastKeyReaders } from '../storage/last-key.js';
import { deleteKeys, storedKeys } from '../storage/values.js';
import type { LogKeys } from './keys.js';

/** How many slots are deleted on the assumption that they exist. */
const ASSUMED_SLOTS_MAX = 256;

export class SlotListing {
  readonly #lastKey: LastKeyReader | undefined;

  /** `storage` is without encryption. */
  constructor(
    private readonly storage: StorageAdapter,
    private readonly database: string,
    private readonly keys: LogKeys,
  ) {
    this.#lastKey = lastKeyReaders.get(storage);
  }

  /** The number of the last slot, or 0. */
  async last(): Promise<number> {
    if (this.#lastKey === undefined)
      return (await this.#all()).filter(({ numbers }) => numbers.length === 1).at(-1)?.numbers[0] ?? 0;
    let found = await this.#before();
    // Parts sort after their slot, which may not exist.
    while (found !== undefined && found.numbers.length > 1)
      found = await this.#before(`${this.keys.key('slot', found.numbers[0]!)}-`);
    return found?.numbers[0] ?? 0;
  }

  /** Deletes the slots below `end` with their parts, and then the keys of `also`. `first` estimates the oldest slot. */
  async deleteBelow(end: number, first: number, also: readonly string[]): Promise<void> {
    const { storage, keys } = this;
    if (this.#lastKey === undefined) {
      const old = (await this.#all()).filter(({ numbers }) => numbers[0]! < end);
      return deleteKeys(storage, [...old.map(({ key }) => key), ...also]);
    }
    // Slots are consecutive, and so are the parts of one attempt.
    const slots = (from: number, to: number): string[] =>
      Array.from({ length: Math.min(to - Math.max(from, 1), ASSUMED_SLOTS_MAX) }, (_, at) => keys.key('slot', to - 1 - at));
    await deleteKeys(storage, slots(first, end));
    for (let found = await this.#before(keys.key('slot', end)), count = 4; found; found = await this.#before(found.key)) {
      const [number, ...attempt] = found.numbers as [number, ...number[]];
      const length = Number(/\.(\d+)$/.exec(found.key)?.[1] ?? 0) + 1;
      const parts = Array.from({ length }, (_, part) => partKey(keys.key('slot', number, ...attempt), part));
      if (attempt.length === 0) count *= 2;
      await deleteKeys(storage, attempt.length === 0 ? slots(number - count, number + 1) : parts);
    }
    await deleteKeys(storage, also);
  }

  async #all() {
    const { storage, database, keys } = this;
    return keys.parse('slot', await storedKeys(storage, database, keys.prefix('slot')));
  }

  async #before(bound?: string) {
    let key = bound;
    do key = await this.#lastKey!(this.keys.prefix('slot'), key);
    while (key !== undefined && !isKeyOf(this.database, key));
    return key === undefined ? undefined : this.keys.parse('slot', [key])[0];
  }
}
