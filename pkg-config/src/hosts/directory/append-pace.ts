// Decides whether an append blocks the main thread. That saves the hand-off to the thread pool and back, which is a large part of a
// fast flush. It pays only while the disk is fast and the process has nothing else to do.
import { elapsedMs } from '../../base/host-timers.js';
import { hasTimers, nextTurn } from '../../base/next-turn.js';

const FAST_MS = 2;
/** A longer turn of the event loop has run other work, which an asynchronous append would have overlapped. */
const IDLE_TURN_MS = 0.2;
const BLOCKING_BYTES_MAX = 16 * 1024;
/** Each fast append earns one credit. The range above the threshold absorbs outliers. */
const CREDIT = { min: -256, blocking: 16, max: 64, penalty: 8 };

export class AppendPace {
  #credit = 0;
  /** Fake timers that were installed before the import may never end a turn. */
  #hasTurns = false;

  constructor() {
    if (hasTimers) void nextTurn().then(() => (this.#hasTurns = true));
  }

  /** Runs an append of so many bytes. It always takes a turn of the event loop, in which other requests can join the next commit. */
  async run(bytes: number, append: (blocks: boolean) => Promise<void>): Promise<void> {
    const blocks = this.#hasTurns && this.#credit >= CREDIT.blocking && bytes <= BLOCKING_BYTES_MAX;
    const start = elapsedMs();
    const appended = append(blocks);
    const returned = elapsedMs();
    await appended;
    if (!blocks) return this.#earn(elapsedMs() - start < FAST_MS ? 1 : this.#credit > 0 ? -1 : 0);
    await nextTurn();
    const penalties = Math.floor((returned - start) / FAST_MS) + Number(elapsedMs() - returned > IDLE_TURN_MS);
    this.#earn(penalties === 0 ? 1 : -penalties * CREDIT.penalty);
  }

  #earn(credit: number): void {
    this.#credit = Math.min(Math.max(this.#credit + credit, CREDIT.min), CREDIT.max);
  }
}
