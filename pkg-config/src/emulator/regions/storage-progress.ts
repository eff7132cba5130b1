// Stores a region when other regions wait for that, and reports to its engine how far that has got.
import { clearHostTimeout, hostTimeout } from '../../base/host-timers.js';
import type { SessionPersistence } from '../../database/engine/session-persistence.js';

/** Nobody waits longer than this for another region's storage. */
const STALL_MS = 5_000;

export class StorageProgress {
  readonly #persistence: SessionPersistence | undefined;
  readonly #ended: (stored: number | undefined) => void;
  #isSaving = false;
  /** Resolves when the save in progress has ended or stalled. Undefined if there is none to wait for. */
  pending: Promise<void> | undefined;

  /** `ended` gets the mark that is stored, or undefined if a save has failed or stalled. */
  constructor(persistence: SessionPersistence | undefined, ended: (stored: number | undefined) => void) {
    this.#persistence = persistence;
    this.#ended = ended;
  }

  /** Stores the present state if there is a mark for it. One save runs at a time, and a failing storage is left to its own retries. */
  save(nextMark: () => number | undefined): void {
    const persistence = this.#persistence;
    if (persistence === undefined || this.#isSaving || persistence.state().fault !== undefined) return;
    const mark = nextMark();
    if (mark === undefined) return;
    this.#isSaving = true;
    this.pending = new Promise((resolve) => {
      const report = (stored: number | undefined): void => {
        this.pending = undefined;
        resolve();
        this.#ended(stored);
      };
      const stall = hostTimeout(() => report(undefined), STALL_MS);
      const end = (stored: number | undefined): void => {
        clearHostTimeout(stall);
        this.#isSaving = false;
        report(stored);
      };
      persistence.save().then(
        () => end(mark),
        () => end(undefined),
      );
    });
  }
}
