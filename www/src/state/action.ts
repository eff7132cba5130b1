// How a button, a form or a switch writes: one run at a time, in the undo history, and with its failure shown.
import { signal } from '@preact/signals';
import { useLayoutEffect, useState } from 'preact/hooks';
import { sentenceOf, tell } from './notices.js';
import { readTable } from './tables.js';
import { record, type Task, type Work } from './undo-history.js';

/** Where a failure is shown. With `inline`, the control shows `problem` itself. */
type Display = 'inline' | 'notice';

export class Action {
  readonly isBusy = signal(false);
  /** Why the last run failed. */
  readonly problem = signal<string | undefined>(undefined);

  constructor(public display: Display) {}

  /** The attributes of its control. `disabled` would take the focus away. */
  get attributes(): { readonly 'aria-disabled'?: true; readonly 'aria-busy'?: true } {
    return this.isBusy.value ? { 'aria-disabled': true, 'aria-busy': true } : {};
  }

  /** Resolves to whether `work` has succeeded. While it is busy, it ignores the call. It never rejects. */
  async run(task: Task, work: Work): Promise<boolean> {
    if (this.isBusy.peek()) return false;
    this.isBusy.value = true;
    this.problem.value = undefined;
    try {
      await record(task, work);
      return true;
    } catch (error) {
      const reason = sentenceOf(error);
      this.problem.value = reason;
      if (this.display === 'notice') tell({ kind: 'problem', text: `${task.label} failed: ${reason}`, table: task.table });
      // A part may have been applied, and controls must show what the database has.
      void readTable(task.table);
      return false;
    } finally {
      this.isBusy.value = false;
    }
  }
}

/** The action of a component. Once that is gone, a failure becomes a notice. */
export function useAction(display: Display): Action {
  const [action] = useState(() => new Action(display));
  useLayoutEffect(
    () => () => {
      action.display = 'notice';
    },
    [],
  );
  return action;
}
