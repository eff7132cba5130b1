// How far a question is read. It stops when the screen is full, and goes on while one scrolls.
import { batch, signal } from '@preact/signals';
import type { Item } from '../../../backend/backend.js';
import type { Page } from './pages.js';

export class Reading {
  readonly rows = signal<readonly Item[]>([]);
  /** Items that were looked at. */
  readonly read = signal(0);
  readonly units = signal(0);
  /** `paused` has enough for the screen, `stopped` was told to stop, `done` has read everything. */
  readonly state = signal<'paused' | 'reading' | 'stopped' | 'done' | 'refused'>('paused');
  readonly problem = signal<unknown>(undefined);
  /** True once anything was answered. */
  readonly isAnswered = signal(false);
  #pages: AsyncGenerator<Page, undefined>;
  #wanted = 0;
  readonly #pagesMax: number;

  /** It stops by itself after `pagesMax` pages in a row. */
  constructor(pages: AsyncGenerator<Page, undefined>, pagesMax = Number.POSITIVE_INFINITY) {
    this.#pagesMax = pagesMax;
    this.#pages = pages;
  }

  /** Reads on until there are as many rows, or nothing is left. */
  async want(rows: number): Promise<void> {
    this.#wanted = Math.max(this.#wanted, rows);
    if (this.state.peek() !== 'paused') return;
    this.state.value = 'reading';
    for (let pages = 0; this.state.peek() === 'reading' && this.rows.peek().length < this.#wanted; pages += 1) {
      if (pages < this.#pagesMax) await this.#next();
      else this.stop();
    }
    if (this.state.peek() === 'reading') this.state.value = 'paused';
  }

  stop(): void {
    if (this.state.peek() === 'reading') this.state.value = 'stopped';
  }

  /** Goes on after a stop. */
  goOn(): void {
    if (this.state.peek() !== 'stopped') return;
    this.state.value = 'paused';
    void this.want(this.#wanted);
  }

  /** Ends with a problem. What was read before it would look like the answer. */
  refuse(problem: unknown): void {
    batch(() => {
      this.rows.value = [];
      this.problem.value = problem;
      this.state.value = 'refused';
      this.isAnswered.value = true;
    });
  }

  /** Shows rows that came or went without being read from the table. */
  follow(rows: readonly Item[]): void {
    batch(() => {
      this.read.value = this.read.peek() + rows.length - this.rows.peek().length;
      this.rows.value = rows;
    });
  }

  /** Replaces what has been read. `pages` continues after it, and is undefined if nothing is left. */
  replace(rows: readonly Item[], read: number, pages: AsyncGenerator<Page, undefined> | undefined): void {
    this.#pages = pages ?? this.#pages;
    batch(() => {
      const before = this.rows.peek();
      if (rows.length !== before.length || rows.some((row, at) => row !== before[at])) this.rows.value = rows;
      this.read.value = read;
      this.state.value = pages === undefined ? 'done' : 'paused';
    });
  }

  async #next(): Promise<void> {
    try {
      const { value: page } = await this.#pages.next();
      if (page === undefined) return;
      batch(() => {
        if (page.items.length > 0) this.rows.value = [...this.rows.peek(), ...page.items];
        this.read.value += page.read;
        this.units.value += page.units;
        this.isAnswered.value = true;
        if (page.isLast) this.state.value = 'done';
      });
    } catch (error) {
      this.refuse(error);
    }
  }
}
