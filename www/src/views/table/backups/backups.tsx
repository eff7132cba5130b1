import { useState } from 'preact/hooks';
import type { TableDescription } from '../../../data/table.js';
import { Field } from '../../../parts/field.js';
import { RESOURCE_NAME } from '../../../parts/inputs.js';
import { useAction } from '../../../state/action.js';
import { createBackup } from '../../../state/backups.js';
import { address } from '../../../state/route.js';
import { supports } from '../../../state/target.js';
import { BackupList, useBackups } from './kept.js';
import { Recovery } from './recovery.js';
import './backups.css';

/** How a table comes back: as it was at a second, or from a backup. */
export function Backups({ table }: { table: TableDescription }) {
  const { TableName } = table;
  const { backups, problem, read } = useBackups(TableName);
  return (
    <div class="cards">
      <Recovery table={table} />
      <section class="card">
        <h2>On-demand backups</h2>
        {supports('writes') && <NewBackup table={TableName} onDone={read} />}
        {problem !== undefined && <p class="problem">{problem}</p>}
        {backups?.length === 0 && (
          <p class="quiet">No backups. A backup is available immediately, and is kept when the table is deleted.</p>
        )}
        {backups !== undefined && <BackupList backups={backups} onChange={read} />}
        {supports('buckets') && (
          <p class="answer">
            To use the data elsewhere, <a href={address(['buckets'], { table: TableName })}>export the table to a bucket</a>.
          </p>
        )}
      </section>
    </div>
  );
}

function NewBackup({ table, onDone }: { table: string; onDone: () => Promise<void> }) {
  const [name, setName] = useState('');
  const action = useAction('inline');
  const problem = action.problem.value;
  const make = async (event: SubmitEvent) => {
    event.preventDefault();
    await action.run({ table, label: `Creating the backup ${name}` }, async (writer) => {
      await createBackup(writer, table, name);
      // The name of the next one may be typed already.
      setName((now) => (now === name ? '' : now));
      await onDone();
      return { text: `Created the backup ${name} of ${table}` };
    });
  };
  return (
    <form class="new-backup" onSubmit={(event) => void make(event)}>
      <Field label="Backup name" problem={problem}>
        <input
          {...RESOURCE_NAME}
          value={name}
          placeholder="before-import"
          spellcheck={false}
          autocomplete="off"
          aria-invalid={problem !== undefined}
          onInput={(event) => setName(event.currentTarget.value)}
        />
      </Field>
      <button type="submit" {...action.attributes}>
        Create backup
      </button>
    </form>
  );
}
