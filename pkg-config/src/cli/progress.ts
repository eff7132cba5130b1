// Shows how far something is: a bar on a terminal, a line now and then elsewhere.
import { count } from './usage.js';

const BAR_LENGTH = 24;
const BAR_MS = 100;
const LINE_MS = 10_000;

export class Progress {
  private shownAt = Date.now();
  private isOpen = false;

  constructor(private readonly title: string) {}

  /** `share` is from 0 to 1; undefined if nobody knows how much there is. */
  show(items: number, share: number | undefined, thing?: string): void {
    const { isTTY } = process.stderr;
    const now = Date.now();
    if (now - this.shownAt < (isTTY ? BAR_MS : LINE_MS)) return;
    this.shownAt = now;
    const part = share === undefined ? undefined : Math.min(1, share);
    const percent = part === undefined ? '' : `${Math.floor(part * 100)} %, `;
    if (!isTTY) {
      process.stderr.write(`${this.title}: ${percent}${count(items, thing)}\n`);
      return;
    }
    const full = Math.round((part ?? 0) * BAR_LENGTH);
    const bar = part === undefined ? '' : `${'█'.repeat(full)}${'░'.repeat(BAR_LENGTH - full)} `;
    process.stderr.write(`\r\x1b[K${this.title} ${bar}${percent}${count(items, thing)}`);
    this.isOpen = true;
  }

  /** Takes the bar away. */
  end(): void {
    if (this.isOpen) process.stderr.write('\r\x1b[K');
    this.isOpen = false;
  }
}
