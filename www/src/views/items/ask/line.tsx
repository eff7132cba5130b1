// The line to ask with, and the index to read through.
import type { Signal } from '@preact/signals';
import { useComputed, useSignal } from '@preact/signals';
import { useEffect, useId, useRef } from 'preact/hooks';
import { isKvTable } from '../../../data/kv.js';
import { indexesOf, type TableDescription } from '../../../data/table.js';
import { Icon } from '../../../parts/icon.js';
import { Keys } from '../../../parts/keyboard.js';
import { supports } from '../../../state/target.js';
import type { Attributes } from '../attributes.js';
import { type Hint, hintsFor } from './hints.js';
import { Paint } from './paint.js';
import type { Plan } from './plan.js';
import { kindOfStatement } from './statement.js';
import type { Line } from './terms.js';
import './line.css';

interface LineProps {
  readonly table: TableDescription;
  readonly attributes: Attributes;
  /** What is written, which need not be asked yet. */
  readonly text: Signal<string>;
  readonly line: Line;
  readonly plan: Plan;
  readonly via: string;
  /** Called when somebody begins to write. */
  readonly onEnter: () => void;
  readonly onAsk: () => void;
  readonly onVia: (index: string) => void;
  readonly onLeave: () => void;
}

export function AskLine({ table, attributes, text, line, plan, via, onEnter, onAsk, onVia, onLeave }: LineProps) {
  const id = useId();
  const input = useRef<HTMLInputElement>(null);
  const paint = useRef<HTMLDivElement>(null);
  const isOpen = useSignal(false);
  const caret = useSignal(0);
  const active = useSignal(-1);
  const hints = useComputed(() => (isOpen.value ? hintsFor(text.value.slice(0, caret.value), table, attributes) : []));
  const [partition] = table.KeySchema;

  const written = () => {
    const { value, selectionStart } = input.current ?? {};
    caret.value = selectionStart ?? 0;
    text.value = value ?? '';
    active.value = -1;
    isOpen.value = true;
  };
  const take = (hint: Hint) => {
    const field = input.current;
    if (field === null) return;
    field.setRangeText(hint.text, hint.from, caret.value, 'end');
    written();
  };
  const typed = (event: KeyboardEvent) => {
    const { length } = hints.value;
    const hint = hints.value[active.value];
    const step = { ArrowDown: 1, ArrowUp: -1 }[event.key];
    if (step !== undefined) {
      if (length === 0) written();
      else active.value = active.value === -1 && step === -1 ? length - 1 : (active.value + step + length) % length;
    } else if ((event.key === 'Enter' || event.key === 'Tab') && hint !== undefined) take(hint);
    else if (event.key === 'Escape') onLeave();
    else return;
    event.preventDefault();
  };
  const ask = (event: Event) => {
    event.preventDefault();
    isOpen.value = false;
    onAsk();
  };
  // What is longer than the field scrolls, and its colours with it.
  useEffect(() => {
    if (paint.current !== null) paint.current.scrollLeft = input.current?.scrollLeft ?? 0;
  });

  const isShown = hints.value.length > 0;
  const isWrite = kindOfStatement(text.value) === 'write';
  return (
    <form class="ask" onSubmit={ask}>
      <select aria-label="Table or index" value={via} onChange={(event) => onVia(event.currentTarget.value)}>
        <option value="">Auto index</option>
        {[table, ...indexesOf(table), ...(table.VectorIndexes ?? [])]
          .map((place) => ('IndexName' in place ? place.IndexName : place.TableName))
          .map((name) => (
            <option key={name} value={name}>
              {name}
            </option>
          ))}
      </select>
      <div class="ask-line">
        <div ref={paint} class="ask-paint" aria-hidden="true">
          {kindOfStatement(text.value) === undefined ? (
            <Paint text={text.value} line={line} plan={plan} known={attributes.names} />
          ) : (
            text.value
          )}
        </div>
        <input
          ref={input}
          value={text.value}
          spellcheck={false}
          autocomplete="off"
          autocapitalize="off"
          enterkeyhint="search"
          role="combobox"
          aria-label={`Query ${table.TableName}`}
          aria-autocomplete="list"
          aria-expanded={isShown}
          aria-controls={`${id}hints`}
          aria-activedescendant={active.value === -1 ? undefined : `${id}${active.value}`}
          placeholder={`${isKvTable(table) ? 'key = …, value > …' : `${partition?.AttributeName} = …`}${supports('partiql') ? ', search text, or PartiQL' : ' or search text'}`}
          onFocus={onEnter}
          onInput={written}
          onKeyDown={typed}
          onBlur={() => {
            isOpen.value = false;
          }}
          onScroll={(event) => {
            if (paint.current !== null) paint.current.scrollLeft = event.currentTarget.scrollLeft;
          }}
        />
        <Keys of="/" />
        <button
          type="submit"
          class="bare"
          aria-label="Run"
          title={isWrite ? 'Run this statement, which modifies the table' : 'Run or refresh'}
        >
          <Icon name={isWrite ? 'play' : 'again'} />
        </button>
        <div id={`${id}hints`} class="ask-hints" role="listbox" aria-label="Suggestions" hidden={!isShown}>
          {hints.value.map((hint, at) => (
            // biome-ignore lint/a11y/useFocusableInteractive: the field keeps the focus, and names the option
            // biome-ignore lint/a11y/useKeyWithClickEvents: the field takes the keys
            <div
              key={hint.text}
              id={`${id}${at}`}
              role="option"
              aria-selected={at === active.value}
              onMouseDown={(event) => event.preventDefault()}
              onClick={() => take(hint)}
            >
              <code>{hint.text.trim()}</code>
              <small>{hint.meaning}</small>
            </div>
          ))}
        </div>
      </div>
    </form>
  );
}
