// Deletes all items of a table, after a confirmation. The table keeps its settings, its indexes and its stream.
import { useRef, useState } from 'preact/hooks';
import type { Backend, Item } from '../../../backend/backend.js';
import { keyNamesOf, type TableDescription } from '../../../data/table.js';
import { amount, count } from '../../../data/words.js';
import { BackupChoice } from '../../../parts/backup-choice.js';
import { Dialog } from '../../../parts/dialog.js';
import { Field } from '../../../parts/field.js';
import { rewritten } from '../../../state/changes.js';
import { backend } from '../../../state/connection.js';
import { forEach } from '../../../state/each.js';
import { sentenceOf, tell } from '../../../state/notices.js';
import { change, keep } from '../../../state/requests.js';
import { isMetered } from '../../../state/target.js';
import { callWithRetry, writeBatch } from './retry.js';

const BACKUP_NAME = 'before-empty-table';
const PAGE_ITEMS = 1_000;
const BATCH_ITEMS = 25;

export function EmptyWindow({ table, onClose }: { table: TableDescription; onClose: () => void }) {
  const { TableName, ItemCount } = table;
  const [region] = useState(backend.value);
  const [name, setName] = useState('');
  const [hasBackup, setHasBackup] = useState(false);
  const [problem, setProblem] = useState<string>();
  /** Undefined until the deletion starts. */
  const [deleted, setDeleted] = useState<number>();
  const isStopped = useRef(false);
  const isRunning = deleted !== undefined;

  const close = () => {
    isStopped.current = true;
    onClose();
  };
  const submit = async (event: SubmitEvent) => {
    event.preventDefault();
    if (isRunning) return;
    if (name !== TableName) return setProblem('The name does not match.');
    setProblem(undefined);
    setDeleted(0);
    try {
      if (hasBackup) await change('CreateBackup', { TableName, BackupName: BACKUP_NAME }, region);
    } catch (error) {
      setDeleted(undefined);
      return setProblem(`No items were deleted, because the backup failed. ${sentenceOf(error)}`);
    }
    let total = 0;
    const onDeleted = (items: number) => {
      total += items;
      setDeleted(total);
    };
    const failure = await deleteAll(table, region, onDeleted, () => isStopped.current).then(() => undefined, sentenceOf);
    await keep(region);
    rewritten.value = { table: TableName };
    const sentences = [
      isStopped.current && 'Stopped.',
      `Deleted ${amount(total, 'item')} from ${TableName}.`,
      hasBackup && `Backup: ${BACKUP_NAME}.`,
      failure,
    ];
    tell({ kind: failure === undefined ? 'done' : 'problem', text: sentences.filter(Boolean).join(' ') });
    onClose();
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
          <button type="submit" class="danger" disabled={isRunning}>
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
  region: Backend | undefined,
  onDeleted: (items: number) => void,
  isStopped: () => boolean,
): Promise<void> {
  const { TableName } = table;
  const ExpressionAttributeNames = Object.fromEntries(keyNamesOf(table).map((name, n) => [`#${n}`, name]));
  const ProjectionExpression = Object.keys(ExpressionAttributeNames).join();
  const scan = { TableName, ProjectionExpression, ExpressionAttributeNames, ConsistentRead: true, Limit: PAGE_ITEMS };
  let ExclusiveStartKey: Item | undefined;
  do {
    const page = await callWithRetry('Scan', { ...scan, ...(ExclusiveStartKey && { ExclusiveStartKey }) }, region);
    const requests = (page['Items'] as Item[]).map((Key) => ({ DeleteRequest: { Key } }));
    const batches = Array.from({ length: Math.ceil(requests.length / BATCH_ITEMS) }, (_, n) =>
      requests.slice(n * BATCH_ITEMS, (n + 1) * BATCH_ITEMS),
    );
    await forEach(batches, (batch) => writeBatch(TableName, batch, region).then(() => onDeleted(batch.length)), isStopped);
    ExclusiveStartKey = page['LastEvaluatedKey'] as Item | undefined;
  } while (ExclusiveStartKey !== undefined && !isStopped());
}
