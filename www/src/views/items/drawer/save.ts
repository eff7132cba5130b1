// Saves what is edited, so that it can be taken back, and overwrites nothing that nobody has seen.
import type { Item } from '../../../backend/backend.js';
import { differences, reversed, withDifferences } from '../../../data/changes.js';
import { itemWords } from '../../../data/item-words.js';
import { pathLabel, withEdits } from '../../../data/kv.js';
import { tell } from '../../../state/notices.js';
import { note, route } from '../../../state/route.js';
import type { Outcome } from '../../../state/undo-history.js';
import type { Writer } from '../../../state/writer.js';
import { idOf } from '../grid/id.js';
import { type ItemWrite, undoOf } from '../undo.js';
import { draftName } from './drafts.js';
import { Editing } from './editing.js';
import { create, readItem, remove, rewrite } from './writing.js';

/** How often somebody else may write between reading and writing, before a person is told. */
const ATTEMPTS = 3;

interface Saved extends Outcome {
  readonly item: Item;
}

/** Saves the item that was opened, or makes another. Resolves to what the table has now; undefined if nothing was written, which the drawer then explains. */
export async function save(editing: Editing): Promise<Item | undefined> {
  editing.readNow();
  if (!editing.needsSave.value || editing.fault.value !== undefined) return undefined;
  const { table, region, action } = editing;
  let saved: Saved | undefined;
  await action.run(
    { table: table.TableName, label: `Saving ${itemWords(table, editing.item.value)}`, region },
    async (writer) => {
      saved = await (editing.makesItem.value ? make : write)(writer, editing);
      return saved;
    },
  );
  return saved?.item;
}

async function make(writer: Writer, editing: Editing): Promise<Saved | undefined> {
  const { table, region } = editing;
  const draft = editing.item.value;
  const misplaced = editing.movesItem.value ? editing.read.value : undefined;
  const made = await create(writer, table, editing.toStore());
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
  const isMoved = misplaced !== undefined && (await remove(writer, table, misplaced));
  const writes: ItemWrite[] = [
    { before: undefined, after: made },
    ...(isMoved ? [{ before: misplaced, after: undefined }] : []),
  ];
  const undo = undoOf(table, writes, () => {
    if (editing.name !== draftName(table, undefined, region) || editing.isChanged.value) return;
    // What was typed is not lost with the item.
    editing.edit(draft);
    const { path, query } = route.value;
    if (path[1] === table.TableName && !query['item']) note({ item: 'new' });
  });
  return { text: `${isMoved ? 'Repaired' : 'Created'} ${itemWords(table, made)}`, undo, item: made };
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

async function write(writer: Writer, editing: Editing): Promise<Saved | undefined> {
  const { table, region } = editing;
  for (let attempt = 0; attempt < ATTEMPTS; attempt += 1) {
    const [before, after, wanted] = [editing.read.value as Item, editing.item.value, editing.wanted.value];
    const stored = editing.toStore();
    const written = await rewrite(writer, table, before, stored);
    if (written !== undefined) {
      editing.accept(written, after);
      // Other attributes may have changed since the item was read.
      const old = withDifferences(written, reversed(differences(before, stored)));
      const undo = undoOf(table, [{ before: old, after: written }]);
      const names = [...new Set(wanted.map(({ path }) => pathLabel(table, path)))];
      const name = itemWords(table, written);
      return { text: names.length === 0 ? `Repaired ${name}` : `Saved ${name}: ${listWords(names)}`, undo, item: written };
    }
    if (!editing.follow(await readItem(table, before, region))) return undefined;
    // The application has made the same change, or repaired the item.
    if (!editing.needsSave.value) {
      tell({ kind: 'done', text: `Nothing to save: another writer has made the same change to ${itemWords(table, before)}` });
      return undefined;
    }
  }
  editing.refusal.value = 'Not saved: the item keeps being modified concurrently. Try again.';
  return undefined;
}

/** Deletes the item that was opened, if it still is as it was read. If not, the drawer explains it. */
export async function removeOpened(editing: Editing): Promise<void> {
  const { table, region, action } = editing;
  const [before, draft] = [editing.read.value, editing.item.value];
  if (before === undefined) return;
  const name = itemWords(table, before);
  await action.run({ table: table.TableName, label: `Deleting ${name}`, region }, async (writer) => {
    if (!(await remove(writer, table, before))) {
      if (editing.follow(await readItem(table, before, region))) editing.refusal.value = NOT_DELETED;
      return undefined;
    }
    editing.reset();
    if (route.value.query['item'] === idOf(table, before)) note({ item: undefined });
    return { text: `Deleted ${name}`, undo: undoOf(table, [{ before, after: undefined }], () => editing.edit(draft)) };
  });
}

const NOT_DELETED = 'Not deleted: the item was modified after you opened it. This is its current version.';

/** Up to three names, and how many more there are. */
export function listWords(names: readonly string[]): string {
  const shown = names.slice(0, 3).map((name) => (name.length > 40 ? `${name.slice(0, 40)}…` : name));
  return names.length > 3 ? `${shown.join(', ')} and ${names.length - 3} more` : shown.join(', ');
}
