// The log and the progress of an opening with `restoreIfEmpty`.

import { elapsedMs } from '../../../base/host-timers.js';
import type { RestorePoint } from '../../../database/archive/discovery.js';
import { isoTime } from '../../../database/archive/errors.js';
import type { ProgressHandler, Settings } from '../../../database/options/options.js';

/** Progress is logged after this share, or after this time. */
const LOG_EVERY = { share: 0.1, ms: 10_000 };
/** The size of a restore is unknown until it ends. */
const RESTORE_TOTAL = 1_000_000;

const log = (message: string): void => console.warn(`snowglobe: ${message}`);

export class RestoreReporter {
  readonly #subject: string;
  #total = 0;
  /** The share that the load of the directory has reported. A resumed restore gets the rest. */
  #loaded = 0;
  #logged = { share: -1, ms: 0 };

  constructor(private readonly settings: Settings) {
    this.#subject = `the database "${settings.name}"`;
  }

  readonly onLoad: ProgressHandler = ({ done, total }) => {
    this.#total = total;
    if (done >= total) return;
    this.#loaded = done / total;
    this.settings.onProgress?.({ done, total });
  };

  restoring({ archive, cut }: RestorePoint): void {
    log(`restoring ${this.#subject} as of ${isoTime(cut.time)}, from the incarnation ${archive.id.incarnation}`);
    this.#total = Math.max(this.#total, RESTORE_TOTAL);
  }

  advance(share: number): void {
    const [last, ms, total] = [this.#logged, elapsedMs(), this.#total];
    if (share >= last.share + LOG_EVERY.share || ms >= last.ms + LOG_EVERY.ms) {
      log(`restoring ${this.#subject}: ${last.share < 0 && share > 0 ? 'resuming at ' : ''}${Math.floor(share * 100)} %`);
      this.#logged = { share, ms };
    }
    const done = Math.ceil((this.#loaded + (1 - this.#loaded) * share) * total);
    if (done < total) this.settings.onProgress?.({ done, total });
  }

  restored(): void {
    log(`restored ${this.#subject}. Its streams start empty: unhandled stream records are lost`);
  }

  notRevoked({ message }: Error): void {
    log(`if the directory of ${this.#subject} is lost before its next upload, change the sync server's epoch: ${message}`);
  }

  complete(): void {
    if (this.#total > 0) this.settings.onProgress?.({ done: this.#total, total: this.#total });
  }
}
