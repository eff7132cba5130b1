// Deletes all items of a table, after a confirmation. The table keeps its settings, its indexes and its stream.
import { useRef, useState } from 'preact/hooks';
import type { Item } from '../../../backend/backend.js';
import { keyNamesOf, type TableDescription } from '../../../data/table.js';
import { amount, count } from '../../../data/words.js';
import { BackupChoice } from '../../../parts/backup-choice.js';
import { Dialog } from '../../../parts/dialog.js';
import { Field } from '../../../parts/field.js';
import { useAction } from '../../../state/action.js';
import { createBackup } from '../../../state/backups.js';
import { rewritten } from '../../../state/changes.js';
import { forEach } from '../../../state/each.js';
import { sentenceOf } from '../../../state/notices.js';
import { isMetered } from '../../../state/target.js';
import type { Outcome } from '../../../state/undo-history.js';
import type { Writer } from '../../../state/writer.js';
import { callWithRetry, writeBatch } from './retry.js';

const BACKUP_NAME = 'before-empty-table';
const PAGE_ITEMS = 1_000;
const BATCH_ITEMS = 25;

export function EmptyWindow({ table, onClose }: { table: TableDescription; onClose: () => void }) {
  const { TableName, ItemCount } = table;
  const [name, setName] = useState('');
  const [hasBackup, setHasBackup] = useState(false);
  const action = useAction('inline');
  const problem = action.problem.value;
  const [deleted, setDeleted] = useState(0);
  const isStopped = useRef(false);
  const isRunning = action.isBusy.value;

  const close = () => {
    isStopped.current = true;
    onClose();
  };
  const empty = async (writer: Writer): Promise<Outcome> => {
    try {
      if (hasBackup) await createBackup(writer, TableName, BACKUP_NAME);
    } catch (error) {
      throw new Error(`No items were deleted, because the backup failed. ${sentenceOf(error)}`);
    }
    let total = 0;
    const onDeleted = (items: number) => {
      total += items;
      setDeleted(total);
    };
    const failure = await deleteAll(table, writer, onDeleted, () => isStopped.current).then(() => undefined, sentenceOf);
    rewritten.value = { table: TableName };
    const sentences = [
      isStopped.current && 'Stopped.',
      `Deleted ${amount(total, 'item')} from ${TableName}.`,
      hasBackup && `Backup: ${BACKUP_NAME}.`,
      failure,
    ];
    return { text: sentences.filter(Boolean).join(' '), isProblem: failure !== undefined };
  };
  const submit = async (event: SubmitEvent) => {
    event.preventDefault();
    if (name !== TableName) action.problem.value = 'The name does not match.';
    else if (await action.run({ table: TableName, label: 'Deleting all items' }, empty)) onClose();
  };

  return (
    <Dialog title={`Empty ${TableName}?`} onClose={close}>
      <form class="sheet" onSubmit={(event) => void submit(event)}>
        <p>
          This deletes every item{!isMetered() && ` (${count(ItemCount)} now)`}, regardless of the current query. The table and
          its settings remain. The deletes consume write capacity and create stream records.
        </p>
        <BackupChoice name={BACKUP_NAME} isChosen={hasBackup} isDisabled={isRunning} onChange={setHasBackup} />
        <Field label={`Enter ${TableName} to confirm`} problem={problem}>
          <input
            autofocus
            value={name}
            readOnly={isRunning}
            spellcheck={false}
            autocomplete="off"
            autocapitalize="off"
            aria-invalid={problem !== undefined}
            onInput={(event) => setName(event.currentTarget.value)}
          />
        </Field>
        <div class="row">
          <button type="submit" class="danger" {...action.attributes}>
            Empty table
          </button>
          <button type="button" onClick={close}>
            {isRunning ? 'Stop' : 'Cancel'}
          </button>
          {isRunning && <progress value={deleted} max={ItemCount} aria-label="Deleted items" />}
        </div>
      </form>
    </Dialog>
  );
}

/** One pass over the table, so it ends even if an application keeps writing. */
async function deleteAll(
  table: TableDescription,
  writer: Writer,
  onDeleted: (items: number) => void,
  isStopped: () => boolean,
): Promise<void> {
  const { TableName } = table;
  const ExpressionAttributeNames = Object.fromEntries(keyNamesOf(table).map((name, n) => [`#${n}`, name]));
  const ProjectionExpression = Object.keys(ExpressionAttributeNames).join();
  const scan = { TableName, ProjectionExpression, ExpressionAttributeNames, ConsistentRead: true, Limit: PAGE_ITEMS };
  let ExclusiveStartKey: Item | undefined;
  do {
    const page = await callWithRetry('Scan', { ...scan, ...(ExclusiveStartKey && { ExclusiveStartKey }) }, writer);
    const requests = (page['Items'] as Item[]).map((Key) => ({ DeleteRequest: { Key } }));
    const batches = Array.from({ length: Math.ceil(requests.length / BATCH_ITEMS) }, (_, n) =>
      requests.slice(n * BATCH_ITEMS, (n + 1) * BATCH_ITEMS),
    );
    await forEach(batches, (batch) => writeBatch(TableName, batch, writer).then(() => onDeleted(batch.length)), isStopped);
    ExclusiveStartKey = page['LastEvaluatedKey'] as Item | undefined;
  } while (ExclusiveStartKey !== undefined && !isStopped());
}
