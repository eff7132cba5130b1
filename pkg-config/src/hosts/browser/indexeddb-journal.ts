// Reads ahead in the journal while a database opens, because a transaction costs far more than a small value.
import type { Fence } from './indexeddb-fence.js';

const WINDOW_BYTES = 4 * 1024 * 1024;
/** IndexedDB reports no sizes, and a cursor would let a frozen tab block the others. So a window is a number of values: 7.5 MB of full parts. */
const WINDOW_VALUES_MAX = 128;
/** The first window if values are not divided into parts. Recovery requests as many at a time. */
const WHOLE_VALUES = 16;

type Values = Map<IDBValidKey, Uint8Array>;

/** Serves each key of a listing once, from windows of consecutive values. A value stays in memory only until it is requested. */
export class JournalReadAhead {
  /** The keys after the last window. */
  readonly #unread: string[];
  readonly #windows = new Map<string, Promise<Values>>();
  #count: number;
  #hasStarted = false;

  constructor(
    private readonly fence: Fence,
    keys: readonly string[],
  ) {
    this.#unread = [...keys];
    this.#count = fence.commitsBatches ? WINDOW_VALUES_MAX : WHOLE_VALUES;
  }

  /** Undefined if the caller has to read the key itself. */
  take(key: string): Promise<Uint8Array | undefined> | undefined {
    // The values before the first requested one precede the checkpoint.
    if (!this.#hasStarted && this.#unread.includes(key)) this.#unread.splice(0, this.#unread.indexOf(key));
    while (this.#unread[0]! <= key && this.#unread.includes(key)) this.#readWindow();
    const window = this.#windows.get(key);
    this.#windows.delete(key);
    return window?.then((values) => {
      const value = values.get(key);
      values.delete(key);
      return value;
    });
  }

  #readWindow(): void {
    this.#hasStarted = true;
    const keys = this.#unread.splice(0, this.#count);
    // One unreadable value fails them all. Single reads then show whether it is needed.
    const window = this.#read(keys).catch(() => new Map());
    for (const key of keys) this.#windows.set(key, window);
  }

  async #read(keys: readonly string[]): Promise<Values> {
    const range = IDBKeyRange.bound(keys[0], keys.at(-1));
    let found!: IDBRequest<IDBValidKey[]>;
    const values: Uint8Array[] = await this.fence.read((entries) => {
      // Without Web Locks, a tab of release 0.2.0 may have written since the listing.
      found = entries.getAllKeys(range, keys.length);
      return entries.getAll(range, keys.length);
    });
    const largest = Math.max(1, ...values.map(({ length }) => length || 0));
    this.#count = Math.min(Math.ceil(WINDOW_BYTES / largest), WINDOW_VALUES_MAX);
    return new Map(values.map((value, at) => [found.result[at]!, value]));
  }
}
