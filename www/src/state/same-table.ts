// Keeps an undo from writing to another table of the same name: one that was created again, or that a server with other data has.
import type { TableDescription } from '../data/table.js';
import { currentTable } from './tables.js';
import { type Undo, UndoConflictError } from './undo-history.js';

/** The first identity of each table whose deletion was undone, by its later ones. */
const origins = new Map<string, string>();

function identityOf({ TableId, CreationDateTime }: TableDescription): string {
  const identity = `${TableId} ${CreationDateTime}`;
  return origins.get(identity) ?? identity;
}

/** Lets the actions before a table's deletion be undone in the table that has returned. */
export function noteReturn(deleted: TableDescription, returned: TableDescription): void {
  origins.set(identityOf(returned), identityOf(deleted));
}

export function inSameTable(table: TableDescription, undo: Undo): Undo {
  return async (writer) => {
    if (identityOf(await currentTable(table.TableName, writer.region)) === identityOf(table)) return undo(writer);
    throw new UndoConflictError('the table has been replaced by another of the same name', { label: 'Undo anyway', undo });
  };
}
