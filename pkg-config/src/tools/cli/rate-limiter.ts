// Limits the read capacity units that a copy consumes per second.

import { setTimeout as sleep } from 'node:timers/promises';
import { elapsedMs } from '../../base/host-timers.js';

export class RateLimiter {
  /** The time at which the capacity consumed so far has been replenished. */
  private availableAt = 0;
  private unitsPerItem: number | undefined;

  /** @param unitsPerSecond undefined for no limit */
  constructor(private readonly unitsPerSecond: number | undefined) {}

  /** Waits for capacity, or until `signal` aborts. Returns the maximum number of items in the next page; undefined for no limit. */
  async acquire(signal: AbortSignal): Promise<number | undefined> {
    if (this.unitsPerSecond === undefined) return undefined;
    while (this.availableAt > elapsedMs() && !signal.aborted) {
      await sleep(this.availableAt - elapsedMs(), undefined, { signal }).catch(() => undefined);
    }
    // An item of 4 KB costs half a unit. The first page shows the actual cost per item.
    return Math.max(1, Math.floor(this.unitsPerSecond / (this.unitsPerItem ?? 1)));
  }

  consume(units: number, items: number): void {
    if (this.unitsPerSecond === undefined) return;
    if (items > 0) this.unitsPerItem = units / items;
    this.availableAt = Math.max(this.availableAt, elapsedMs()) + (units / this.unitsPerSecond) * 1_000;
  }
}
