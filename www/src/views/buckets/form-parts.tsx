// What the forms for exports, imports and bulk puts have in common.
import type { ComponentChildren } from 'preact';
import { useState } from 'preact/hooks';
import { Field } from '../../parts/field.js';
import { Problem } from '../../parts/problem.js';
import { type Action, useAction } from '../../state/action.js';
import { route } from '../../state/route.js';
import { tables } from '../../state/tables.js';
import type { Task } from '../../state/undo-history.js';
import type { Writer } from '../../state/writer.js';

export interface FormProps {
  readonly buckets: readonly string[];
  /** Called when a job has been begun. */
  readonly onBegun: () => void;
}

interface Job {
  readonly action: Action;
  readonly submit: (event: SubmitEvent) => void;
}

/** The action of a form that starts a job. The list of jobs shows its result. */
export function useJob(task: Task, begin: (writer: Writer) => Promise<void>): Job {
  const action = useAction('inline');
  const submit = (event: SubmitEvent) => {
    event.preventDefault();
    void action.run(task, (writer) => begin(writer).then(() => ({ text: task.label, isQuiet: true })));
  };
  return { action, submit };
}

export function Submit({ job: { action }, isReady, children }: { job: Job; isReady: boolean; children: ComponentChildren }) {
  return (
    <>
      <Problem words={action.problem.value} />
      <button type="submit" class="main" disabled={!isReady} {...action.attributes}>
        <span>{children}</span>
      </button>
    </>
  );
}

/** The table that the address names, or else the first one, until another is chosen. */
export function useTableChoice(): readonly [string, (table: string) => void] {
  const [chosen, choose] = useState(route.value.query['table']);
  return [chosen ?? tables.value?.[0]?.TableName ?? '', choose];
}

export function TableField({ table, onChoose }: { table: string; onChoose: (table: string) => void }) {
  return (
    <Field label="Table">
      <select value={table} onChange={(event) => onChoose(event.currentTarget.value)}>
        {(tables.value ?? []).map(({ TableName }) => (
          <option key={TableName}>{TableName}</option>
        ))}
      </select>
    </Field>
  );
}
