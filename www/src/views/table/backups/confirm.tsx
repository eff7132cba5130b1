import type { ComponentChildren } from 'preact';
import { Dialog } from '../../../parts/dialog.js';
import { Problem } from '../../../parts/problem.js';
import { useAction } from '../../../state/action.js';
import type { Task, Work } from '../../../state/undo-history.js';

interface ConfirmProps {
  readonly title: string;
  /** What is lost. */
  readonly children: ComponentChildren;
  readonly words: string;
  readonly canUndo?: boolean;
  readonly task: Task;
  readonly onConfirm: Work;
  readonly onClose: () => void;
}

/** Asks before a destructive action, and says why it was refused. */
export function Confirm({ title, children, words, canUndo = false, task, onConfirm, onClose }: ConfirmProps) {
  const action = useAction('inline');
  const submit = async (event: SubmitEvent) => {
    event.preventDefault();
    if (await action.run(task, onConfirm)) onClose();
  };
  return (
    <Dialog title={title} onClose={onClose}>
      <form class="sheet" onSubmit={(event) => void submit(event)}>
        <p>
          {children} {!canUndo && <b>This cannot be undone.</b>}
        </p>
        <Problem words={action.problem.value} />
        <div class="row">
          <button type="submit" class="danger" {...action.attributes}>
            {words}
          </button>
          <button type="button" autofocus onClick={onClose}>
            Cancel
          </button>
        </div>
      </form>
    </Dialog>
  );
}
