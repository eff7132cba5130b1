// Reports progress on stderr: a bar on a terminal, otherwise a line at intervals.
import { elapsedMs } from '../../base/host-timers.js';
import { count } from './usage.js';

const BAR_LENGTH = 24;
const BAR_MS = 100;
const LINE_MS = 10_000;

export class Progress {
  private shownAt = elapsedMs();
  private isVisible = false;

  constructor(private readonly title: string) {}

  /** @param fraction from 0 to 1; undefined if the total is unknown */
  show(items: number | undefined, fraction: number | undefined, noun?: string): void {
    const { isTTY } = process.stderr;
    const now = elapsedMs();
    if (now - this.shownAt < (isTTY ? BAR_MS : LINE_MS)) return;
    this.shownAt = now;
    const clamped = fraction === undefined ? undefined : Math.min(1, fraction);
    const percent = clamped !== undefined && `${Math.floor(clamped * 100)} %`;
    const text = [percent, items !== undefined && count(items, noun)].filter(Boolean).join(', ');
    if (!isTTY) {
      process.stderr.write(`${this.title}: ${text}\n`);
      return;
    }
    const full = Math.round((clamped ?? 0) * BAR_LENGTH);
    const bar = clamped === undefined ? '' : `${'█'.repeat(full)}${'░'.repeat(BAR_LENGTH - full)} `;
    process.stderr.write(`\r\x1b[K${this.title} ${bar}${text}`);
    this.isVisible = true;
  }

  /** Erases the bar. */
  end(): void {
    if (this.isVisible) process.stderr.write('\r\x1b[K');
    this.isVisible = false;
  }
}
