import type { Signal } from '@preact/signals';
import { visible } from '../../../data/plain-json.js';
import { Popover } from '../../../parts/popover.js';
import type { choicesOf, Wishes } from './columns.js';
import './column-choice.css';

interface ColumnChoiceProps {
  readonly choices: ReturnType<typeof choicesOf>;
  readonly wishes: Signal<Wishes>;
}

/** A button for the columns that are to be seen. */
export function ColumnChoice({ choices, wishes }: ColumnChoiceProps) {
  const wish = (names: readonly string[], isShown: boolean) => {
    wishes.value = { ...wishes.value, ...Object.fromEntries(names.map((name) => [name, isShown])) };
  };
  const all = choices.map(({ attribute }) => attribute.name);
  const shown = choices.filter(({ isShown }) => isShown).length;
  const isComplete = choices.every(({ isShown, isInternal }) => isShown || isInternal);
  return (
    <Popover button={isComplete ? 'Columns' : `Columns ${shown}/${all.length}`} buttonClass="small" title="Columns">
      <div class="row">
        <h2>Columns</h2>
        <button type="button" class="link end" onClick={() => wish(all, true)}>
          All
        </button>
        <button type="button" class="link" onClick={() => wish(all, false)}>
          Keys only
        </button>
      </div>
      <div class="column-choice">
        {choices.map(({ attribute: { name, type }, label, isShown }) => (
          <label key={name}>
            <input type="checkbox" checked={isShown} onChange={() => wish([name], !isShown)} />
            {label ?? visible(name)}
            <small class="end">{type}</small>
          </label>
        ))}
      </div>
    </Popover>
  );
}
