// Writes the journal of a database: each group of changes once, whole, before anybody is answered who may have seen them.
import type { StorageOperation } from '../storage/adapter.js';
import { journalKey } from '../storage/keys.js';
import { type JournalStorage, partsOf, putWhole, UNBOUNDED_VALUE_BYTES } from '../storage/values.js';
import type { Fencing, Opened } from './fencing.js';

/** A group as a journal value that has nothing else. */
export interface Group {
  readonly number: number;
  readonly bytes: Uint8Array;
}

/** The journal as one owner writes it: in a term of its own, so that two owners never write the same key. */
export class Journal {
  /** The last group that was taken. */
  group: number;
  /** What was written since the last checkpoint. */
  bytes: number;
  values: number;
  /** The value that grows. */
  #value: { readonly key: string; readonly header: Uint8Array; bytes: number } | undefined;
  #attempt = 0;
  /** The last group of the latest checkpoint. */
  #checkpointed = 0;

  constructor(
    private readonly storage: JournalStorage,
    private readonly database: string,
    readonly fencing: Fencing,
    end: Opened,
    /** How many bytes stand before the first group of a value. */
    private readonly headerBytes: number,
  ) {
    this.group = end.group;
    this.bytes = end.journalBytes;
    this.values = end.journalValues;
  }

  /** Lets the next group begin a value of its own: the storage has failed. */
  cut(): void {
    this.#value = undefined;
    this.#attempt += 1;
  }

  /**
   * Begins anew behind the last group, which a checkpoint is to have. Whoever opens the database reads only values that begin behind it. So
   * a value that begins before has nothing from behind it.
   */
  beginAnew(): void {
    this.cut();
    this.#checkpointed = this.group;
    this.bytes = 0;
    this.values = 0;
  }

  /** Stores a group. What can be done at once is done at once. */
  write({ number, bytes }: Group): Promise<void> {
    const { storage } = this;
    const bytesMax = storage.maxValueBytes ?? UNBOUNDED_VALUE_BYTES;
    const value = this.#value;
    const header = bytes.subarray(0, this.headerBytes);
    // The header says which format the value has. A group may need a later one than those before it.
    const isAlike = value?.header.every((byte, at) => byte === header[at]);
    if (value !== undefined && isAlike && value.bytes + bytes.length <= (storage.maxAppendedBytes ?? bytesMax)) {
      const added = bytes.subarray(this.headerBytes);
      this.bytes += added.length;
      value.bytes += added.length;
      return storage.append!(value.key, added);
    }
    const key = this.#newValue(number, bytes);
    this.#value = undefined;
    if (bytes.length > (storage.journalPartBytes ?? Number.POSITIVE_INFINITY)) return storage.batch(this.#parts(key, bytes));
    // A storage of somebody's own may have an `append` that means something else.
    const grows = !this.fencing.isNeeded && storage.append !== undefined && number > this.#checkpointed;
    if (!grows || bytes.length > bytesMax) return putWhole(storage, key, bytes);
    this.#value = { key, header: header.slice(), bytes: bytes.length };
    return storage.append!(key, bytes);
  }

  /** Stores groups in one step, all or none, each as a value of its own. */
  writeTogether(groups: readonly Group[]): Promise<void> {
    this.cut();
    return this.storage.batch(groups.flatMap(({ number, bytes }) => this.#parts(this.#newValue(number, bytes), bytes)));
  }

  #parts(key: string, bytes: Uint8Array): StorageOperation[] {
    return partsOf(this.storage, key, bytes, this.storage.journalPartBytes);
  }

  #newValue(first: number, bytes: Uint8Array): string {
    this.bytes += bytes.length;
    this.values += 1;
    return journalKey(this.database, this.fencing.term!, first, this.#attempt, this.fencing.predecessor);
  }
}
