// Keeps what is read of a table below a number of read units a second.
import { setTimeout as sleep } from 'node:timers/promises';

export class Budget {
  /** When what was read so far is paid for. */
  private paidAt = 0;
  private unitsPerItem: number | undefined;

  /** `unitsPerSecond` is undefined if anything may be read. */
  constructor(private readonly unitsPerSecond: number | undefined) {}

  /** Waits until more may be read, or `signal` says stop. Returns how many items a page may have; undefined if there is no limit. */
  async page(signal: AbortSignal): Promise<number | undefined> {
    if (this.unitsPerSecond === undefined) return undefined;
    while (this.paidAt > Date.now() && !signal.aborted) {
      await sleep(this.paidAt - Date.now(), undefined, { signal }).catch(() => undefined);
    }
    // An item of 4 KB costs half a unit. The first page tells what these cost.
    return Math.max(1, Math.floor(this.unitsPerSecond / (this.unitsPerItem ?? 1)));
  }

  spend(units: number, items: number): void {
    if (this.unitsPerSecond === undefined) return;
    if (items > 0) this.unitsPerItem = units / items;
    this.paidAt = Math.max(this.paidAt, Date.now()) + (units / this.unitsPerSecond) * 1_000;
  }
}
