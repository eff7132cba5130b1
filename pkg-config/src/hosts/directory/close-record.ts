// The file in which a directory records the states that its databases were closed with. It shares its name with the draft of a batch,
// which release 0.8.0 deletes whenever it takes the lock. Under any other name, a rollback would leave it stale.
import { Queue } from '../../base/queue.js';
import type { ClosedState, CloseRecord, WritableCloseRecord } from '../../database/owner/closed-state.js';
import type { StorageOperation } from '../../database/storage/adapter.js';
import { DRAFT } from './folder-entries.js';
import { readText } from './folder-files.js';
import type { FileSystem } from './folder-host.js';

type States = Map<string, ClosedState>;

/** The keys that decide which state recovery finds. */
const STATE_KEY = /^(.*)\/(?:journal|manifest)\/[^/]+$/s;

const isState = (state: unknown): state is ClosedState =>
  Array.isArray(state) && state.length >= 3 && state.every(Number.isSafeInteger);

/** Undefined for the draft of a batch, and for a damaged file. */
function parse(text: string | undefined): States | undefined {
  try {
    const entries = Object.entries(JSON.parse(text!).closed);
    return entries.every(([, state]) => isState(state)) ? (new Map(entries) as States) : undefined;
  } catch {
    return undefined;
  }
}

const format = (states: States): string => JSON.stringify({ put: [], delete: [], closed: Object.fromEntries(states) });

/** For a reader. It reads the file each time, because an owner may be running. */
export const storedCloseRecord = (host: FileSystem, path: string): CloseRecord => ({
  path,
  stateOf: async (database) => parse(await readText(host, path).catch(() => undefined))?.get(database),
});

/** The changes of a directory's owner, which are fenced. */
interface Files {
  write(path: string, bytes: Uint8Array): Promise<void>;
  remove(path: string): Promise<void>;
}

/** For the holder of the lock. A state leaves the file durably before its database changes, and the other states stay. */
export class OwnedCloseRecord implements WritableCloseRecord {
  readonly path: string;
  readonly stored: CloseRecord;
  /** The states that were found, and still hold. */
  #states: States = new Map();
  readonly #noted: States = new Map();
  /** The file's content, if it is known to be a record. */
  #text: string | undefined;
  /** The file is outdated until the second count has caught up with the first. */
  #revocations = 0;
  #durableRevocations = 0;
  /** Whether the draft of a batch needs the name. */
  #isVacated = false;
  readonly #changes = new Queue();

  constructor(
    private readonly host: FileSystem,
    root: string,
    private readonly files: Files,
    private readonly flushName: () => Promise<void>,
  ) {
    this.path = host.paths.join(root, DRAFT);
    this.stored = storedCloseRecord(host, this.path);
  }

  /** Reads the file. Returns its text if it is no record. */
  async load(): Promise<string | undefined> {
    // If it cannot be read, it counts as absent. A later owner might read it, so it is removed before the first write.
    const text = await readText(this.host, this.path).catch(() => void this.#revocations++);
    const states = parse(text);
    this.#states = states ?? new Map();
    this.#text = states && text;
    return states === undefined ? text : undefined;
  }

  async stateOf(database: string): Promise<ClosedState | undefined> {
    return this.#states.get(database);
  }

  note(database: string, state: ClosedState): void {
    this.#noted.set(database, state);
  }

  /** To be awaited before these keys change. */
  revoke(operations: readonly StorageOperation[]): Promise<void> | undefined {
    for (const { key } of this.#states.size + this.#noted.size > 0 ? operations : []) {
      const database = STATE_KEY.exec(key)?.[1];
      if (database === undefined) continue;
      this.#noted.delete(database);
      if (this.#states.delete(database) && !this.#isVacated) this.#revocations += 1;
    }
    return this.#settle();
  }

  /** Frees the name for the draft of a batch, until {@link restore}. */
  vacate(): Promise<void> | undefined {
    if (this.#states.size > 0 && !this.#isVacated) this.#revocations += 1;
    this.#isVacated = true;
    return this.#settle();
  }

  /** Stores the remaining states, if it can. */
  async restore(): Promise<void> {
    this.#isVacated = false;
    await this.#changes.run(() => this.#write());
  }

  /** To be called last. The noted states are dropped unless all that recovery would find `isDurable`. It never fails. */
  async close(isDurable: boolean): Promise<void> {
    if (isDurable) for (const [database, state] of this.#noted) this.#states.set(database, state);
    await this.#changes.run(() => this.#write());
  }

  #settle(): Promise<void> | undefined {
    if (this.#durableRevocations === this.#revocations) return undefined;
    return this.#changes.run(async () => {
      const revocations = this.#revocations;
      if (this.#durableRevocations === revocations) return;
      // A full disk allows only the removal.
      if (!(await this.#write())) {
        this.#text = undefined;
        await this.files.remove(this.path);
      }
      await this.flushName();
      this.#durableRevocations = revocations;
    });
  }

  /** Returns whether the file has the current states. */
  async #write(): Promise<boolean> {
    if (this.#isVacated || this.#states.size === 0) return false;
    const text = format(this.#states);
    if (text === this.#text) return true;
    this.#text = undefined;
    try {
      await this.files.write(this.path, new TextEncoder().encode(text));
      this.#text = text;
      return true;
    } catch {
      return false;
    }
  }
}
