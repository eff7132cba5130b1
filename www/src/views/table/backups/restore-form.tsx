import { useState } from 'preact/hooks';
import { timeOfDay } from '../../../data/words.js';
import { Field } from '../../../parts/field.js';
import { RESOURCE_NAME } from '../../../parts/inputs.js';
import { useAction } from '../../../state/action.js';
import { nameFor, restore, type Source } from '../../../state/backups.js';
import { backend } from '../../../state/connection.js';
import { onward } from '../../../state/route.js';
import { supports } from '../../../state/target.js';

interface RestoreFormProps {
  readonly table: string;
  readonly source: Source;
  /** The source in a few words, such as `Movie as of 12:03:20`. */
  readonly words: string;
  /** When it can be restored, if that is still to come. */
  readonly restorable?: number | undefined;
  /** Closes the window that the form has to itself. */
  readonly onDone?: () => void;
}

/** Makes a new table of a backup or of the past, and goes there. */
export function RestoreForm({ table, source, words, restorable, onDone }: RestoreFormProps) {
  const [written, setWritten] = useState<string>();
  const action = useAction('inline');
  const problem = action.problem.value;
  const name = written ?? nameFor(table);
  const submit = async (event: SubmitEvent) => {
    event.preventDefault();
    await action.run({ table: name, label: `Restoring ${words}` }, async (writer) => {
      const goOn = onward();
      await restore(writer, name, source);
      onDone?.();
      if (writer.region === backend.value) goOn(['table', name, 'items']);
      return { text: `Restored ${name} from ${words}` };
    });
  };
  return (
    <form class="restore" onSubmit={(event) => void submit(event)}>
      <Field label="New table name" problem={problem}>
        <input
          autofocus={onDone !== undefined}
          {...RESOURCE_NAME}
          value={name}
          spellcheck={false}
          autocomplete="off"
          aria-invalid={problem !== undefined}
          onInput={(event) => setWritten(event.currentTarget.value)}
        />
      </Field>
      <button type="submit" class="main" disabled={restorable !== undefined} {...action.attributes}>
        <span>Restore to {name}</span>
      </button>
      <small>
        {restorable === undefined
          ? 'Items and indexes are restored. Stream, TTL, tags, resource policy, auto scaling, deletion protection and PITR settings are not.'
          : `The table can be restored to this time after ${timeOfDay(restorable)}.${supports('pastReads') ? ' Single items can be restored now.' : ''}`}
      </small>
    </form>
  );
}
