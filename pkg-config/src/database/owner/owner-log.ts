// The commit protocol of a single owner: a journal and roots under keys of its own epoch, with a lock or with fencing.

import { Queue } from '../../base/queue.js';
import { StorageError } from '../../base/storage-error.js';
import type { ActionOf, Batches, Location, Retained, StoredFormat } from '../engine/stored-format.js';
import {
  closeMarker,
  closeMarkerKey,
  DELETED_TOGETHER,
  isTombstone,
  type JournalValue,
  journalPrefix,
  journalValue,
  manifestKey,
  pagePrefix,
  rootFence,
  rootFenceKey,
  termOf,
  termPrefix,
} from '../storage/keys.js';
import { lockOf } from '../storage/revocable-lock.js';
import { type JournalStorage, keepsValue, storedKeys } from '../storage/values.js';
import type { ClosedState, WritableCloseRecord } from './closed-state.js';
import { type CommitLog, type Committed, reasonOf } from './driver.js';
import { Fencing, type Opened } from './fencing.js';
import { Journal } from './journal.js';
import type { LogObserver } from './log-observer.js';
import { voids } from './recovery.js';
import { Reserve } from './reserve.js';
import { type ListedSegment, Segments } from './segments.js';

/** Leaves one of Node's four threads for file operations to the commits. */
const CONCURRENT_DELETES = 3;

export class OwnerLog implements CommitLog {
  readonly fencing: Fencing;
  readonly segments: Segments;
  /** Resolves when the last change of the reserve has ended. */
  whenReserved: Promise<unknown> | undefined;
  observer: LogObserver | undefined;
  isRootAbsent = false;
  /** Counts the deleted segments while the reserve is released. */
  reclaimedBytes: number | undefined;
  readonly #journal: Journal;
  readonly #reserve: Reserve;
  #hasFailedRelease = false;
  /** The keys to delete, last first. */
  #garbage: string[] = [];
  /** Whether the storage may hold values of formats 2 to 9. */
  #mayHaveLegacy = true;
  /** The keys of the roots that may be stored. */
  readonly #roots = new Set<string>();
  #hasListed = false;
  /** The last batch of the latest root that this owner has stored. */
  #rootBatch: number | undefined;
  /** The key of that root. */
  #rootKey: string | undefined;
  /** The key of the latest root that it has tried to store. */
  #sentRootKey: string | undefined;
  /** Whether a previous checkpoint is retained. Otherwise the deletion completes a compaction or a migration. */
  #isRoutine = false;
  /** An adapter may run each batch as a transaction on its only connection. */
  readonly #batches = new Queue();

  constructor(
    private readonly format: StoredFormat,
    private readonly storage: JournalStorage,
    private readonly database: string,
    readonly opened: Opened,
    reservedBytes: number,
  ) {
    this.#reserve = new Reserve(storage, database, reservedBytes);
    this.fencing = new Fencing(format, storage, database, opened);
    this.segments = new Segments(storage, database);
    this.#journal = new Journal(storage, database, this.fencing, format.valueHeaderBytes(), opened.journalTail);
  }

  get journal(): Journal {
    return this.#journal;
  }

  /** The archive only counts the bytes of a batch, and uploads what it reads from the storage. */
  get releasesBytes(): boolean {
    return this.#journal.direct?.releasesBytes === true;
  }

  /** Whether the opening has passed over a root. */
  get hasNewerRoot(): boolean {
    return this.opened.refused.length > 0 || this.opened.hasFencedRoot === true;
  }

  /** Without a lock, the segments of that root stay until this owner has one, which may need their space. */
  explain(cause: unknown): unknown {
    if (!this.fencing.isNeeded || !this.hasNewerRoot || this.#rootKey !== undefined || reasonOf(cause) !== 'full') return cause;
    const remedy =
      'Provide space, or stop all other processes, open the database with isExclusive: true on the adapter, and call compact()';
    return Object.assign(new StorageError('full', `the storage is full. ${remedy}`, { cause }), { remedy });
  }

  async claim(): Promise<number> {
    if (this.#hasFailedRelease) await this.#retryRelease();
    this.#garbage = await this.fencing.claim();
    return this.fencing.term!;
  }

  commit(batches: Batches | undefined): Committed | Promise<Committed> {
    if (batches) this.observer?.beforeWrite(batches.last);
    // A write checks the lock by itself.
    const written = batches === undefined ? lockOf(this.storage)?.confirmRead() : this.#journal.write(batches);
    // Only an exclusive storage finishes synchronously.
    if (typeof written !== 'string') return this.#finishCommit(batches, written);
    this.observer?.onBatches(batches!);
    return written;
  }

  async #finishCommit(batches: Batches | undefined, written: unknown): Promise<Committed> {
    const outcome = await written;
    if (this.fencing.isNeeded) await this.fencing.refuseIfOvertaken();
    if (batches) this.observer?.onBatches(batches);
    return outcome === 'appended' ? outcome : 'done';
  }

  async unload(batches: Batches): Promise<void> {
    await this.#journal.write(batches, true);
    this.observer?.onBatches(batches);
  }

  reserve(bytes: number): Promise<number> {
    this.#hasFailedRelease = false;
    this.reclaimedBytes = bytes === 0 ? 0 : undefined;
    const resized = Promise.resolve(this.whenReserved)
      .then(() => (this.fencing.isNeeded ? this.fencing.verify() : undefined))
      .then(() => this.#reserve.resize(bytes));
    const settled = resized.catch(() => {
      this.#hasFailedRelease = bytes === 0 && this.whenReserved === settled;
    });
    this.whenReserved = settled;
    return resized;
  }

  /** A write that fails meanwhile is repeated after the reserve's release, which waits for this trial. */
  hasFreeSpace(bytes: number): Promise<boolean> {
    const fits = Promise.resolve(this.whenReserved).then(() => this.#reserve.hasFreeSpace(bytes));
    this.whenReserved = fits.catch(() => {});
    return fits;
  }

  /** The engine releases the reserve only once for each reclamation, and no claim or checkpoint fits until that has succeeded. */
  #retryRelease(): Promise<unknown> {
    return Promise.allSettled([this.reserve(0)]);
  }

  listLeftovers({ checkpoint }: ActionOf<'listLeftovers'>): Promise<ListedSegment[]> {
    return this.segments.leftovers(checkpoint);
  }

  async writeSegment(location: Location, value: Uint8Array): Promise<void> {
    if (this.#hasFailedRelease) await this.#retryRelease();
    const write = (): Promise<void> => this.segments.write(location, value);
    // Discards a custom adapter's return value, which the driver would interpret as an outcome.
    await (this.segments.keys(location).length > 1 ? this.#batches.run(write) : write());
  }

  async commitRoot(root: ActionOf<'commitRoot'>): Promise<void> {
    const { generation, batch, value } = root;
    if (this.#hasFailedRelease) await this.#retryRelease();
    if (root.commits && this.observer) await this.observer.beforeCommit(root);
    const key = manifestKey(this.format.manifestPrefix(this.database), generation);
    // Without a lock, an earlier attempt may still arrive, and another process may then open it.
    const mayArriveLate = this.fencing.isNeeded && this.#roots.has(key);
    this.#roots.add(key);
    this.#sentRootKey = key;
    this.isRootAbsent = false;
    try {
      await this.storage.put(key, value);
    } catch (error) {
      // A storage may also report that it is full after the write has taken effect.
      if (reasonOf(error) === 'full' && !mayArriveLate)
        this.isRootAbsent = (await this.storage.get(key).catch(() => value)) === undefined;
      throw error;
    }
    this.#rootBatch = batch;
    this.#rootKey = key;
    this.observer?.onRoot(root);
  }

  /** Stores a close marker if this owner has written, and deletes those that it supersedes. All its batches must be acknowledged. */
  async markClosed(): Promise<void> {
    const { database, fencing, opened, storage } = this;
    const written = this.#rootKey ?? [...this.#journal.keys].sort().at(-1);
    const last = Math.max(this.#journal.lastBatch, this.#rootBatch ?? -1);
    // In a storage that the application has emptied meanwhile, a marker would be a damaged database.
    if (last < 0 || (await storedKeys(storage, database, fencing.claimKey ?? written!)).length === 0) return;
    await storage.put(closeMarkerKey(database, fencing.term!, opened.group + 1, last), new Uint8Array(1));
    const values = [...opened.keys].flatMap((key) => journalValue(database, key) ?? []);
    for (const marker of [...opened.keys].flatMap((key) => closeMarker(key) ?? [])) {
      if (!values.some((value) => voids(marker, value))) await storage.delete(marker.key);
    }
  }

  /** To be called after the last write. */
  noteClosed(record: WritableCloseRecord): void {
    const state = this.#closedState();
    if (state !== undefined) record.note(this.database, state);
  }

  /** What the next recovery must find. Undefined if there is no database, or if a write or a damaged root leaves that in doubt. */
  #closedState(): ClosedState | undefined {
    const { database, fencing, format, opened } = this;
    const written = Math.max(this.#journal.lastBatch, this.#rootBatch ?? -1);
    const root = this.#rootKey;
    if (this.#journal.lastSent > written || this.#sentRootKey !== root) return undefined;
    if (root !== undefined) return [format.generationOf(database, root)!, written, fencing.term!];
    if (this.hasNewerRoot || opened.isSnapshot) return undefined;
    const generation = opened.checkpoint?.generation ?? 0;
    if (written >= 0) return [generation, written, fencing.term!];
    return generation + opened.group > 0 ? [generation, opened.group, opened.writtenTerm] : undefined;
  }

  async listGarbage(retained: Retained | undefined): Promise<void> {
    const obsolete = retained === undefined ? [] : await this.#obsolete(retained);
    // Without a later owner now, there was none when the keys were listed, so none of them is that owner's.
    await this.fencing.refuseIfOvertaken();
    this.#garbage = obsolete;
  }

  async deleteGarbage(segments: readonly Location[]): Promise<'done' | 'partial'> {
    const { fencing } = this;
    const own = segments.filter(([, epoch]) => epoch === fencing.term);
    if (fencing.isNeeded && this.#rootKey === undefined && own.length < segments.length) {
      // The other garbage makes room for the fence.
      for (let added = own; (await this.deleteGarbage(added)) === 'partial';) added = [];
      await this.#fenceRoots();
    }
    if (this.reclaimedBytes !== undefined) for (const [, , , bytes] of segments) this.reclaimedBytes += bytes;
    let garbage = this.#garbage;
    if (segments.length > 0) garbage = segments.flatMap((location) => this.segments.keys(location)).concat(garbage);
    // If this batch fails, the rest is found again later: segments must not be deleted before their root.
    this.#garbage = [];
    if (garbage.length > 0) await this.#delete(garbage.splice(-DELETED_TOGETHER));
    this.#garbage = garbage;
    return garbage.length > 0 ? 'partial' : 'done';
  }

  /** Keeps every later opening from a late root of an earlier owner, so that the segments which only that would list can be deleted. */
  async #fenceRoots(): Promise<void> {
    const key = rootFenceKey(this.database, this.fencing.term!, this.opened.checkpoint?.generation ?? 0);
    this.#roots.add(key);
    await this.storage.put(key, new Uint8Array(1));
    await this.fencing.refuseIfOvertaken();
  }

  async #delete(keys: string[]): Promise<void> {
    const { storage } = this;
    // A directory's batch takes three fsyncs. If a power failure undoes a plain deletion, the next owner repeats it.
    if (this.#isRoutine && lockOf(storage) !== undefined) await this.#deleteEach([...keys]);
    else await this.#batches.run(() => storage.batch(keys.map((key) => ({ key }))));
    for (const key of keys) {
      this.#journal.keys.delete(key);
      this.#roots.delete(key);
    }
  }

  /** Takes the keys from the end. The order matters for roots, and for leftovers until a catalog lists them. */
  async #deleteEach(keys: string[]): Promise<void> {
    while (keys.length > 0) {
      const isOrdered = this.#rootKey === undefined || this.#roots.has(keys.at(-1)!);
      const deletes = keys.splice(isOrdered ? -1 : -CONCURRENT_DELETES).map((key) => this.storage.delete(key));
      // None may outlive a failure.
      await Promise.allSettled(deletes);
      await Promise.all(deletes);
    }
  }

  /** Everything apart from segments that recovery does not need. Roots come last, and so go first. */
  async #obsolete({ roots: retained, batch }: Retained): Promise<string[]> {
    const { database, fencing, format, storage } = this;
    const list = (prefix: string): Promise<string[]> => storedKeys(storage, database, prefix);
    const base = (key: string): string => key.replace(/\.\d+$/, '');
    const pages = this.#mayHaveLegacy ? await list(pagePrefix(database)) : [];
    const chunks = this.#mayHaveLegacy ? await list(format.chunkPrefix(database)) : [];
    this.#mayHaveLegacy = pages.length + chunks.length > 0;
    this.#isRoutine = retained.length > 1;
    // Only earlier owners have written keys that are not known here.
    const lists = !this.#hasListed || !this.#isRoutine;
    if (lists) for (const key of await list(journalPrefix(database))) this.#journal.keys.add(key);
    const terms = lists && fencing.isNeeded ? await list(termPrefix(database)) : [];
    if (lists) for (const key of await list(format.manifestPrefix(database))) this.#roots.add(key);
    this.#hasListed = true;
    const [values, roots] = [[...this.#journal.keys].sort(), [...this.#roots].sort()];
    const { checkpoint } = this.opened;
    const usedPages = checkpoint !== undefined && retained.includes(checkpoint.generation) ? checkpoint.pages : undefined;
    // Without a lock, another process may have opened a newer root whose write was reported as failed.
    const isRetained = (generation: number): boolean =>
      retained.includes(generation) || (fencing.isNeeded && generation > (retained[0] ?? 0));
    // A torn value of an earlier owner may begin after this owner's root. It must not outlast a compaction that encrypts the database.
    const isCompacted = retained.length === 1 && batch === this.#rootBatch;
    const isReplaced = (value: JournalValue | undefined): boolean =>
      (value?.first ?? 0) <= batch || (isCompacted && value!.term < fencing.term!);
    const held = this.observer?.heldFrom({ roots: retained, batch });
    const isHeld = (key: string): boolean => held !== undefined && (journalValue(database, base(key))?.first ?? -1) >= held;
    const replaced = values.filter((key) => isReplaced(journalValue(database, base(key))) && !isHeld(key));
    return [
      ...chunks,
      ...pages.filter((key) => !usedPages?.has(base(key))),
      // The oldest go first. A journal without its end would pass for an earlier state, if its root were lost.
      ...(keepsValue in storage ? await this.#withoutKept(replaced) : replaced).reverse(),
      ...terms.filter((key) => termOf(database, key) < fencing.term! && !isTombstone(key)),
      // Until this owner has a root, it may have written nothing that gets a close marker of its own, and late roots need their fence.
      ...roots.filter((key) =>
        (closeMarker(key) ?? rootFence(key))
          ? this.#rootKey !== undefined
          : !isRetained(format.generationOf(database, key) ?? 0),
      ),
    ];
  }

  async #withoutKept(keys: readonly string[]): Promise<string[]> {
    const rest: string[] = [];
    for (const key of keys) {
      const isOwn = journalValue(this.database, key)?.term === this.fencing.term;
      if (isOwn || !(await this.storage[keepsValue]!(key))) rest.push(key);
    }
    return rest;
  }
}
