import { supports } from '../state/target.js';

interface BackupChoiceProps {
  /** The name of the backup. */
  readonly name: string;
  readonly isChosen: boolean;
  readonly isDisabled?: boolean;
  readonly onChange: (isChosen: boolean) => void;
}

/** Offers a backup before a destructive action. It is never the default: it may be billed, and `snowglobe/core` cannot open a database that has one. */
export function BackupChoice({ name, isChosen, isDisabled = false, onChange }: BackupChoiceProps) {
  return (
    <>
      {supports('backups') && (
        <label class="row">
          <input type="checkbox" checked={isChosen} disabled={isDisabled} onChange={() => onChange(!isChosen)} />
          Create a backup first
        </label>
      )}
      {isChosen ? (
        <p>
          The backup <b>{name}</b> is kept until you delete it.
        </p>
      ) : (
        <b>This cannot be undone.</b>
      )}
    </>
  );
}
