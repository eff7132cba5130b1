import { useState } from 'preact/hooks';
import type { TableDescription } from '../../../data/table.js';
import { amount } from '../../../data/words.js';
import { onward } from '../../../state/route.js';
import { readTables } from '../../../state/tables.js';
import { isMetered } from '../../../state/target.js';
import type { Undo } from '../../../state/undo-history.js';
import type { Writer } from '../../../state/writer.js';
import { ConfirmWithBackup } from '../backups/confirm-with-backup.js';
import { prepareReturn } from './return.js';

/** Deletes a table after a confirmation. Undo restores it if the user has chosen a backup. */
export function DeleteTable({ table, isProtected }: { table: TableDescription; isProtected: boolean }) {
  const { TableName, ItemCount } = table;
  const [isConfirming, setConfirming] = useState(false);
  // DynamoDB's item count can be six hours old.
  const items = isMetered() ? 'all its items' : `its ${amount(ItemCount, 'item')}`;
  const remove = async (writer: Writer, undo: Undo | undefined) => {
    const goOn = onward();
    await writer.change('DeleteTable', { TableName });
    goOn(['tables']);
    await readTables();
    return { text: `Deleted ${TableName} and ${items}`, undo };
  };
  return (
    <>
      <button type="button" class="danger" disabled={isProtected} onClick={() => setConfirming(true)}>
        Delete table…
      </button>
      {isConfirming && (
        <ConfirmWithBackup
          task={{ table: TableName, label: 'Deleting the table' }}
          title={`Delete ${TableName}?`}
          words="Delete table"
          backupName="before-deletion"
          backUp={(writer, name) => prepareReturn(writer, table, name)}
          onConfirm={remove}
          onClose={() => setConfirming(false)}
        >
          This deletes the table and {items}.
        </ConfirmWithBackup>
      )}
    </>
  );
}
