// One instance's copy of a shared log: the newest checkpoint root, and the groups after it. See docs/internals/shared-storage.md.
//
// Old slots are deleted, so a slot that is missing, or that can be created, may be one of them. Every read and write of slots is therefore
// followed by a listing of the head. While that shows at most one generation more than was known before, none of the slots was deleted.
import { delay, elapsedMs } from '../../base/host-timers.js';
import { ageMs, currentMoment, type Moment } from '../../base/moment.js';
import { StorageError } from '../../base/storage-error.js';
import { deletedError } from '../owner/fencing.js';
import type { SharedStorage } from '../storage/adapter.js';
import type { Anchor } from './anchor.js';
import type { Group } from './copies.js';
import { anchorKey, LogKeys, PLACEHOLDER, randomId } from './keys.js';
import { Notice, Notices } from './notices.js';
import { SlotListing } from './slot-listing.js';
import { CONCURRENT_SLOTS, type RootFields, type Slot, Slots, type WriterEntry } from './slots.js';
import { Turns } from './turns.js';

/** Slots are read in windows that double. At this size, a listing finds the end of the log instead. */
const LISTING_WINDOW = 8;
/** How often a read starts over because checkpoints have overtaken it. */
const READS_MAX = 10;
/** How often a conditional write is sent while the storage fails. */
const CREATES_MAX = 3;
const RETRY_MS = 50;
/** The writers whose last attempt a root records. */
const WRITERS_MAX = 256;
/** After this time without contact, the next slot may be so old that no root records its writer. */
const SILENCE_MS = 10_000;

export interface Root extends Pick<RootFields, 'generation' | 'position' | 'group'> {
  readonly slot: number;
  readonly value: Uint8Array;
  /** Its catalog, once this instance has read or written it. */
  catalogue?: Uint8Array;
}

/** Names the slot of a root. */
export interface Pointer {
  readonly key: string;
  readonly generation: number;
  readonly slot: number;
}

/** A group or a root to append. */
export interface Entry {
  readonly payload: Uint8Array;
  /** `position` is omitted for a checkpoint that includes its own slot. */
  readonly root?: { readonly generation: number; readonly group: number; readonly position: number | undefined };
  /** Whether it can follow the log as it is now. */
  fits(): boolean;
  /** Called if it is committed, before the next entry is tried. */
  onCommit(slot: number): void;
}

export class SharedLog {
  /** Undefined until the first checkpoint is committed. */
  root: Root | undefined;
  /** The groups after the root. */
  groups: Group[] = [];
  /** The last slot. */
  position = 0;
  /** The pointers of the last listing, oldest first. */
  pointers: readonly Pointer[] = [];
  /** Undefined until the database has an anchor. */
  notices: Notices | undefined;
  /** When the last call began that confirmed the end of the log. */
  confirmedAt: Moment | undefined;
  readonly turns: Turns;
  readonly #writer = randomId();
  #attempts = 0;
  /** Undefined until the database has an anchor. */
  #slots: Slots | undefined;
  /** The ids in the head when this log's own was last confirmed. The others belong to deleted databases. */
  #knownIds: readonly string[] = [];
  #writers = new Map<number, WriterEntry>();
  #since = 0;
  #lock: Promise<unknown> | undefined;
  /** The state before the update in progress. It stays set if a Worker request is terminated during that. */
  #intact: SharedLog | undefined;

  /** `plain` is `storage` without encryption, for the values that hold no data. */
  constructor(
    private readonly storage: SharedStorage,
    private readonly plain: SharedStorage,
    private readonly database: string,
    private readonly anchor: Anchor,
    private readonly predecessor: { readonly deletedTerm: number },
    private readonly writes?: { readonly error: unknown },
  ) {
    this.turns = new Turns(plain);
  }

  get keys(): LogKeys | undefined {
    return this.#slots?.keys;
  }

  /** Needs an anchor. */
  get listing(): SlotListing {
    return new SlotListing(this.plain, this.database, this.keys!);
  }

  get generation(): number {
    return this.root?.generation ?? 0;
  }

  /** The number of the last group. */
  get group(): number {
    return (this.root?.group ?? 0) + this.groups.length;
  }

  get groupBytes(): number {
    return this.groups.reduce((sum, { payload }) => sum + payload.length, 0);
  }

  /** Whether the writer of the root has not yet published it, or not deleted what it supersedes. */
  get hasGarbage(): boolean {
    return (this.pointers[0]?.generation ?? 0) < this.generation - 1;
  }

  /** Whether a call is in flight. */
  get isBusy(): boolean {
    return this.#lock !== undefined;
  }

  /** Reads the slots that were committed before the call. */
  sync(): Promise<void> {
    return this.#exclusive(() => this.#sync(1));
  }

  /** Gives the database an id, unless it has one. */
  async createAnchor(): Promise<void> {
    await this.anchor.create(this.predecessor.deletedTerm);
    await this.sync();
    if (this.#slots === undefined) throw deletedError(this.database);
  }

  /**
   * Tries to take the next slot. Returns false if the entry is not committed and never will be. Either way the log is synchronized.
   *
   * @throws if the outcome is unknown
   */
  append(entry: Entry): Promise<boolean> {
    return this.#exclusive(async () => {
      await this.turns.beforeAttempt();
      const isOverrun = ageMs(this.confirmedAt) > SILENCE_MS && (await this.#listHead()) > this.generation + 1;
      if (isOverrun || !entry.fits()) return this.#sync(1).then(() => false);
      const number = this.position + 1;
      const isCommitted = await this.#claim(number, this.#slotOf(entry, number));
      if (isCommitted) entry.onCommit(number);
      return isCommitted;
    });
  }

  /** Lets other instances start from a root. Slots may be deleted only after this. */
  async publish({ generation, slot }: Pick<Root, 'generation' | 'slot'>): Promise<void> {
    await this.plain.put(this.keys!.key('head', generation, slot), PLACEHOLDER);
  }

  /** Records that the log reaches the last known slot. */
  async markEnd(): Promise<void> {
    if (this.position <= this.#provenEnd) return;
    // The database may have been deleted.
    await this.#listHead();
    await this.notices!.raise(Notice.Closed, this.position);
  }

  /** The last slot that the head shows to have been committed. */
  get #provenEnd(): number {
    return Math.max(this.pointers.at(-1)?.slot ?? 0, this.notices?.get(Notice.Closed) ?? 0);
  }

  /** The same state as another writer, whose calls do not wait for those of this one. */
  copy(): SharedLog {
    if (this.#intact !== undefined) return this.#intact.copy();
    const copy = new SharedLog(this.storage, this.plain, this.database, this.anchor, this.predecessor, this.writes);
    const { root, position, pointers, notices, confirmedAt } = this;
    copy.#slots = this.#slots;
    copy.#knownIds = this.#knownIds;
    copy.#writers = new Map(this.#writers);
    copy.#since = this.#since;
    return Object.assign(copy, { root, groups: [...this.groups], position, pointers, notices, confirmedAt });
  }

  #exclusive<Result>(work: () => Promise<Result>): Promise<Result> {
    const result = this.#lock?.then(work) ?? work();
    const unlock = (): void => {
      if (this.#lock === lock) this.#lock = undefined;
    };
    const lock = result.then(unlock, unlock);
    this.#lock = lock;
    return result;
  }

  #slotOf({ payload, root }: Entry, number: number): Slot {
    const slot = { writer: this.#writer, attempt: ++this.#attempts, payload };
    if (root === undefined) return slot;
    return {
      ...slot,
      root: { ...root, position: root.position ?? number, writers: [...this.#writers.values()], since: this.#since },
    };
  }

  async #claim(number: number, slot: Slot): Promise<boolean> {
    const slots = this.#slots!;
    for (let sent = 1; ; sent += 1) {
      const startedAt = currentMoment();
      let failure: { error: unknown } | undefined;
      const isCreated = await slots.create(number, slot, this.groups).catch((error) => {
        // The requests have waited for a whole timeout already.
        if (this.writes?.error !== undefined) throw error;
        failure = { error };
      });
      if (isCreated === true) {
        const [newest] = await Promise.all([this.#listHead(), this.turns.leave()]);
        if (newest <= this.generation + 1) {
          this.#update(() => this.#apply(slot));
          this.confirmedAt = startedAt;
          return true;
        }
      } else if (failure === undefined) await this.turns.afterLoss(slots.keys.key('head', number, this.#writer, 0));
      await this.#sync(2);
      const last = this.#writers.get(this.#writer);
      if (last?.[1] === slot.attempt) return true;
      if (this.position >= number && (last !== undefined || this.#since < number)) return false;
      if (this.position >= number) {
        throw new StorageError('failed', 'this instance was suspended for so long that the outcome of its write is unknown');
      }
      // The slot is still free. After a failure, the write may arrive later.
      if (sent === 1 && isCreated === false) return false;
      if (sent === CREATES_MAX) throw failure?.error ?? new StorageError('failed', 'the storage lost a conditional write');
      await delay(Math.random() * RETRY_MS * sent);
    }
  }

  async #sync(window: number): Promise<void> {
    const startedAt = currentMoment();
    if (this.#slots !== undefined) await this.#catchUp(window);
    else if (await this.#findAnchor()) await this.#catchUp(LISTING_WINDOW);
    this.confirmedAt = startedAt;
  }

  async #findAnchor(): Promise<boolean> {
    const { anchor, database, storage } = this;
    const keys = await anchor.listHead();
    const id = await anchor.find(keys);
    if (id === undefined) return false;
    this.#slots = new Slots(storage, database, new LogKeys(database, id));
    this.#knownIds = [id, ...anchor.idsIn(keys)];
    this.#readHead(keys, 0);
    return true;
  }

  async #catchUp(window: number): Promise<void> {
    for (let read = 0; read < READS_MAX; read += 1) {
      const newest = this.pointers.at(-1);
      const start = newest !== undefined && newest.generation > this.generation + 1 ? newest : undefined;
      const [found] = await Promise.allSettled([this.#read(start, window)]);
      if ((await this.#listHead()) > (start ?? this).generation + 1) continue;
      if (found.status === 'rejected') throw found.reason;
      const { rootSlot, slots } = found.value;
      return this.#update(() => {
        if (rootSlot !== undefined) this.#restart(rootSlot, start!.slot);
        for (const slot of slots) this.#apply(slot);
      });
    }
    throw new StorageError('busy', `other instances write to the database "${this.database}" faster than this one can read it`);
  }

  /** Reads the slots after a root's checkpoint, or after the last known one. */
  async #read(start: Pointer | undefined, firstWindow: number): Promise<{ rootSlot: Slot | undefined; slots: Slot[] }> {
    const source = this.#slots!;
    const [rootSlot, listed] = start ? await Promise.all([source.read(start.slot), this.listing.last()]) : [];
    if (start !== undefined && rootSlot?.root?.generation !== start.generation) throw source.missing(start.slot);
    const first = (rootSlot?.root ?? this).position + 1;
    const slots: Slot[] = [];
    let last = this.#provenEnd;
    let hasListed = false;
    for (let window = start ? LISTING_WINDOW : firstWindow; ; window = Math.min(2 * window, CONCURRENT_SLOTS)) {
      if (window === LISTING_WINDOW && !hasListed) {
        const known = new Map(start ? [[start.slot, rootSlot!]] : []);
        for (const slot of await source.readRange(first + slots.length, listed ?? (await this.listing.last()), known))
          slots.push(slot);
        [hasListed, window] = [true, 1];
      }
      const next = first + slots.length;
      const found = await Promise.all(Array.from({ length: window }, (_, at) => source.read(next + at)));
      const gap = found.indexOf(undefined);
      slots.push(...(found.slice(0, gap < 0 ? window : gap) as Slot[]));
      if (gap < 0) continue;
      // A later slot was known to exist before this one was read.
      if (next + gap <= last) throw source.missing(next + gap);
      if (found.slice(gap).every((slot) => slot === undefined)) return { rootSlot, slots };
      last = next + gap;
    }
  }

  /** A successor that had the position of a slot without its batch would drop that batch with its next checkpoint. */
  #update(change: () => void): void {
    this.#intact = this.copy();
    change();
    this.#intact = undefined;
  }

  #restart({ writer, attempt, root, payload }: Slot, slot: number): void {
    const { generation, position, group, writers, since } = root!;
    this.root = { generation, position, group, slot, value: payload };
    this.groups = [];
    this.position = position;
    this.#writers = new Map(writers.map((entry) => [entry[0], entry]));
    this.#since = since;
    this.#noteWriter(writer, attempt, slot);
  }

  #apply({ writer, attempt, root, payload }: Slot): void {
    const slot = ++this.position;
    // After a restart, the root has recorded the writers up to its own slot.
    if (slot > (this.root?.slot ?? 0)) this.#noteWriter(writer, attempt, slot);
    if (root === undefined) this.groups.push({ slot, writer, attempt, payload });
    else if (root.generation > this.generation) {
      const { generation, position, group } = root;
      this.root = { generation, position, group, slot, value: payload };
      this.groups = this.groups.filter((known) => known.slot > position);
    }
  }

  #noteWriter(writer: number, attempt: number, slot: number): void {
    this.#writers.delete(writer);
    this.#writers.set(writer, [writer, attempt, slot]);
    if (this.#writers.size <= WRITERS_MAX) return;
    const [oldest] = this.#writers.values();
    this.#writers.delete(oldest![0]);
    this.#since = oldest![2];
  }

  /** Returns the newest published generation. @throws StorageError `taken` if the database was deleted */
  async #listHead(): Promise<number> {
    const startedAt = elapsedMs();
    const { anchor, database } = this;
    const published = this.pointers.at(-1)?.generation ?? 0;
    const keys = await anchor.listHead();
    const tripMs = elapsedMs() - startedAt;
    const ids = anchor.idsIn(keys);
    // Either a late request of a predecessor has arrived, or this database was deleted.
    if (!keys.includes(anchorKey(database)) || ids.some((id) => !this.#knownIds.includes(id))) {
      if ((await anchor.find(keys)) !== this.keys!.id) throw deletedError(database);
      this.#knownIds = [this.keys!.id, ...ids];
    }
    this.#readHead(keys, tripMs, published);
    return this.pointers.at(-1)?.generation ?? 0;
  }

  /** `published` is the newest generation that was listed before. */
  #readHead(keys: readonly string[], tripMs: number, published = 0): void {
    const entries = this.keys!.parse('head', keys);
    const pointers = entries.filter(({ numbers }) => numbers.length === 2);
    if (pointers.length === 0 && this.pointers.length > 0) throw deletedError(this.database);
    // A write would follow a gap in the log, where nobody reads it.
    if ((pointers.at(-1)?.numbers[0] ?? 0) < published)
      throw new StorageError(
        'taken',
        `the store of the database "${this.database}" was restored to an earlier state. Reopen it`,
      );
    this.pointers = pointers.map(({ key, numbers: [generation, slot] }) => ({ key, generation: generation!, slot: slot! }));
    this.notices = new Notices(this.plain, this.keys!, keys);
    const tickets = entries.filter(({ numbers }) => numbers.length === 3);
    const others = tickets.filter(({ numbers }) => numbers[1] !== this.#writer).map(({ key }) => key);
    this.turns.observe(others, others.length < tickets.length, tripMs);
  }
}
