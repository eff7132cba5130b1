// Tracks what the archive lacks, and keeps it from garbage collection.
//
// The hold covers both the state in memory and the stored one. So a failure to store the state loses nothing, and only a root that commits
// a batch waits for it.

import { crc32 } from '../../base/checksum.js';
import { DatabaseClosedError } from '../../base/errors.js';
import { Queue } from '../../base/queue.js';
import type { ActionOf, Batches, Retained } from '../engine/stored-format.js';
import type { Opened } from '../owner/fencing.js';
import { LOG_BYTES, type Primary } from './primary.js';
import { initialState, type PendingBase, type ShippingState, writeState } from './shipping-state.js';
import { OPEN } from './survey.js';
import type { ArchiveId, Progress } from './types.js';

/** Each may hold a copy of the database. A further one replaces the last, which leaves a gap. */
const CHAINS_MAX = 8;
const STALL_MS = 30_000;
const NONE = Number.POSITIVE_INFINITY;

const RESTART_ADVICE =
  'To start a new archive beside it, call db.flushArchive({ restart: true }) or run snowglobe serve --archive-restart';

/** The journal from a batch on, and the segments up to a checkpoint. */
interface Hold {
  readonly group: number;
  readonly checkpoint: number;
}

const NO_HOLD: Hold = { group: NONE, checkpoint: 0 };

export class Backlog {
  state: ShippingState;
  /** The last batch in the primary storage. */
  stored: number;
  /** The current checkpoint, unless it has an earlier format. */
  root: PendingBase | undefined;
  /** Counts the calls of {@link outdate}. */
  outdatings = 0;
  #journalBytes: number;
  #hold = NO_HOLD;
  #storedIncarnation: string | undefined;
  /** True while the opening replaces plaintext, of which nothing may stay. */
  #isEncrypting: boolean;
  #isClosed = false;
  readonly #writes = new Queue();

  constructor(
    private readonly primary: Primary,
    { group, journalBytes, checkpoint }: Pick<Opened, 'group' | 'journalBytes' | 'checkpoint'>,
    found: ShippingState | undefined,
    private readonly bytesMax: number,
    private readonly home: string | undefined,
  ) {
    const { encryption, persistence } = primary.database;
    this.state = found ?? initialState(primary.now, encryption !== undefined);
    this.state.home ??= home;
    primary.hasUnlistedKeys = found?.superseded !== undefined;
    this.#storedIncarnation = found?.incarnation;
    this.#isEncrypting = encryption?.hasPlaintext === true;
    this.stored = group;
    this.#journalBytes = journalBytes;
    if (!persistence.isLegacy) {
      this.root = checkpoint
        ? { generation: checkpoint.generation, group: checkpoint.group, root: [...checkpoint.root!] }
        : primary.emptyBase;
      const isCommitted = checkpoint && this.state.committing === crc32(checkpoint.root!);
      if (isCommitted && checkpoint.group > (this.state.progress?.group ?? 0)) this.#addChain(this.root);
    }
    this.#update();
  }

  /** Called at the end of the opening. */
  start(): void {
    const { state } = this;
    const archived = state.progress?.group ?? 0;
    this.#isEncrypting = false;
    if (this.primary.database.encryption !== undefined && !state.isEncrypted) {
      state.isEncrypted = true;
      this.restart(archived);
    }
    if (archived > this.stored) this.stop('the archive has commits that this database lacks: its storage was rolled back');
    state.since ??= Date.now();
    if (!this.isEmpty) return;
    this.#clear();
    this.#collect();
  }

  /** The batch that the next log follows, or -1 if a base has to come first. */
  get shipped(): number {
    return this.state.restartFrom === undefined ? this.state.progress!.group : -1;
  }

  /** Whether the archive has every commit. */
  get isEmpty(): boolean {
    return this.shipped >= this.stored || (this.stored === 0 && this.root !== undefined);
  }

  /** `restoreIfEmpty` needs an archive, even of a database that was never written. */
  get isCreationPending(): boolean {
    return this.state.isAdmitted === true && this.state.progress === undefined;
  }

  /** The approximate length of the unshipped journal. */
  get bytes(): number {
    return Math.max(this.state.heldBytes + this.#journalBytes, 0);
  }

  /** The threshold for backpressure on background work. The rest of the limit is for requests, which never wait. */
  get isLong(): boolean {
    return this.bytes > this.bytesMax / 4;
  }

  /** Whether commits have waited for long without any upload. A hung call fails only much later. */
  get isStalled(): boolean {
    return Date.now() - Math.max(this.state.uploadedAt ?? 0, this.state.since ?? 0) > STALL_MS;
  }

  /** True from the start of the database's restore until its end is uploaded, which withdraws any gap. */
  get isRestoring(): boolean {
    return this.state.restoredAt === OPEN || this.primary.isRestoring;
  }

  beforeWrite(): void {
    if (this.state.since !== undefined) return;
    this.state.since = Date.now();
    // An opening can write while commits of an earlier owner, which has not stored their time, are still unshipped.
    if (this.isEmpty) this.state.firstTime = this.primary.now;
  }

  /** The journal will lack the root's batch. Without this record, the next owner would take that for a gap after a crash. */
  beforeCommit(root: Uint8Array): Promise<void> {
    this.state.committing = crc32(root);
    return this.save();
  }

  onBatches({ last, value }: Batches): void {
    this.state.since ??= Date.now();
    this.stored = Math.max(this.stored, last);
    if (value !== undefined) this.#journalBytes += value.length - this.primary.headerBytes;
  }

  onRoot({ generation, batch, commits, value }: ActionOf<'commitRoot'>): void {
    const { state } = this;
    this.root = { generation, group: batch, root: [...value] };
    this.stored = Math.max(this.stored, batch);
    state.heldBytes = this.bytes;
    this.#journalBytes = 0;
    if (commits) this.#addChain(this.root);
    this.#update();
    if (commits || state.failure !== undefined || this.bytes > 2 * LOG_BYTES) void this.save();
  }

  #addChain(root: PendingBase): void {
    const { state } = this;
    state.since ??= Date.now();
    state.chains = [...state.chains.slice(0, CHAINS_MAX - 1), root];
    state.extra = undefined;
    state.committing = undefined;
  }

  heldFrom({ batch }: Retained): number {
    if (this.#isEncrypting) this.#drop(batch, 'encryption was enabled before they were uploaded');
    else if (this.primary.use((engine) => engine.needsSpace())) this.#drop(batch, 'its storage is full');
    else if (this.bytes > this.bytesMax) this.#drop(batch, `more than ${this.bytesMax / 2 ** 20} MB were not uploaded`);
    const { group, checkpoint } = this.#hold;
    const isHolding = group <= batch || checkpoint > 0;
    if (isHolding !== (this.state.isHolding ?? false)) {
      this.state.isHolding = isHolding;
      void this.save();
    }
    if (this.primary.hasCostlyListing)
      this.#noteSuperseded(group <= batch && this.bytes > LOG_BYTES ? batch : 0).catch(() => {});
    // No value spans a checkpoint, but one may begin with shipped batches.
    return group > batch ? NONE : (this.primary.journal().findLast(({ first }) => first < group)?.first ?? 0);
  }

  /** An object's listings read the values, so its loads skip a long journal up to this batch. */
  async #noteSuperseded(batch: number): Promise<void> {
    const superseded = await this.primary.lastValueUpTo(batch);
    if (superseded?.key === this.state.superseded?.key) return;
    this.state.superseded = superseded;
    await this.save();
  }

  /** Releases all that recovery does not need. */
  #drop(retainedBatch: number, reason: string): void {
    const { state, root } = this;
    if (root === undefined || state.conflict !== undefined) return;
    const isSuperseded = (base: PendingBase): boolean => base.generation !== root.generation;
    if (state.extra !== undefined && isSuperseded(state.extra)) state.extra = undefined;
    if (this.#needed.group <= retainedBatch || state.chains.some(isSuperseded)) this.restart(root.group, reason);
    // A hold on the current checkpoint would include all earlier garbage. The next root renews it.
    this.#setHold({ group: this.#needed.group, checkpoint: 0 });
  }

  /** Continues from the first base that includes a batch. `reason` explains the gap, if that leaves one. */
  restart(group: number, reason?: string): void {
    const { state, root } = this;
    state.restartFrom = group;
    state.chains = root !== undefined && root.group >= group ? [root] : [];
    state.extra = undefined;
    state.heldBytes = 0;
    state.since ??= Date.now();
    this.#noteGap(reason);
    this.#update();
    void this.save();
  }

  /** Takes a batch that the journal lacks. */
  skip(group: number): void {
    if (this.state.restartFrom !== undefined) return;
    if (this.state.chains.length > 0) this.state.restartFrom = group;
    else this.restart(group, 'it was opened without the option archive, or its journal is damaged');
  }

  #noteGap(reason: string | undefined): void {
    const { state } = this;
    const { progress, gap, chains } = state;
    if (reason === undefined || progress === undefined || (chains[0]?.group ?? this.stored) <= progress.group) return;
    if ((gap !== undefined && gap.to === undefined) || this.precedesRestore((state.window?.to ?? NONE) + 1)) return;
    state.gap = { from: state.firstTime ?? state.uploadedAt! };
    if (this.isRestoring) return;
    console.error(
      `snowglobe: the archive of the database "${this.primary.label}" has a gap. Commits are missing because ${reason}`,
    );
  }

  /** A gap from such a time loses nothing: a restore needs an empty database, and may run without the option. */
  precedesRestore(time: number): boolean {
    const { origin } = this.state;
    return origin?.kind === 'restored' && time <= origin.time;
  }

  /** Makes the current checkpoint the next base. */
  addExtra(): void {
    this.state.extra ??= this.root;
    this.#update();
  }

  /** Takes an upload of so many journal bytes. The remaining commits are not older than `since`. */
  advance(progress: Progress, bytes: number, since = this.state.since): void {
    const { state } = this;
    if (progress.group >= (state.restartFrom ?? 0)) state.restartFrom = undefined;
    state.chains = state.chains.filter(({ group }) => group > progress.group);
    state.heldBytes -= Math.min(bytes, this.bytes);
    Object.assign(state, { progress, since, uploadedAt: Date.now() });
    if (this.isEmpty) this.#clear();
  }

  #clear(): void {
    Object.assign(this.state, { heldBytes: -this.#journalBytes, since: undefined, firstTime: undefined });
  }

  /** Ends this incarnation, because the bucket has another history. */
  stop(conflict: string): void {
    if (this.state.conflict !== undefined) return;
    this.state.conflict = `${conflict}. ${RESTART_ADVICE}`;
    console.error(`snowglobe: the database "${this.primary.label}" is no longer archived: ${this.state.conflict}`);
    void this.save();
  }

  /** Makes a check due, even if one is running. */
  outdate(): void {
    this.state.isOutdated = true;
    this.outdatings += 1;
  }

  beginIncarnation({ source, incarnation: previous }: ArchiveId, incarnation: string): void {
    const { isEncrypted, restoreJob, window, days, lease } = this.state;
    const fork = { source, incarnation: previous, time: window?.to ?? 0 };
    this.state = {
      ...initialState(this.primary.now, isEncrypted),
      incarnation,
      fork,
      restoreJob,
      days,
      lease,
      home: this.home,
    };
    // An earlier checkpoint would overlap the times of the previous incarnation.
    this.restart(this.stored);
  }

  async incarnation(): Promise<string> {
    if (this.#storedIncarnation !== this.state.incarnation) await this.#write();
    return this.state.incarnation;
  }

  /** Stores the state, and then releases what it does not need. */
  save(): Promise<void> {
    return this.#write().catch(() => {});
  }

  #write(): Promise<void> {
    return this.#writes.run(async () => {
      if (this.#isClosed) throw new DatabaseClosedError();
      const [{ storage, name }, { state }, needed] = [this.primary, this, this.#needed];
      await writeState(storage, name, state);
      await storage.sync?.();
      this.#storedIncarnation = state.incarnation;
      const [before, now] = [this.#hold, union(needed, this.#needed)];
      // It only shrinks here, so a hold that was dropped meanwhile does not return.
      this.#setHold({ group: Math.max(before.group, now.group), checkpoint: Math.min(before.checkpoint, now.checkpoint) });
      if (now.group > before.group || now.checkpoint < before.checkpoint) this.#collect();
    });
  }

  get #needed(): Hold {
    const { conflict, restartFrom, chains, extra } = this.state;
    if (conflict !== undefined) return NO_HOLD;
    const newest = extra ?? chains.at(-1);
    return {
      group: (restartFrom === undefined ? this.shipped : (chains[0]?.group ?? NONE)) + 1,
      checkpoint: newest === undefined ? 0 : this.primary.catalogOf(newest)[0],
    };
  }

  /** Adopts a checkpoint that a restart waits for, and extends the hold. */
  #update(): void {
    const { state, root } = this;
    if (state.chains.length === 0 && root !== undefined && root.group >= (state.restartFrom ?? NONE)) state.chains = [root];
    this.#setHold(union(this.#hold, this.#needed));
  }

  #setHold(hold: Hold): void {
    this.#hold = hold;
    this.primary.use((engine) => engine.holdSegments(hold.checkpoint));
  }

  #collect(): void {
    if (!this.state.isHolding || this.#isClosed) return;
    this.primary.use((engine) => engine.collectGarbage());
    this.primary.database.persistence.wake();
  }

  /** Resolves when no write is in flight. None follows. */
  close(): Promise<void> {
    this.#isClosed = true;
    return this.save();
  }
}

const union = (a: Hold, b: Hold): Hold => ({
  group: Math.min(a.group, b.group),
  checkpoint: Math.max(a.checkpoint, b.checkpoint),
});
