import type { ComponentChildren } from 'preact';
import { useState } from 'preact/hooks';
import { BackupChoice } from '../../../parts/backup-choice.js';
import { Dialog } from '../../../parts/dialog.js';
import { Field } from '../../../parts/field.js';
import { sentenceOf } from '../../../state/notices.js';

interface ConfirmWithBackupProps<Backup> {
  readonly table: string;
  readonly title: string;
  /** The label of the button, such as `Delete table`. */
  readonly action: string;
  /** What the action deletes. */
  readonly children: ComponentChildren;
  readonly backupName: string;
  readonly backUp: (name: string) => Promise<Backup>;
  /** `backup` is undefined unless the user has chosen one. */
  readonly onConfirm: (backup: Backup | undefined) => Promise<void>;
  readonly onClose: () => void;
}

/** Confirms an action that deletes a table's data: the user types the table name, and may choose a backup. */
export function ConfirmWithBackup<Backup>(props: ConfirmWithBackupProps<Backup>) {
  const { table, title, action, children, backupName, backUp, onConfirm, onClose } = props;
  const [typed, setTyped] = useState('');
  const [problem, setProblem] = useState<string>();
  const [hasBackup, setHasBackup] = useState(false);
  const [isBusy, setBusy] = useState(false);
  const run = async () => {
    let backup: Backup | undefined;
    try {
      if (hasBackup) backup = await backUp(backupName);
    } catch (error) {
      setProblem(`Nothing was changed, because the backup failed. ${sentenceOf(error)}`);
      return;
    }
    await onConfirm(backup).then(onClose, (error: unknown) => setProblem(sentenceOf(error)));
  };
  const submit = async (event: SubmitEvent) => {
    event.preventDefault();
    if (isBusy) return;
    if (typed !== table) return setProblem(`The name does not match ${table}.`);
    setBusy(true);
    await run();
    setBusy(false);
  };
  return (
    <Dialog title={title} onClose={onClose}>
      <form class="sheet" onSubmit={(event) => void submit(event)}>
        <p>{children}</p>
        <BackupChoice name={backupName} isChosen={hasBackup} isDisabled={isBusy} onChange={setHasBackup} />
        <Field label={`Type ${table} to confirm`} problem={problem}>
          <input
            autofocus
            value={typed}
            spellcheck={false}
            autocomplete="off"
            aria-invalid={problem !== undefined}
            onInput={(event) => setTyped(event.currentTarget.value)}
          />
        </Field>
        <div class="row">
          <button type="submit" class="danger" aria-disabled={isBusy}>
            {action}
          </button>
          <button type="button" onClick={onClose}>
            Cancel
          </button>
        </div>
      </form>
    </Dialog>
  );
}
