import { useEffect, useState } from 'preact/hooks';
import { dateAndTime, sizeOf } from '../../../data/words.js';
import { Dialog } from '../../../parts/dialog.js';
import { type Backup, listBackups } from '../../../state/backups.js';
import { backend } from '../../../state/connection.js';
import { useLatest } from '../../../state/latest.js';
import { sentenceOf } from '../../../state/notices.js';
import { supports } from '../../../state/target.js';
import type { Writer } from '../../../state/writer.js';
import { Confirm } from './confirm.js';
import { RestoreForm } from './restore-form.js';

export interface Kept {
  /** Undefined until they are read. */
  readonly backups: readonly Backup[] | undefined;
  readonly problem: string | undefined;
  readonly read: () => Promise<void>;
}

/** The backups of a table, which may be gone. */
export function useBackups(table: string): Kept {
  const [backups, setBackups] = useState<readonly Backup[]>();
  const [problem, setProblem] = useState<string>();
  const place = backend.value;
  const latest = useLatest();
  const read = async () => {
    try {
      await latest(listBackups(table, place), (found) => {
        if (place !== backend.value) return;
        setBackups(found);
        setProblem(undefined);
      });
    } catch (error) {
      if (place === backend.value) setProblem(sentenceOf(error));
    }
  };
  useEffect(() => {
    setBackups(undefined);
    if (supports('backups')) void read();
  }, [table, place]);
  return { backups, problem, read };
}

/** Backups to restore and to delete. */
export function BackupList({ backups, onChange }: { backups: readonly Backup[]; onChange: () => Promise<void> }) {
  const [opened, setOpened] = useState<{ readonly backup: Backup; readonly to: 'restore' | 'delete' }>();
  const close = () => setOpened(undefined);
  const remove = async (writer: Writer, { BackupArn, BackupName }: Backup) => {
    await writer.change('DeleteBackup', { BackupArn });
    await onChange();
    return { text: `Deleted the backup ${BackupName}` };
  };
  return (
    <>
      <ul class="backups">
        {backups.map((backup) => (
          <li key={backup.BackupArn}>
            <div>
              <b>{backup.BackupName}</b>
              <small>
                {dateAndTime(backup.BackupCreationDateTime * 1_000)} · {sizeOf(backup.BackupSizeBytes)}
                {backup.BackupExpiryDateTime !== undefined &&
                  ` · system backup, expires ${dateAndTime(backup.BackupExpiryDateTime * 1_000)}`}
              </small>
            </div>
            {supports('writes') && (
              <button
                type="button"
                class="small"
                aria-label={`Restore ${backup.BackupName}…`}
                onClick={() => setOpened({ backup, to: 'restore' })}
              >
                Restore…
              </button>
            )}
            {supports('writes') && backup.BackupType === 'USER' && (
              <button
                type="button"
                class="small danger"
                aria-label={`Delete ${backup.BackupName}…`}
                onClick={() => setOpened({ backup, to: 'delete' })}
              >
                Delete…
              </button>
            )}
          </li>
        ))}
      </ul>
      {opened?.to === 'restore' && (
        <Dialog title={`Restore ${opened.backup.BackupName}`} onClose={close}>
          <div class="sheet">
            <RestoreForm
              table={opened.backup.TableName}
              source={{ BackupArn: opened.backup.BackupArn }}
              words={`the backup ${opened.backup.BackupName}`}
              onDone={close}
            />
          </div>
        </Dialog>
      )}
      {opened?.to === 'delete' && (
        <Confirm
          title={`Delete the backup ${opened.backup.BackupName}?`}
          words="Delete backup"
          task={{ table: opened.backup.TableName, label: `Deleting the backup ${opened.backup.BackupName}` }}
          onConfirm={(writer) => remove(writer, opened.backup)}
          onClose={close}
        >
          The table is not affected.
        </Confirm>
      )}
    </>
  );
}
