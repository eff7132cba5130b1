// A lease is the wasm memory of one loaded database: its engine and its jobs. The registry may revoke it from any object of the isolate,
// so it holds plain data only. It has no reference to its owner, which the garbage collector can then take.

import { isCore } from '../../base/edition.js';
import { elapsedMs } from '../../base/host-timers.js';
import { isTrap } from '../../base/trap.js';
import type { Engine, EngineModule } from '../../database/engine/engine.js';
import type { DirectSource } from '../../database/engine/stored-format.js';
import type { Handover } from './kept-engine.js';

/** An object in wasm memory, as wasm-bindgen generates it. */
export interface Handle {
  free(): void;
  /** 0 once the object was freed, or consumed by a call. */
  readonly __wbg_ptr: number;
}

/** What an engine last returned from the methods that callers need synchronously. */
export type Summary = ReturnType<typeof summarize>;

const summarize = (engine: Engine) => ({
  now: engine.now(),
  nextDeadline: engine.nextDeadline(),
  catalogVersion: engine.catalogVersion(),
  feeds: engine.feeds(),
  ...(!isCore && {
    activity: engine.activity(),
    describe: engine.describe(),
    measuredPlaces: engine.measuredPlaces(),
    view: { ...(engine.view(true) as object), events: [], messages: [], traffic: [] },
  }),
});

/** The work that a database has in flight. Its owner updates the counts. */
export class Workload {
  /** Callers that wait for the database to be loaded or verified. */
  waiters = 0;
  /** Requests, exports and imports that the engine has begun and not finished. */
  unfinished = 0;
  /** The last use of any of its leases. */
  usedTick = 0;
}

export interface LeaseTerms {
  readonly module: EngineModule;
  readonly workload: Workload;
  /** Whether writes are acknowledged before they are stored. */
  readonly isRelaxed: boolean;
  /** False for a database that cannot reload. It is freed only when its object is gone. */
  readonly isEvictable: boolean;
  /** Set by `cacheBytes: Infinity`. */
  readonly isResident: boolean;
}

let ticks = 0;

export class Lease {
  readonly handles = new Set<Handle>();
  /** Identifies the database of one object across evictions. Undefined until it was read or stored. */
  objectId: string | undefined;
  /** Calls into wasm that are on the stack. */
  depth = 0;
  /** The engine reads through it. The source is set only while its owner calls the engine, because it refers to that owner. */
  direct: { source?: DirectSource | undefined } = {};
  /** Storage operations in flight. */
  operations = 0;
  readBytes = 0;
  /** Orders leases by their last use. Clocks cannot: they stand still on hosted Workers. */
  usedTick = 0;
  usedAtMs = 0;
  isRevoked = false;
  /** Set on revocation if the engine was loaded, and had stored everything. */
  wasSaved = false;
  summary: Summary | undefined;
  /** Set if the next instance of its object may take the engine. */
  handover: Handover | undefined;
  /** Set if its owner is gone, and so needs no summary. */
  isOrphan = false;
  /** Undefined while the database is loading. */
  #engine: Engine | undefined;
  #savedRevision: number | undefined;
  #hasTrapped = false;
  /** Set if it stays in an interrupted instance: see {@link mustStay}. */
  isStaying = false;
  /** Set by the registry, on a host that terminates scripts. */
  releaseInstance: (() => void) | undefined;

  constructor(readonly terms: LeaseTerms) {
    this.touch();
  }

  touch(atMs = elapsedMs()): void {
    this.usedTick = ++ticks;
    this.terms.workload.usedTick = ticks;
    this.usedAtMs = Math.max(this.usedAtMs, atMs);
  }

  /** An engine that has trapped is not called again, not even to free it. Later loads get a new wasm instance. */
  noteTrap(): void {
    this.#hasTrapped = true;
    this.isStaying = false;
    this.terms.module.traps?.noteTrap();
  }

  /** Notes that the storage has everything that `engine` has. */
  markSaved(engine: Engine): void {
    this.#engine = engine;
    this.#savedRevision = engine.revision();
  }

  get isLoading(): boolean {
    return this.#engine === undefined && !this.isRevoked;
  }

  get #isSaved(): boolean {
    return this.#inspect((engine) => engine.revision() === this.#savedRevision) === true && !this.isInAttempt;
  }

  /** Whether freeing it aborts an atomic upgrade, which may be waiting for a fetch. */
  get isInAttempt(): boolean {
    return this.#inspect((engine) => engine.attemptState() !== 'none') === true;
  }

  /** Undefined without a usable engine. The caller may be another object, which must not fail. */
  #inspect<Result>(read: (engine: Engine) => Result): Result | undefined {
    try {
      return this.#engine === undefined || this.#hasTrapped ? undefined : read(this.#engine);
    } catch (error) {
      if (!isTrap(error)) throw error;
      return void this.noteTrap();
    }
  }

  /** Whether it has data that a new wasm instance could not load. */
  get mustStay(): boolean {
    return (!this.terms.isEvictable || this.hasUnstoredWrites) && !this.#hasTrapped;
  }

  /** Whether freeing it may lose acknowledged writes. */
  get hasUnstoredWrites(): boolean {
    return this.terms.isRelaxed && this.#engine !== undefined && !this.#isSaved;
  }

  /** Whether it can be freed without any caller noticing. */
  get isIdle(): boolean {
    const { waiters, unfinished } = this.terms.workload;
    return waiters + unfinished + this.operations === 0 && this.handles.size === 1 && this.#isSaved;
  }

  /** Whether the engine is worth keeping for the next instance of its object. */
  get isKept(): boolean {
    return this.handover?.fingerprint.isValid === true && this.depth === 0 && this.isIdle;
  }

  /** Gives up a {@link isKept | kept} engine, which {@link revoke} then does not free. */
  passTo(successor: Lease): Handle {
    const [engine] = this.handles;
    this.#engine = this.handover = undefined;
    this.handles.clear();
    successor.direct = this.direct;
    return engine!;
  }

  /** Frees the engine and its jobs. It may be repeated after a termination. */
  revoke(): void {
    const handles = [...this.handles];
    this.wasSaved = this.#isSaved;
    if (this.terms.isEvictable && !this.isOrphan) this.summary = this.#inspect(summarize) ?? this.summary;
    this.isRevoked = true;
    this.#engine = this.direct.source = this.handover = undefined;
    this.handles.clear();
    this.releaseInstance?.();
    if (this.#hasTrapped || this.terms.module.termination?.isInterrupted) return;
    for (const handle of handles) handle.free();
  }
}
