// Presents the log of a shared database as a single owner's root and journal, for read-only databases and salvage.
import type { StorageError } from '../../base/storage-error.js';
import type { SharedStorage, StorageOperation } from '../storage/adapter.js';
import { journalKey, manifestKey } from '../storage/keys.js';
import { storedKeys } from '../storage/values.js';
import { Anchor } from './anchor.js';
import { GROUP_TERM } from './engines.js';
import { SharedLog } from './log.js';
import { Notice } from './notices.js';

export class LogReader {
  readonly #log: SharedLog;
  #generation: number | undefined;

  /** `plain` is `storage` without encryption. It receives the repairs of the anchor. */
  constructor(
    storage: SharedStorage,
    private readonly plain: SharedStorage,
    private readonly database: string,
    deletedTerm: number,
  ) {
    this.#log = new SharedLog(storage, plain, database, new Anchor(plain, database), { deletedTerm });
  }

  /** The root and the journal values; undefined unless the database is shared. */
  async read(rootPrefix: string): Promise<StorageOperation[] | undefined> {
    await this.#log.sync();
    const { root, groups, generation } = this.#log;
    this.#generation = generation;
    return (
      root && [
        { key: manifestKey(rootPrefix, generation), value: root.value },
        ...groups.map(({ payload: value }, at) => ({
          key: journalKey(this.database, GROUP_TERM, root.group + 1 + at, 0),
          value,
        })),
      ]
    );
  }

  /** Whether a checkpoint or a deletion has followed a successful {@link read}. */
  async isSuperseded(): Promise<boolean> {
    if (this.#generation === undefined) return false;
    return this.#log.sync().then(
      () => this.#log.generation !== this.#generation,
      // The slots of a successor may have another data key.
      (error: StorageError) => ['taken', 'busy', 'damaged', 'key'].includes(error.reason) || Promise.reject(error),
    );
  }

  /** After {@link read}, even a failed one: the keys that record where the log ends. */
  get closeMarkers(): string[] {
    return this.#log.notices?.keysOf(Notice.Closed) ?? [];
  }

  /** After {@link read}, even a failed one: the keys of the slots after the newest published root, if there is one. */
  async laterSlots(): Promise<string[] | undefined> {
    const { keys, pointers } = this.#log;
    const root = pointers.at(-1)?.slot;
    if (keys === undefined || root === undefined) return undefined;
    const slots = keys.parse('slot', await storedKeys(this.plain, this.database, keys.prefix('slot')));
    return slots.filter(({ numbers }) => numbers.length === 1 && numbers[0]! > root).map(({ key }) => key);
  }
}
