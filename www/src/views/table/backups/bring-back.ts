// Makes one item what it was, so that it can be taken back, and overwrites nothing that nobody has seen.
import type { Backend } from '../../../backend/backend.js';
import { itemWords } from '../../../data/item-words.js';
import type { TableDescription } from '../../../data/table.js';
import { tell } from '../../../state/notices.js';
import { create, expectedByUndo, remove, rewrite, showNow } from '../../items/drawer/writing.js';
import type { Found } from './pairing.js';

/** What has been written, and what takes it back: it answers false if somebody else has written the item since. */
interface Deed {
  readonly words: string;
  readonly undo: () => Promise<boolean>;
}

export async function bringBack(table: TableDescription, found: Found, place: Backend): Promise<void> {
  const name = itemWords(table, found.key);
  const deed = await write(table, found, place);
  if (deed === undefined) {
    await showNow(table, found.key, place);
    tell({
      kind: 'problem',
      text: `${name} was modified after the comparison. Nothing was written; its current state is shown`,
    });
    return;
  }
  const undo = async () => {
    if (await deed.undo()) return;
    await showNow(table, found.key, place);
    throw new Error('it has been changed since');
  };
  tell({ kind: 'done', text: `${deed.words} ${name}`, undo });
}

async function write(table: TableDescription, { was, is }: Found, place: Backend): Promise<Deed | undefined> {
  if (was === undefined) {
    if (is === undefined || !(await remove(table, is, place))) return undefined;
    return { words: 'Deleted', undo: async () => (await create(table, is, place)) !== undefined };
  }
  if (is === undefined) {
    const made = await create(table, was, place);
    return made && { words: 'Restored', undo: async () => remove(table, await expectedByUndo(table, made, place), place) };
  }
  const written = await rewrite(table, is, was, place);
  if (written === undefined) return undefined;
  const undo = async () => (await rewrite(table, await expectedByUndo(table, written, place), is, place)) !== undefined;
  return { words: 'Restored', undo };
}
