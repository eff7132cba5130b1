// The deadline of writes to a shared store. Its protocol tolerates late writes, so an instance need not wait for one that is hung.
import { deadlineTimer, elapsedMs } from '../../base/host-timers.js';
import type { StorageError } from '../../base/storage-error.js';
import type { SharedStorage } from '../storage/adapter.js';
import { type DeadlineSettings, type WatchedWrite, WriteDeadline } from '../storage/write-deadline.js';
import { PLACEHOLDER } from './keys.js';

/** Below the backoff of `commitRetry`, so that each of its steps probes. */
const PROBE_PAUSE_MS = 4_000;
/** In a Worker, requests wait for the probe. Elsewhere, a slower one still counts. */
const PROBE_WAIT_MS = 2_000;
const EXTENSION_MS = 3_600_000;
/** A late slot commits by itself. */
const SLOT_KEY = /\/slot\/\w+-\w+$/;

export class SharedWriteDeadline extends WriteDeadline {
  #probeAt = 0;
  #extension: { readonly ms: number; readonly until: number } | undefined;
  /** The hung writes that a probe has overtaken. */
  readonly #overtaken = new WeakSet<object>();

  constructor(
    settings: DeadlineSettings,
    private readonly adapter: SharedStorage,
  ) {
    super(settings);
  }

  protected override get timeoutMs(): number {
    return this.#extension && elapsedMs() < this.#extension.until ? this.#extension.ms : super.timeoutMs;
  }

  protected override setError(error: StorageError | undefined, hasSucceeded?: boolean): void {
    this.#probeAt = elapsedMs() + PROBE_PAUSE_MS;
    super.setError(error, hasSucceeded);
  }

  /** The attempt of a slow write has been given up. Its retry gets more time, or a slow store would never complete a checkpoint. */
  protected override onSettled(write: WatchedWrite, key: string, hasSucceeded: boolean): void {
    const isLate = this.hung.has(write) || this.#overtaken.has(write);
    if (isLate && hasSucceeded && !SLOT_KEY.test(key))
      this.#extension = { ms: 2 * write.timeoutMs, until: elapsedMs() + EXTENSION_MS };
    super.onSettled(write, key, hasSucceeded);
  }

  /** Accepts writes again if the store responds to one. Undefined unless a probe is due. */
  probe(key: string): Promise<void> | undefined {
    const { adapter, error } = this;
    if (error === undefined || elapsedMs() < this.#probeAt) return undefined;
    this.#probeAt = elapsedMs() + PROBE_WAIT_MS + PROBE_PAUSE_MS;
    const write = async (): Promise<void> => {
      const [created] = await Promise.allSettled([adapter.create(key, PLACEHOLDER)]);
      if (this.error === error) {
        for (const hung of this.hung) this.#overtaken.add(hung);
        this.hung.clear();
        this.setError(undefined, created.status === 'fulfilled');
      }
      await adapter.delete(key);
    };
    return new Promise((resolve) => {
      write()
        .finally(deadlineTimer(resolve, PROBE_WAIT_MS))
        .then(resolve, () => resolve());
    });
  }
}
