import { useState } from 'preact/hooks';
import type { TableDescription } from '../../../data/table.js';
import { amount } from '../../../data/words.js';
import { backend } from '../../../state/connection.js';
import { tell } from '../../../state/notices.js';
import { change } from '../../../state/requests.js';
import { onward } from '../../../state/route.js';
import { readTables } from '../../../state/tables.js';
import { isMetered } from '../../../state/target.js';
import { ConfirmWithBackup } from '../backups/confirm-with-backup.js';
import { prepareReturn, type Return } from './return.js';

/** Deletes a table after a confirmation. Undo restores it if the user has chosen a backup. */
export function DeleteTable({ table, isProtected }: { table: TableDescription; isProtected: boolean }) {
  const { TableName, ItemCount } = table;
  const [isConfirming, setConfirming] = useState(false);
  const region = backend.value;
  // DynamoDB's item count can be six hours old.
  const items = isMetered() ? 'all its items' : `its ${amount(ItemCount, 'item')}`;
  const remove = async (backup: Return | undefined) => {
    const goOn = onward();
    await change('DeleteTable', { TableName }, region);
    goOn(['tables']);
    await readTables();
    tell({
      kind: 'done',
      text: `Deleted ${TableName} and ${items}`,
      ...(backup && { undo: backup.bringBack }),
    });
  };
  return (
    <>
      <button type="button" class="danger" disabled={isProtected} onClick={() => setConfirming(true)}>
        Delete table…
      </button>
      {isConfirming && (
        <ConfirmWithBackup
          table={TableName}
          title={`Delete ${TableName}?`}
          action="Delete table"
          backupName="before-deletion"
          backUp={(name) => prepareReturn(table, name, region)}
          onConfirm={remove}
          onClose={() => setConfirming(false)}
        >
          This deletes the table and {items}.
        </ConfirmWithBackup>
      )}
    </>
  );
}
