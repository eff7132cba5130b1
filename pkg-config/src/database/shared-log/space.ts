// The space budget of a shared store: see "A full store" in docs/internals/shared-storage.md. It keeps no promise, because it outlives
// the requests of a Worker.

import { elapsedMs } from '../../base/host-timers.js';
import { resourcesOf } from '../engine/resources.js';
import { reasonOf } from '../owner/driver.js';
import { Reserve } from '../owner/reserve.js';
import type { SharedStorage } from '../storage/adapter.js';
import { lastKeyReaders } from '../storage/last-key.js';
import type { LoadedEngine } from './engines.js';
import type { SharedLog } from './log.js';
import { loadOf } from './merge-pace.js';
import { Notice } from './notices.js';

/** The reserve doubles, up to this step, so that it costs few calls. */
const GROWTH_BYTES_MAX = 1024 * 1024;
/** A commit adds at most this much, and this multiple of its batch. So a reserve that is missing is rebuilt by several. */
const STEP = { bytes: 2 * 2 ** 20, perBatchByte: 8 };
/** A slot may have copies of the whole log, in Base64. */
const COPY_FACTOR = 1.5;
/** After the store was full, batches and the steps of the reserve are small for this time. */
const TIGHT_MS = 3_600_000;
const TIGHT_BATCH_BYTES = 128 * 1024;
/** Writes resume once this much is free beside the reserve, and half of its size. */
const HEADROOM_BYTES = 64 * 1024;
/** For how long a rejected write counts as recent in `status()`, as in the engine. */
const REJECTION_MS = 600_000;

/** For a write that the database can do without. */
export function ignoreFull(error: unknown): void {
  if (reasonOf(error) !== 'full') throw error;
}

/** Each part stores the reserve's size, so another instance can continue. They are not smaller, because R2 limits the writes to that key. */
async function resizeInParts(reserve: Reserve, bytes: number): Promise<number> {
  for (;;) {
    const next = Math.min(bytes, reserve.bytes + 2 * STEP.bytes);
    if ((await reserve.resize(next)) < next || next === bytes) return reserve.bytes;
  }
}

export class Space {
  /** The log of the current writer. */
  log: SharedLog | undefined;
  /** Whether this instance has released the reserve, and not tried to refill it. */
  isReleased = false;
  /** Alternates while merges do not fit. Without cuts, one writes only the live rows. */
  skipsCuts = false;
  /** Set from a step of a long reclamation until the next commit, so that neither starves the other. */
  admitsDeletions = false;
  /** The total length of the values that this instance has stored, apart from the reserve. */
  writtenBytes = 0;
  /** Set from a lack of space until this instance has refilled the reserve. There may be no room for a notice. */
  #isExhausted = false;
  #tightUntil = 0;
  /** The size of the reserve. Other instances change it, so it is read again after each root. */
  #known = { generation: 0, bytes: 0 };
  /** The reserve for a write that did not fit although batches were small, and the length of the log before it. */
  #demand: { readonly bytes: number; readonly groupBytes: number } | undefined;
  /** The space beside the reserve for the largest write that was rejected and has not fitted since. Smaller writes may end the shortage. */
  #rejected = { bytes: 0, until: 0 };
  /** The size that the last refill has tried. */
  #asked = 0;
  /** The space that the last failed refill has found. */
  #room: number | undefined;
  /** The size of the data at that time. */
  #storedBytes = 0;
  #firstCheckpoint = 0;

  /** `storage` is without encryption. `batchBytes` bounds the memory of the writes in one slot. */
  constructor(
    private readonly storage: SharedStorage,
    private readonly database: string,
    private readonly batchBytes: number,
  ) {}

  get isFull(): boolean {
    return this.#isExhausted || this.log?.notices?.get(Notice.Full) !== undefined;
  }

  get lacksSpace(): boolean {
    return this.#rejected.bytes > 0;
  }

  get hasRecentRejection(): boolean {
    return elapsedMs() < this.#rejected.until;
  }

  get #isTight(): boolean {
    return elapsedMs() < this.#tightUntil;
  }

  /** Stores values. A write that does not fit is repeated without the reserve. */
  async write<Result>(values: readonly (Uint8Array | undefined)[], write: () => Promise<Result>): Promise<Result> {
    for (const value of values) this.writtenBytes += value?.length ?? 0;
    try {
      return await write();
    } catch (error) {
      ignoreFull(error);
      const reserve = await this.#toRelease();
      if (reserve.bytes > 0 || (await reserve.keys()).length > 0) await this.release();
      return write();
    }
  }

  /** The writes of the storage, through {@link write}. */
  writes(): Pick<SharedStorage, 'put' | 'create' | 'batch'> {
    const { storage } = this;
    return {
      put: (key, value) => this.write([value], () => storage.put(key, value)),
      create: (key, value) => this.write([value], () => storage.create(key, value)),
      batch: (operations) =>
        this.write(
          operations.map(({ value }) => value),
          () => storage.batch(operations),
        ),
    };
  }

  /** Passes the limits to an engine. In a full store, a write that needs space waits unless it `rejects` that. */
  limit(loaded: LoadedEngine, isRecovering = false, rejects = false): void {
    const { engine, catalogue } = loaded;
    // Changes that were admitted earlier may grow the data. Their commit fails in `cover`.
    loaded.isFull = this.isFull && (loaded.isFull || engine.isSaved());
    this.skipsCuts &&= loaded.isFull;
    this.#firstCheckpoint = loaded.isFull ? this.#firstCheckpoint || (catalogue?.[0] ?? 0) + 1 : 0;
    const target = loaded.isFull ? this.#target(loaded) : 0;
    // Each commit renews the margin, and no refill measures the room during a reclamation.
    const grown = isRecovering && this.admitsDeletions ? Math.max(resourcesOf(engine).storedBytes - this.#storedBytes, 0) : 0;
    // Without any margin, the index for TTL would not be built.
    const margin = Math.max(((this.#room ?? target) - grown - target / 2) / 4, 1);
    const batchBytes = this.#isTight && !loaded.isFull ? TIGHT_BATCH_BYTES : this.batchBytes;
    // No segment precedes checkpoint 1, so none is cut.
    engine.limitWrites(
      batchBytes,
      this.skipsCuts ? 1 : this.#firstCheckpoint,
      margin,
      isRecovering && (rejects || !this.admitsDeletions),
      rejects,
    );
    if (rejects && !isRecovering) this.#noteRejection(loaded);
  }

  /** Before a batch of `bytes` bytes is committed: resizes the reserve for it. Returns false if it does not fit. */
  async cover(loaded: LoadedEngine, bytes: number, mayShrink: boolean): Promise<boolean> {
    if (this.isFull) return false;
    const target = this.#target(loaded, bytes);
    const { generation } = loaded;
    if (!mayShrink && target <= (this.#known.generation === generation ? this.#known.bytes : 0)) return true;
    const stepBytes = STEP.bytes + STEP.perBatchByte * loadOf(loaded.engine).lastBatchBytes;
    // After any other failure, this batch continues without it.
    const { held, fits } = await this.#resize(target, stepBytes, mayShrink).catch(() => ({ held: 0, fits: true }));
    this.#known = { generation, bytes: held };
    if (!fits && loaded.slice !== undefined) {
      loaded.slice = 'tooLarge';
      return false;
    }
    if (!fits && !this.isFull) {
      if (this.#isTight) this.#demand = { bytes: target, groupBytes: this.log!.groupBytes };
      await this.release();
    }
    return !this.isFull;
  }

  async #resize(target: number, stepBytes: number, mayShrink: boolean): Promise<{ held: number; fits: boolean }> {
    const reserve = await this.#read();
    const ample = target + Math.min(this.#isTight ? Math.ceil(target / 8) : target, GROWTH_BYTES_MAX);
    if (target <= reserve.bytes && (reserve.bytes <= ample || !mayShrink)) return { held: reserve.bytes, fits: true };
    // The database may have been deleted, or another instance may need the space that it has released.
    await this.log!.sync();
    const asked = reserve.bytes < target ? Math.min(ample, reserve.bytes + stepBytes) : target;
    const held = this.isFull ? 0 : await resizeInParts(reserve, asked);
    return { held, fits: held >= Math.min(target, asked) };
  }

  /** Deletes the reserve, and stops the growth in all instances. */
  async release(): Promise<void> {
    this.#isExhausted = this.isReleased = true;
    this.#tightUntil = elapsedMs() + TIGHT_MS;
    await (await this.#toRelease()).resize(0);
    await this.log?.notices?.raise(Notice.Full, 0).catch(ignoreFull);
  }

  /** Before a refill: writes the first `bytes` of the reserve, if it is larger. Returns whether it has. */
  async prefill(loaded: LoadedEngine, bytes: number): Promise<boolean> {
    return bytes < Math.min(1.5 * this.#target(loaded), this.#room ?? 0) && (await (await this.#read()).resize(bytes)) >= bytes;
  }

  /** Lets writes resume if the reserve fits with some headroom. Otherwise it keeps what fits, so that nothing else takes it. */
  async refill(loaded: LoadedEngine): Promise<boolean> {
    const target = this.#target(loaded);
    this.#storedBytes = resourcesOf(loaded.engine).storedBytes;
    const { bytes = 0, groupBytes = 0 } = this.#demand ?? {};
    const demand = Math.ceil(bytes - (1 + COPY_FACTOR) * Math.max(groupBytes - this.log!.groupBytes, 0));
    const asked = Math.ceil(Math.max(1.5 * target, demand) + HEADROOM_BYTES);
    const reserve = await this.#read();
    [this.#isExhausted, this.isReleased] = [true, false];
    this.#room = await resizeInParts(reserve, asked);
    this.#asked = asked;
    if (this.#room < asked) return false;
    // The retry needs a little more, because the log has grown. It must not have to extend the reserve, or it could fail after every refill:
    // that overwrites a piece, for which a store may need the space of both versions.
    const kept = Math.max(target, demand > 0 ? demand + HEADROOM_BYTES / 2 : 0);
    this.#known = { generation: loaded.generation, bytes: await reserve.resize(kept) };
    await this.log!.notices?.clear(Notice.Full);
    [this.#isExhausted, this.#room] = [false, undefined];
    return true;
  }

  /** The last refill has included the waiting write. After new limits, the engine's target does not. */
  #noteRejection(loaded: LoadedEngine): void {
    const bytes = Math.floor(this.#asked - HEADROOM_BYTES - 1.5 * this.#target(loaded));
    this.#asked = 0;
    if (bytes <= 0) return;
    this.#rejected = { bytes: Math.max(bytes, this.#rejected.bytes), until: elapsedMs() + REJECTION_MS };
  }

  /** Reserves the space for the rejected write, and returns it. Unlike a failed refill, this stops no other write. */
  async probeRejected(loaded: LoadedEngine): Promise<void> {
    const asked = this.#target(loaded) + this.#rejected.bytes;
    const reserve = await this.#read();
    const held = reserve.bytes;
    await this.log!.sync();
    if (this.isFull) return;
    try {
      if (held >= asked || (await reserve.resize(asked)) >= asked) this.#rejected.bytes = 0;
    } finally {
      // A commit may have resized or released it meanwhile.
      if (held < asked) await reserve.resize(this.isFull ? 0 : held);
      this.#known.bytes = 0;
    }
  }

  /** After a failed refill: whether a step of a merge would leave room for deletions, even if it frees nothing. */
  affordsMerge(loaded: LoadedEngine): boolean {
    return (this.#room ?? 0) >= this.#target(loaded);
  }

  /** After the write that did not fit was rejected or admitted. */
  forgetDemand(): void {
    this.#demand = undefined;
  }

  /** Unlike a single owner's journal, the log outlives its flush. */
  #target({ engine }: LoadedEngine, batchBytes = 0): number {
    const bytes = engine.reserveBytes();
    return bytes && Math.ceil(bytes + COPY_FACTOR * (this.log!.groupBytes + batchBytes));
  }

  #reserve(): Reserve {
    return new Reserve(this.storage, this.database);
  }

  get #listsValues(): boolean {
    return lastKeyReaders.has(this.storage);
  }

  /** With its size, the pieces can be deleted without a listing. */
  async #toRelease(): Promise<Reserve> {
    const reserve = this.#reserve();
    if (this.#listsValues) await reserve.read();
    return reserve;
  }

  /** Instances that resize it at the same time may delete each other's pieces. */
  async #read(): Promise<Reserve> {
    const reserve = this.#reserve();
    // In a full store, a missing piece would pass for free space.
    if (this.#listsValues && !this.isFull) {
      await reserve.read();
      return (await reserve.hasRandomPiece()) ? reserve : this.#reserve();
    }
    const [keys] = await Promise.all([reserve.keys(), reserve.read()]);
    return reserve.isComplete(keys) ? reserve : this.#reserve();
  }
}
