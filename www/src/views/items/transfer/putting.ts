// Puts the items of a file into a table.
import { type Item, isRefusal } from '../../../backend/backend.js';
import { keyOf, type TableDescription } from '../../../data/table.js';
import { amount, count } from '../../../data/words.js';
import { creation } from '../../../data/writes.js';
import { changes, rewritten } from '../../../state/changes.js';
import { forEach } from '../../../state/each.js';
import { sentenceOf } from '../../../state/notices.js';
import type { Undo } from '../../../state/undo-history.js';
import type { Writer } from '../../../state/writer.js';
import { undoOf } from '../undo.js';
import type { Entry } from './entry.js';
import { callWithRetry, writeBatch } from './retry.js';

/** An import of more items cannot be taken back: the page would have to remember what they replaced. */
export const UNDO_MAX = 1_000;
/** A page cannot show more, and nobody reads them. */
const NAMED_MAX = 1_000;
/** As many items as a request takes, and as many letters as are below its bytes. */
const BATCH = { items: 25, letters: 4_000_000 };
const TRANSACTION = { items: 100, letters: 1_200_000 };

interface Numbered {
  readonly item: Item;
  readonly line: number;
}

function groupsOf(all: readonly Numbered[], most: typeof BATCH): readonly (readonly Numbered[])[] {
  const groups: Numbered[][] = [];
  let letters = Number.POSITIVE_INFINITY;
  for (const one of all) {
    const { length } = JSON.stringify(one.item);
    letters += length;
    if (letters > most.letters || groups.at(-1)?.length === most.items) {
      groups.push([]);
      letters = length;
    }
    groups.at(-1)?.push(one);
  }
  return groups;
}

export class Putting {
  readonly #table: TableDescription;
  readonly #writer: Writer;
  /** True if items that are there give way. */
  readonly #replaces: boolean;
  readonly #written: Map<string, { readonly before: Item | undefined; readonly after: Item }> | undefined;
  written = 0;
  left = 0;
  /** Items that could not be put, and why: the first of them each by its line. */
  refused = 0;
  readonly #refusals: { readonly line: number; readonly words: string }[] = [];

  constructor(table: TableDescription, writer: Writer, replaces: boolean, count: number) {
    this.#table = table;
    this.#writer = writer;
    this.#replaces = replaces;
    this.#written = count <= UNDO_MAX ? new Map() : undefined;
  }

  /** Takes back what was written; undefined if that is too much. */
  get undo(): Undo | undefined {
    return this.#written && undoOf(this.#table, [...this.#written.values()]);
  }

  async put(entries: readonly Entry[], isStopped: () => boolean): Promise<void> {
    const latest = new Map<string, Numbered>();
    for (const { item, line, fault } of entries) {
      if (item === undefined || fault !== undefined) {
        this.#refuse(line, fault ?? 'not an item');
        continue;
      }
      const id = JSON.stringify(keyOf(this.#table, item));
      // Of items with one key, the last replaces the others, and the first leaves no room for them.
      if (latest.has(id)) this.left += 1;
      if (this.#replaces || !latest.has(id)) latest.set(id, { item, line });
    }
    const all = [...latest.values()];
    if (!this.#replaces) await forEach(groupsOf(all, TRANSACTION), (group) => this.#makeAll(group), isStopped);
    else if (this.#written === undefined) await forEach(groupsOf(all, BATCH), (group) => this.#putBatch(group), isStopped);
    else await forEach(all, (one) => this.#putOne(one), isStopped);
  }

  /** Notifies the other views. */
  end(): void {
    const { TableName: table } = this.#table;
    if (this.#written === undefined) rewritten.value = { table };
    else changes.value = [...this.#written.values()].map(({ after: item }) => ({ table, key: keyOf(this.#table, item), item }));
  }

  /** Makes items that are not there, all in one request: each has its condition, which a batch cannot have. */
  async #makeAll(group: readonly Numbered[]): Promise<void> {
    const TransactItems = group.map(({ item }) => ({ Put: creation(this.#table, item).input }));
    try {
      await callWithRetry('TransactWriteItems', { TransactItems }, this.#writer);
      for (const { item } of group) this.#note(item, undefined);
    } catch (error) {
      if (!isRefusal(error, 'TransactionCanceledException', 'ValidationException')) throw error;
      const isCancelled = error.name === 'TransactionCanceledException';
      // The answer has a reason for each item, in their order.
      const reasons = (isCancelled && /\[(.*)\]/.exec(error.message)?.[1]?.split(', ')) || [];
      const rest = group.filter((_, place) => reasons[place] === 'None');
      if (rest.length === group.length) throw error;
      for (const [place, one] of group.entries()) {
        if (reasons[place] === 'ConditionalCheckFailed') this.left += 1;
        else if (reasons[place] !== 'None') await this.#putOne(one);
      }
      if (rest.length > 0) await this.#makeAll(rest);
    }
  }

  #note(item: Item, old: Item | undefined): void {
    const id = JSON.stringify(keyOf(this.#table, item));
    const earlier = this.#written?.get(id);
    this.#written?.set(id, { before: earlier === undefined ? old : earlier.before, after: item });
    this.written += 1;
  }

  async #putOne({ item, line }: Numbered): Promise<void> {
    const { TableName } = this.#table;
    const input = this.#replaces ? { TableName, Item: item, ReturnValues: 'ALL_OLD' } : creation(this.#table, item).input;
    try {
      this.#note(item, (await callWithRetry('PutItem', input, this.#writer))['Attributes'] as Item | undefined);
    } catch (error) {
      if (isRefusal(error, 'ConditionalCheckFailedException')) this.left += 1;
      else if (isRefusal(error, 'ValidationException')) this.#refuse(line, sentenceOf(error));
      else throw error;
    }
  }

  async #putBatch(batch: readonly Numbered[]): Promise<void> {
    const requests = batch.map(({ item }) => ({ PutRequest: { Item: item } }));
    try {
      await writeBatch(this.#table.TableName, requests, this.#writer);
      this.written += batch.length;
    } catch (error) {
      // One that cannot be put spoils the others.
      if (!isRefusal(error, 'ValidationException')) throw error;
      for (const one of batch) await this.#putOne(one);
    }
  }

  #refuse(line: number, words: string): void {
    this.refused += 1;
    if (this.#refusals.length < NAMED_MAX) this.#refusals.push({ line, words });
  }

  /** Why items could not be put, if that is more than a sentence can say. */
  get refusals(): readonly string[] | undefined {
    if (this.refused < 2) return undefined;
    const named = this.#refusals.toSorted((one, other) => one.line - other.line);
    const more = this.refused - named.length;
    return [
      ...named.map(({ line, words }) => `Line ${count(line)}: ${words}`),
      ...(more > 0 ? [`And ${count(more)} more`] : []),
    ];
  }

  /** What was done, in a sentence. */
  get words(): string {
    const [first] = this.#refusals;
    const parts = [
      `Imported ${amount(this.written, 'item')} into ${this.#table.TableName}`,
      this.left > 0 && `skipped ${amount(this.left, 'existing item')}`,
      this.refused > 0 &&
        `rejected ${amount(this.refused, 'item')}${this.refused > 1 ? '' : `, line ${first?.line}: ${first?.words}`}`,
    ];
    return parts.filter(Boolean).join('; ');
  }
}
