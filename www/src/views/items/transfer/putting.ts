// Puts the items of a file into a table.
import { type Item, isRefusal } from '../../../backend/backend.js';
import { type FilePlace, KeyIndex, keyId } from '../../../data/item-files.js';
import { versioned } from '../../../data/kv.js';
import { keyNamesOf, keyOf, type TableDescription } from '../../../data/table.js';
import { amount, count } from '../../../data/words.js';
import { creation } from '../../../data/writes.js';
import { changes, rewritten } from '../../../state/changes.js';
import { forEach } from '../../../state/each.js';
import { sentenceOf } from '../../../state/notices.js';
import type { Undo } from '../../../state/undo-history.js';
import type { Writer } from '../../../state/writer.js';
import { undoOf } from '../undo.js';
import { asStored } from './as-stored.js';
import type { Entry } from './entry.js';
import { conflictOf, type Policy, readStored } from './fates.js';
import { callWithRetry, writeBatch } from './retry.js';

/** An import of more items cannot be taken back: the page would have to remember what they replaced. */
export const UNDO_MAX = 1_000;
/** A page cannot show more, and nobody reads them. */
const NAMED_MAX = 1_000;
/** As many items as a request takes, and as many letters as are below its bytes. */
const BATCH = { items: 25, letters: 4_000_000 };
const TRANSACTION = { items: 100, letters: 1_200_000 };

interface Numbered extends FilePlace {
  readonly item: Item;
  /** The last row before it with the same key. */
  readonly earlier: FilePlace | undefined;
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
  readonly #policy: Policy;
  readonly #keys: KeyIndex;
  #position = 0;
  readonly #written: Map<string, { readonly before: Item | undefined; readonly after: Item }> | undefined;
  written = 0;
  /** The items that were skipped because the table has their key: with the same content, and with other content. */
  #equal = 0;
  #differing = 0;
  /** The rows with the key of an earlier row, and the first of them. */
  #duplicates = 0;
  #firstDuplicate: Numbered | undefined;
  /** The first row at which the import has stopped, with the reason. */
  conflict: (FilePlace & { readonly text: string }) | undefined;
  /** Items that could not be put, and why: the first of them each by its line. */
  refused = 0;
  readonly #refusals: { readonly line: number; readonly words: string }[] = [];

  constructor(table: TableDescription, writer: Writer, policy: Policy, count: number) {
    this.#table = table;
    this.#writer = writer;
    this.#policy = policy;
    this.#keys = new KeyIndex(keyNamesOf(table));
    this.#written = count <= UNDO_MAX ? new Map() : undefined;
  }

  /** Takes back what was written; undefined if that is too much. */
  get undo(): Undo | undefined {
    return this.#written && undoOf(this.#table, [...this.#written.values()]);
  }

  async put(entries: readonly Entry[], isStopped: () => boolean): Promise<void> {
    const isOver = () => this.conflict !== undefined || isStopped();
    const pending: Numbered[] = [];
    for (const { item, line, fault } of entries) {
      if (item === undefined || fault !== undefined) {
        this.#refuse(line, fault ?? 'not an item');
        continue;
      }
      const position = this.#position;
      this.#position += 1;
      const earlier = this.#keys.add(item, position, line);
      // The later of two rows with one key must find the earlier one in the table.
      if (earlier !== undefined && earlier.position >= position - pending.length) await this.#putAll(pending.splice(0), isOver);
      if (isOver()) return;
      pending.push({ item: versioned(this.#table, item), line, position, earlier });
    }
    await this.#putAll(pending, isOver);
  }

  /** The items have distinct keys. */
  #putAll(all: readonly Numbered[], isOver: () => boolean): Promise<void> {
    if (this.#policy !== 'replace') return forEach(groupsOf(all, TRANSACTION), (group) => this.#makeAll(group), isOver);
    if (this.#written === undefined) return forEach(groupsOf(all, BATCH), (group) => this.#putBatch(group), isOver);
    return forEach(all, (one) => this.#putOne(one), isOver);
  }

  /** Notifies the other views. */
  end(): void {
    const { TableName: table } = this.#table;
    if (this.#written === undefined) rewritten.value = { table };
    else
      changes.value = [...this.#written.values()].map(({ after }) => {
        const item = asStored(after);
        return { table, key: keyOf(this.#table, item), item };
      });
  }

  /** Makes items that are not there, all in one request: each has its condition, which a batch cannot have. */
  async #makeAll(group: readonly Numbered[]): Promise<void> {
    const TransactItems = group.map(({ item }) => ({ Put: creation(this.#table, item).input }));
    try {
      await callWithRetry('TransactWriteItems', { TransactItems }, this.#writer);
      for (const one of group) this.#note(one, undefined);
    } catch (error) {
      if (!isRefusal(error, 'TransactionCanceledException', 'ValidationException')) throw error;
      const isCancelled = error.name === 'TransactionCanceledException';
      // The answer has a reason for each item, in their order.
      const reasons = (isCancelled && /\[(.*)\]/.exec(error.message)?.[1]?.split(', ')) || [];
      if (group.every((_, place) => reasons[place] === 'None')) throw error;
      const existing = group.filter((_, place) => reasons[place] === 'ConditionalCheckFailed');
      const deleted = await this.#skip(existing);
      for (const [place, one] of group.entries())
        if (reasons[place] !== 'None' && !existing.includes(one) && this.#isDue(one)) await this.#putOne(one);
      const rest = group.filter((one, place) => (reasons[place] === 'None' || deleted.includes(one)) && this.#isDue(one));
      if (rest.length > 0) await this.#makeAll(rest);
    }
  }

  #isDue({ position }: Numbered): boolean {
    return this.conflict === undefined || position < this.conflict.position;
  }

  /** Counts the items whose keys the table has, or stops at one with other content. Returns those that have been deleted since. */
  async #skip(existing: readonly Numbered[]): Promise<Numbered[]> {
    const stored = await readStored(this.#table, existing, (operation, input) => callWithRetry(operation, input, this.#writer));
    for (const [index, one] of existing.entries()) {
      const old = stored[index];
      if (old === undefined || !this.#isDue(one)) continue;
      const text = conflictOf(this.#table, one.item, old, one.earlier?.line);
      if (text !== undefined && this.#policy === 'stop') this.conflict = { ...one, text };
      else if (one.earlier !== undefined) this.#noteDuplicate(one);
      else if (text === undefined) this.#equal += 1;
      else this.#differing += 1;
    }
    return existing.filter((_, index) => stored[index] === undefined);
  }

  #noteDuplicate(one: Numbered): void {
    this.#duplicates += 1;
    if (this.#firstDuplicate === undefined || one.position < this.#firstDuplicate.position) this.#firstDuplicate = one;
  }

  #note(one: Numbered, old: Item | undefined): void {
    if (one.earlier !== undefined && this.#policy === 'replace') this.#noteDuplicate(one);
    else this.written += 1;
    if (this.#written === undefined) return;
    const id = keyId(keyNamesOf(this.#table), one.item);
    const earlier = this.#written.get(id);
    this.#written.set(id, { before: earlier === undefined ? old : earlier.before, after: one.item });
  }

  async #putOne(one: Numbered): Promise<void> {
    const { item, line } = one;
    const { TableName } = this.#table;
    const input =
      this.#policy === 'replace' ? { TableName, Item: item, ReturnValues: 'ALL_OLD' } : creation(this.#table, item).input;
    try {
      this.#note(one, (await callWithRetry('PutItem', input, this.#writer))['Attributes'] as Item | undefined);
    } catch (error) {
      if (isRefusal(error, 'ConditionalCheckFailedException'))
        for (const deleted of await this.#skip([one])) await this.#putOne(deleted);
      else if (isRefusal(error, 'ValidationException')) this.#refuse(line, sentenceOf(error));
      else throw error;
    }
  }

  async #putBatch(batch: readonly Numbered[]): Promise<void> {
    const requests = batch.map(({ item }) => ({ PutRequest: { Item: item } }));
    try {
      await writeBatch(this.#table.TableName, requests, this.#writer);
      for (const one of batch) this.#note(one, undefined);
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
    const duplicate = this.#firstDuplicate;
    const rows = amount(this.#duplicates, 'row');
    const parts = [
      `Imported ${amount(this.written, 'item')} into ${this.#table.TableName}`,
      this.#equal > 0 && `skipped ${amount(this.#equal, 'item')} that the table already had`,
      this.#differing > 0 && `skipped ${amount(this.#differing, 'existing item')}`,
      duplicate &&
        `${this.#policy === 'replace' ? `${rows} replaced an earlier row with the same key` : `skipped ${rows} with a duplicate key`} ` +
          `(line ${duplicate.line} after line ${duplicate.earlier?.line})`,
      this.refused > 0 &&
        `rejected ${amount(this.refused, 'item')}${this.refused > 1 ? '' : `, line ${first?.line}: ${first?.words}`}`,
      this.conflict &&
        `stopped at line ${this.conflict.line}: ${this.conflict.text}. To continue, import again, and skip or overwrite such items`,
    ];
    return parts.filter(Boolean).join('; ');
  }
}
