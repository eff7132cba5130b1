// Numbers that instances publish in the names of keys in the head. Every round lists the head, so reading them costs no call. Earlier
// releases ignore keys with four numbers.
import type { StorageAdapter } from '../storage/adapter.js';
import { deleteKeys } from '../storage/values.js';
import { type LogKeys, PLACEHOLDER } from './keys.js';

export const Notice = {
  /** The log had this slot when a writer closed. Otherwise the loss of its last slots would go unnoticed. */
  Closed: 1,
  /** The store is full. Its space was reclaimed up to this slot. */
  Full: 2,
  /** An instance is reclaiming space, until this second of the Unix epoch. */
  Reclaiming: 3,
  /** A cleanup was unfinished at this generation. The key's value has its progress. */
  Cleanup: 4,
} as const;

type Kind = (typeof Notice)[keyof typeof Notice];

/** The notices of one listing, with this instance's later changes. */
export class Notices {
  #entries: ReturnType<LogKeys['parse']>;

  constructor(
    private readonly storage: StorageAdapter,
    private readonly keys: LogKeys,
    head: readonly string[],
  ) {
    this.#entries = keys.parse('head', head).filter(({ numbers }) => numbers.length === 4);
  }

  /** The greatest value of a kind. */
  get(kind: Kind): number | undefined {
    return this.#entries.filter(({ numbers }) => numbers[0] === kind).at(-1)?.numbers[1];
  }

  keysOf(kind: Kind): string[] {
    return this.#entries.filter(({ numbers }) => numbers[0] === kind).map(({ key }) => key);
  }

  /** Stores a value, and deletes the smaller ones. */
  async raise(kind: Kind, value: number, storage: Pick<StorageAdapter, 'put'> = this.storage): Promise<void> {
    if (value <= (this.get(kind) ?? -1)) return;
    const numbers = [kind, value, 0, 0];
    const key = this.keys.key('head', ...numbers);
    const smaller = this.keysOf(kind);
    await storage.put(key, PLACEHOLDER);
    this.#entries.push({ key, numbers });
    await this.#remove(smaller);
  }

  clear(kind: Kind): Promise<void> {
    return this.#remove(this.keysOf(kind));
  }

  async #remove(keys: readonly string[]): Promise<void> {
    await deleteKeys(this.storage, keys);
    this.#entries = this.#entries.filter(({ key }) => !keys.includes(key));
  }
}
