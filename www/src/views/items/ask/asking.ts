// What was asked last of a table, and what is to be seen of it.
import { effect, signal, untracked } from '@preact/signals';
import { isRefusal } from '../../../backend/backend.js';
import type { TableDescription } from '../../../data/table.js';
import { changes, rewritten } from '../../../state/changes.js';
import { readTable, readTables, tableNamed } from '../../../state/tables.js';
import { isMetered } from '../../../state/target.js';
import { scanPage } from '../../../state/unmetered.js';
import { Attributes } from '../attributes.js';
import { Answer, type Asked } from './answer.js';
import { followWrites, versionOf } from './follow.js';

/** Items that are enough to know a table's attributes. */
const LOOK = 100;

export class Asking {
  readonly #name: string;
  #hasLooked = false;
  #unfollow: (() => void) | undefined;
  readonly attributes: Attributes;
  /** The last question. Its answer may still be on its way. */
  readonly latest = signal<Answer | undefined>(undefined);
  /** The last question that has an answer: what is there stays until then. */
  readonly shown = signal<Answer | undefined>(undefined);

  constructor(table: TableDescription) {
    this.#name = table.TableName;
    this.attributes = new Attributes(table);
  }

  /** Asks of the table as it is described now. What is asked again is read as far as before. */
  ask(table: TableDescription, asked: Asked): void {
    this.latest.peek()?.reading.stop();
    const answer = new Answer(table, this.attributes, asked);
    const before = this.shown.peek();
    if (asked.line === '') this.#hasLooked = true;
    this.latest.value = answer;
    answer.begin(answer.isLike(before) ? before?.rows.peek().length : undefined);
    this.#unfollow?.();
    const version = untracked(() => versionOf(this.#name));
    this.#unfollow = answer.isWrite ? undefined : followWrites(answer, this.#name, version);
  }

  /** Reads some items, whatever is asked: what a question has brought would be all that the line can offer. */
  async look(table: TableDescription): Promise<void> {
    if (this.#hasLooked) return;
    this.#hasLooked = true;
    // Whoever cannot read the table is told so by the question itself.
    const page = await scanPage(table, LOOK).catch(() => undefined);
    this.attributes.learn(page?.items ?? []);
  }

  /** Follows answers and changes until the returned function is called. */
  follow(): () => void {
    const ends = [
      effect(() => {
        const latest = this.latest.value;
        if (latest === undefined || !latest.reading.isAnswered.value) return;
        // Rows that would only change their places are shown once all of them are there.
        const isWhole = latest.reading.state.value !== 'reading';
        if (isWhole || (!latest.isSortedHere && !latest.isLike(this.shown.peek()))) this.shown.value = latest;
      }),
      effect(() => {
        const made = changes.value.filter(({ table }) => table === this.#name);
        if (made.length > 0) this.shown.peek()?.take(made);
      }),
      effect(() => {
        const table = rewritten.value?.table === this.#name ? untracked(() => tableNamed(this.#name)) : undefined;
        const last = this.latest.peek();
        if (table !== undefined && last !== undefined) untracked(() => this.ask(table, { ...last.asked, isMeant: false }));
      }),
      // A remote endpoint does not report its writes, so the item count is read again after the console's own.
      effect(() => {
        const hasWritten = [...changes.value, rewritten.value].some((change) => change?.table === this.#name);
        if (hasWritten && isMetered()) untracked(() => void readTable(this.#name));
      }),
      // A table that is gone is told of by the page around, and one that a statement has changed has another number of items.
      effect(() => {
        const { reading, isWrite } = this.latest.value ?? {};
        const isGone = isRefusal(reading?.problem.value, 'ResourceNotFoundException');
        if (isGone || (isWrite && reading?.state.value === 'done')) void readTables();
      }),
    ];
    return () => {
      for (const end of ends) end();
      this.#unfollow?.();
      this.latest.peek()?.reading.stop();
    };
  }
}
