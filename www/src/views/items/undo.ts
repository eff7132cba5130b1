// Undoes writes of items, only if each whole item is still as the write left it.
import type { Item } from '../../backend/backend.js';
import { isSameItem } from '../../data/changes.js';
import { itemsWords } from '../../data/item-words.js';
import { isSameContent, versioned } from '../../data/kv.js';
import { keyOf, type TableDescription } from '../../data/table.js';
import { amount, count } from '../../data/words.js';
import { changes } from '../../state/changes.js';
import { forEach } from '../../state/each.js';
import { inSameTable } from '../../state/same-table.js';
import { type Undo, UndoConflictError } from '../../state/undo-history.js';
import type { Writer } from '../../state/writer.js';
import { readItem, swap } from './drawer/writing.js';

/** An item before and after a write. Undefined stands for no item. */
export type ItemWrite =
  { readonly before: Item | undefined; readonly after: Item } | { readonly before: Item; readonly after: undefined };

/** The undo of one action's writes. `onUndone` is called once all are reverted. */
export function undoOf(table: TableDescription, writes: readonly ItemWrite[], onUndone?: () => void): Undo {
  const reversal = new Reversal(table, writes);
  return inSameTable(table, async (writer) => {
    await reversal.revertAll(writer);
    onUndone?.();
  });
}

const itemIn = (write: ItemWrite): Item => (write.after === undefined ? write.before : write.after);

class Reversal {
  readonly #table: TableDescription;
  readonly #total: number;
  /** The writes that are not reverted yet. It outlasts a failed attempt. */
  readonly #pending: Set<ItemWrite>;

  constructor(table: TableDescription, writes: readonly ItemWrite[]) {
    this.#table = table;
    this.#total = writes.length;
    this.#pending = new Set(writes);
  }

  async revertAll(writer: Writer): Promise<void> {
    const changed = await this.#revert(writer, false);
    if (changed.length === 0) return;
    if (this.#total === 1) throw new UndoConflictError('it has been changed since');
    const [reverted, others] = [this.#total - this.#pending.size, this.#pending.size - changed.length];
    const state = reverted === 0 ? 'Nothing was undone' : `${amount(reverted, 'item is', 'items are')} already reverted`;
    const rest = { label: `Undo the other ${amount(others, 'item')}`, undo: this.#revertUnchanged };
    throw new UndoConflictError(`${this.#describe(changed)}. ${state}`, others > 0 ? rest : undefined);
  }

  readonly #revertUnchanged: Undo = async (writer) => {
    const changed = await this.#revert(writer, true);
    const text = `Undone for ${count(this.#total - changed.length)} of ${amount(this.#total, 'item')}`;
    return { kind: 'done', text: changed.length === 0 ? text : `${text}. ${this.#describe(changed)}` };
  };

  #describe(changed: readonly ItemWrite[]): string {
    const names = itemsWords(this.#table, changed.map(itemIn));
    return `${amount(changed.length, 'item has', 'items have')} been changed since: ${names}`;
  }

  /** Compares all items before it writes any. Returns the writes whose items have changed. */
  async #revert(writer: Writer, skipsChanged: boolean): Promise<readonly ItemWrite[]> {
    const table = this.#table;
    const current = new Map<ItemWrite, Item | undefined>();
    const read = async (write: ItemWrite) => void current.set(write, await readItem(table, itemIn(write), writer.region));
    const changed: ItemWrite[] = [];
    const revertOne = async (write: ItemWrite) => {
      const [now, old] = [current.get(write), write.before && versioned(table, write.before)];
      if ((now && write.before && isSameItem(now, write.before)) || (await swap(writer, table, now, old))) {
        current.set(write, old);
        this.#pending.delete(write);
        writer.report(`${count(this.#total - this.#pending.size)} of ${count(this.#total)}`);
      } else {
        changed.push(write);
        await read(write);
      }
    };
    try {
      await forEach([...this.#pending], read);
      const unchanged: ItemWrite[] = [];
      for (const write of this.#pending) {
        const now = current.get(write);
        if (this.#isSame(now, write.after)) unchanged.push(write);
        // A write or an earlier attempt that was not confirmed.
        else if (this.#isSame(now, write.before)) this.#pending.delete(write);
        else changed.push(write);
      }
      // Deletions come last, so that no failure loses both copies of an item that was moved.
      const { puts = [], deletions = [] } = Object.groupBy(unchanged, ({ before }) => (before ? 'puts' : 'deletions'));
      for (const step of [puts, deletions]) await forEach(step, revertOne, () => changed.length > 0 && !skipsChanged);
      return changed;
    } finally {
      changes.value = [...current].map(([write, item]) => ({ table: table.TableName, key: keyOf(table, itemIn(write)), item }));
    }
  }

  /** In a key-value store, undoing a later write has restored the content with another version. */
  #isSame(one: Item | undefined, other: Item | undefined): boolean {
    return one === undefined || other === undefined ? one === other : isSameContent(this.#table, one, other);
  }
}
