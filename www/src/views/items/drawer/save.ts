// Saves what is edited, so that it can be taken back, and overwrites nothing that nobody has seen.
import type { Item } from '../../../backend/backend.js';
import { differences, reversed, withDifferences } from '../../../data/changes.js';
import { itemWords } from '../../../data/item-words.js';
import { isKvTable, pathLabel, withEdits } from '../../../data/kv.js';
import { sentenceOf, tell } from '../../../state/notices.js';
import { note, route } from '../../../state/route.js';
import { idOf } from '../grid/id.js';
import { draftName } from './drafts.js';
import { Editing } from './editing.js';
import { create, expectedByUndo, readItem, remove, rewrite, showNow } from './writing.js';

/** How often somebody else may write between reading and writing, before a person is told. */
const ATTEMPTS = 3;
const CHANGED = 'it has been changed since';

/** Saves the item that was opened, or makes another. Resolves to what the table has now; undefined if nothing was written, which the drawer then explains. */
export async function save(editing: Editing): Promise<Item | undefined> {
  editing.readNow();
  if (!editing.needsSave.value || editing.fault.value !== undefined) return undefined;
  return busy(editing, () => (editing.makesItem.value ? make(editing) : write(editing)));
}

/** Does one thing at a time with an item, and explains in the drawer why it failed. */
async function busy<Result>(editing: Editing, action: () => Promise<Result>): Promise<Result | undefined> {
  if (editing.isBusy.value) return undefined;
  editing.isBusy.value = true;
  try {
    return await action();
  } catch (error) {
    editing.refusal.value = sentenceOf(error);
    return undefined;
  } finally {
    editing.isBusy.value = false;
  }
}

/** Ends an undo of what somebody has changed since, and shows what that is. */
async function refuse({ table, region }: Editing, written: Item): Promise<never> {
  await showNow(table, written, region);
  throw new Error(CHANGED);
}

async function make(editing: Editing): Promise<Item | undefined> {
  const { table, region } = editing;
  const draft = editing.item.value;
  const misplaced = editing.movesItem.value ? editing.read.value : undefined;
  const made = await create(table, editing.toStore(), region);
  if (made === undefined) {
    editing.refusal.value = TAKEN;
    return undefined;
  }
  // One that was deleted meanwhile is made again in its own place.
  if (editing.name === draftName(table, made, region)) editing.accept(made, draft);
  else {
    handOn(editing, made, draft);
    editing.reset();
  }
  const isMoved = misplaced !== undefined && (await remove(table, misplaced, region));
  const undo = async () => {
    // The original comes back first, so that no failure loses both.
    if (isMoved && (await create(table, misplaced, region)) === undefined) return refuse(editing, misplaced);
    if (!(await remove(table, await expectedByUndo(table, made, region), region))) return refuse(editing, made);
    if (editing.name !== draftName(table, undefined, region) || editing.isChanged.value) return;
    // What was typed is not lost with the item.
    editing.edit(draft);
    const { path, query } = route.value;
    if (path[1] === table.TableName && !query['item']) note({ item: 'new' });
  };
  tell({ kind: 'done', text: `${isMoved ? 'Repaired' : 'Created'} ${itemWords(table, made)}`, undo });
  return made;
}

/** What was typed while an item was made belongs to that item, which is shown next. */
function handOn(editing: Editing, made: Item, draft: Item): void {
  editing.readNow();
  const { table, region, unread } = editing;
  const since = differences(draft, editing.item.value);
  if (since.length === 0 && unread.value === undefined) return;
  const next = new Editing(draftName(table, made, region), region, table, made, withEdits(table, made, since));
  next.unread.value = unread.value;
}

export const TAKEN = 'An item with this key already exists.';

async function write(editing: Editing): Promise<Item | undefined> {
  const { table, region } = editing;
  for (let attempt = 0; attempt < ATTEMPTS; attempt += 1) {
    const [before, after, wanted] = [editing.read.value as Item, editing.item.value, editing.wanted.value];
    const stored = editing.toStore();
    const written = await rewrite(table, before, stored, region);
    if (written !== undefined) {
      editing.accept(written, after);
      const undo = async () => {
        const expected = await expectedByUndo(table, written, region);
        const old = withDifferences(expected, reversed(differences(before, stored)));
        if ((await rewrite(table, expected, old, region)) === undefined) await refuse(editing, written);
      };
      const names = [...new Set(wanted.map(({ path }) => pathLabel(table, path)))];
      const name = itemWords(table, written);
      tell({ kind: 'done', text: names.length === 0 ? `Repaired ${name}` : `Saved ${name}: ${listWords(names)}`, undo });
      return written;
    }
    if (!editing.follow(await readItem(table, before, region))) return undefined;
    // The application has made the same change, or repaired the item: its version must stay valid.
    if (isKvTable(table) && !editing.needsSave.value) return undefined;
  }
  editing.refusal.value = 'Not saved: the item keeps being modified concurrently. Try again.';
  return undefined;
}

/** Deletes the item that was opened, if it still is as it was read. If not, the drawer explains it. */
export function removeOpened(editing: Editing): Promise<void> {
  return busy(editing, () => removeRead(editing, editing.read.value));
}

async function removeRead(editing: Editing, before: Item | undefined): Promise<void> {
  if (before === undefined) return;
  const { table, region } = editing;
  const draft = editing.item.value;
  if (!(await remove(table, before, region))) {
    if (editing.follow(await readItem(table, before, region))) editing.refusal.value = NOT_DELETED;
    return;
  }
  editing.reset();
  if (route.value.query['item'] === idOf(table, before)) note({ item: undefined });
  const undo = async () => {
    if ((await create(table, before, region)) === undefined) {
      await showNow(table, before, region);
      throw new Error('an item with its key already exists');
    }
    editing.edit(draft);
  };
  tell({ kind: 'done', text: `Deleted ${itemWords(table, before)}`, undo });
}

const NOT_DELETED = 'Not deleted: the item was modified after you opened it. This is its current version.';

/** Up to three names, and how many more there are. */
export function listWords(names: readonly string[]): string {
  const shown = names.slice(0, 3).map((name) => (name.length > 40 ? `${name.slice(0, 40)}…` : name));
  return names.length > 3 ? `${shown.join(', ')} and ${names.length - 3} more` : shown.join(', ');
}
