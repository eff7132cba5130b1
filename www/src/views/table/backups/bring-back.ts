// Makes one item what it was, so that it can be taken back, and overwrites nothing that nobody has seen.
import { differences, reversed, withDifferences } from '../../../data/changes.js';
import { itemWords } from '../../../data/item-words.js';
import type { TableDescription } from '../../../data/table.js';
import type { Outcome } from '../../../state/undo-history.js';
import type { Writer } from '../../../state/writer.js';
import { create, remove, rewrite, showNow } from '../../items/drawer/writing.js';
import { type ItemWrite, undoOf } from '../../items/undo.js';
import type { Found } from './pairing.js';

export async function bringBack(writer: Writer, table: TableDescription, found: Found): Promise<Outcome> {
  const name = itemWords(table, found.key);
  const written = await write(writer, table, found);
  if (written !== undefined)
    return { text: `${written.after ? 'Restored' : 'Deleted'} ${name}`, undo: undoOf(table, [written]) };
  await showNow(table, found.key, writer.region);
  return {
    text: `${name} was modified after the comparison. Nothing was written; its current state is shown`,
    isProblem: true,
  };
}

async function write(writer: Writer, table: TableDescription, { was, is }: Found): Promise<ItemWrite | undefined> {
  if (was === undefined) return is && (await remove(writer, table, is)) ? { before: is, after: undefined } : undefined;
  const after = await (is === undefined ? create(writer, table, was) : rewrite(writer, table, is, was));
  // Other attributes may have changed since the comparison.
  return after && { before: is && withDifferences(after, reversed(differences(is, was))), after };
}
