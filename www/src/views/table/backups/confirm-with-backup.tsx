import type { ComponentChildren } from 'preact';
import { useState } from 'preact/hooks';
import { BackupChoice } from '../../../parts/backup-choice.js';
import { Dialog } from '../../../parts/dialog.js';
import { Field } from '../../../parts/field.js';
import { useAction } from '../../../state/action.js';
import { sentenceOf } from '../../../state/notices.js';
import type { Outcome, Task } from '../../../state/undo-history.js';
import type { Writer } from '../../../state/writer.js';

interface ConfirmWithBackupProps<Backup> {
  readonly task: Task;
  readonly title: string;
  /** The label of the button, such as `Delete table`. */
  readonly words: string;
  /** What the action deletes. */
  readonly children: ComponentChildren;
  readonly backupName: string;
  readonly backUp: (writer: Writer, name: string) => Promise<Backup>;
  /** `backup` is undefined unless the user has chosen one. */
  readonly onConfirm: (writer: Writer, backup: Backup | undefined) => Promise<Outcome>;
  readonly onClose: () => void;
}

/** Confirms an action that deletes a table's data: the user types the table name, and may choose a backup. */
export function ConfirmWithBackup<Backup>(props: ConfirmWithBackupProps<Backup>) {
  const { task, title, words, children, backupName, backUp, onConfirm, onClose } = props;
  const { table } = task;
  const [typed, setTyped] = useState('');
  const [hasBackup, setHasBackup] = useState(false);
  const action = useAction('inline');
  const problem = action.problem.value;
  const run = async (writer: Writer) => {
    let backup: Backup | undefined;
    try {
      if (hasBackup) backup = await backUp(writer, backupName);
    } catch (error) {
      throw new Error(`Nothing was changed, because the backup failed. ${sentenceOf(error)}`);
    }
    return onConfirm(writer, backup);
  };
  const submit = async (event: SubmitEvent) => {
    event.preventDefault();
    if (typed !== table) action.problem.value = `The name does not match ${table}.`;
    else if (await action.run(task, run)) onClose();
  };
  return (
    <Dialog title={title} onClose={onClose}>
      <form class="sheet" onSubmit={(event) => void submit(event)}>
        <p>{children}</p>
        <BackupChoice name={backupName} isChosen={hasBackup} isDisabled={action.isBusy.value} onChange={setHasBackup} />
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
          <button type="submit" class="danger" {...action.attributes}>
            {words}
          </button>
          <button type="button" onClick={onClose}>
            Cancel
          </button>
        </div>
      </form>
    </Dialog>
  );
}
