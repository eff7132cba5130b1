// Cloudflare terminates a script without running `finally` or its pending microtasks, and keeps the isolate. A wasm instance is *interrupted*
// if that happens during a call into it. See "Terminated requests" in docs/internals/durable-objects.md.

import { TerminatedError } from '../../base/terminated-error.js';

type Export = (...args: unknown[]) => unknown;

/** The glue calls these in cleanup code, where nothing would catch an error. */
const CLEANUP = /_free$|^__wbindgen_(start|add_to_stack_pointer)$/;

const ignore = (): number => 0;

function reject(): never {
  throw new TerminatedError();
}

/** Detects the interruption of an instance. It has the only references to that instance, and drops them once no database needs it. */
export class TerminationGuard {
  /** The glue calls these instead of the instance's own. */
  readonly exports: Record<string, unknown>;
  /** Its buffer is empty once the instance is discarded. */
  readonly memory: { readonly buffer: ArrayBuffer };
  /** Each drops its views of the memory. */
  readonly onDiscard: (() => void)[] = [];
  /** The last result of {@link check}. Unlike that, it may be used while wasm code runs. */
  isInterrupted = false;
  #isInCall = false;
  readonly #holders = new Set<() => void>();
  readonly #finalizers = new FinalizationRegistry<() => void>((release) => release());

  constructor(given: object) {
    const guarded = Object.entries(given).map(([name, value]) => [
      name,
      typeof value === 'function' ? this.#guard(name, value) : value,
    ]);
    const exports = Object.fromEntries(guarded);
    // V8 stores so large an object as a hash table, unless it is a prototype.
    this.exports = Object.create(exports);
    this.memory = {
      get buffer() {
        return exports.memory.buffer;
      },
    };
  }

  #guard(name: string, call: Export): Export {
    const guarded: Export = (...args) => {
      const wasInCall = this.#isInCall;
      this.#isInCall = true;
      try {
        return call(...args);
      } finally {
        this.#isInCall = wasInCall;
      }
    };
    if (!/^__wbg_.*_free$/.test(name)) return guarded;
    return (pointer, isFinalizer) => (isFinalizer && this.check()) || guarded(pointer, isFinalizer);
  }

  /** Whether the instance is interrupted. Must not be called while wasm code runs. */
  check(): boolean {
    if (!this.#isInCall && !this.isInterrupted) return false;
    this.isInterrupted = true;
    this.#isInCall = false;
    this.#discardIfUnused();
    return true;
  }

  /** Keeps the instance callable after an interruption, until the returned function is called or `owner` is collected. */
  retain(owner?: object): () => void {
    const release = (): void => {
      this.#holders.delete(release);
      this.#finalizers.unregister(release);
      if (this.isInterrupted && !this.#isInCall) this.#discardIfUnused();
    };
    this.#holders.add(release);
    if (owner !== undefined) this.#finalizers.register(owner, release, release);
    return release;
  }

  /** It can be terminated too, and is then repeated. */
  #discardIfUnused(): void {
    if (this.#holders.size > 0 || this.onDiscard.length === 0) return;
    const exports = Object.getPrototypeOf(this.exports);
    for (const name in exports) if (name !== 'memory') exports[name] = CLEANUP.test(name) ? ignore : reject;
    exports['memory'] = new Uint8Array(0);
    for (const dropViews of this.onDiscard) dropViews();
    this.onDiscard.length = 0;
  }
}
