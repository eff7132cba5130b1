// Takes back what an import has written, if nobody has changed it since.
import { type Backend, type Item, isRefusal } from '../../../backend/backend.js';
import { versioned } from '../../../data/kv.js';
import { keyOf, type TableDescription } from '../../../data/table.js';
import { amount } from '../../../data/words.js';
import { deletion, replacement } from '../../../data/writes.js';
import { type Change, changes } from '../../../state/changes.js';
import { forEach } from '../../../state/each.js';
import { call, keep } from '../../../state/requests.js';
import { expectedByUndo, readItem } from '../drawer/writing.js';

export interface Written {
  readonly item: Item;
  /** What was there before. */
  readonly old: Item | undefined;
}

export async function takeBack(
  table: TableDescription,
  written: readonly Written[],
  region: Backend | undefined,
): Promise<void> {
  const made: Change[] = [];
  let kept = 0;
  try {
    await forEach(written, async (one) => {
      const item = await expectedByUndo(table, one.item, region);
      const old = one.old && versioned(table, one.old);
      const { operation, input } = old === undefined ? deletion(table, item) : replacement(table, item, old);
      try {
        await call(operation, input, region);
        made.push({ table: table.TableName, key: keyOf(table, item), item: old });
      } catch (error) {
        if (!isRefusal(error, 'ConditionalCheckFailedException')) throw error;
        kept += 1;
        made.push({ table: table.TableName, key: keyOf(table, item), item: await readItem(table, item, region) });
      }
    });
  } finally {
    await keep(region);
    changes.value = made;
  }
  if (kept > 0) throw new Error(`${amount(kept, 'item has', 'items have')} been changed since. The others were restored`);
}
