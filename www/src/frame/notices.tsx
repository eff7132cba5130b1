import { useLayoutEffect } from 'preact/hooks';
import { Icon } from '../parts/icon.js';
import { isCommand, isWriting, Keys, keyOf } from '../parts/keyboard.js';
import { dismiss, notice } from '../state/notices.js';
import { running, undoLast } from '../state/undo-history.js';
import './notices.css';

/** What was done, for as long as one looks at it. */
export function Notices() {
  useLayoutEffect(() => {
    const takeBack = (event: KeyboardEvent) => {
      if (keyOf(event) !== 'z' || !isCommand(event) || isWriting(event)) return;
      if (document.querySelector('dialog[open]') !== null) return;
      event.preventDefault();
      undoLast();
    };
    addEventListener('keydown', takeBack);
    return () => removeEventListener('keydown', takeBack);
  }, []);
  const shown = notice.value;
  return (
    <div class="notices" aria-live="polite">
      {[...running.value.values()].map((text, place) => (
        // A screen reader would read out every step.
        <div key={place} class="notice running" data-testid="progress" aria-live="off">
          {text}
        </div>
      ))}
      {shown !== undefined && (
        <div class="notice" data-kind={shown.kind} data-testid="notice" role={shown.kind === 'problem' ? 'alert' : 'status'}>
          <div>
            {shown.text}
            {shown.table !== undefined && <small> Table {shown.table}</small>}
            {shown.list !== undefined && (
              // biome-ignore lint/a11y/noNoninteractiveTabindex: what can be scrolled must be reached by keys
              <ul tabIndex={0}>
                {shown.list.map((words) => (
                  <li key={words}>{words}</li>
                ))}
              </ul>
            )}
          </div>
          {shown.choices?.map(({ label, run, keys }) => {
            const shortcut = keys?.();
            return (
              <button key={label} type="button" class="link" onClick={run}>
                {label}
                {shortcut !== undefined && <Keys of={shortcut} />}
              </button>
            );
          })}
          <button type="button" class="bare" aria-label="Dismiss" onClick={dismiss}>
            <Icon name="close" />
          </button>
        </div>
      )}
    </div>
  );
}
