// Writes items to a file.
import type { Item } from '../../../backend/backend.js';
import type { TableDescription } from '../../../data/table.js';
import { openWindow } from '../../../parts/open.js';

/** Pages of items that are read as they are written. */
export type Source = () => AsyncIterable<readonly Item[]>;

/** Asks how a table's items are to be written, and gives them to the browser to save. With `source`, `items` are only the preview. */
export function exportItems(table: TableDescription, items: readonly Item[], source?: Source): void {
  void openWindow(async () => (await import('./export-window.js')).ExportWindow, { table, items, source });
}
