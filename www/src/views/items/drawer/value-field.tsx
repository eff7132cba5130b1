// The field for one text, number, binary or truth.
import type { AttributeValue } from '../../../backend/backend.js';
import { faultOf } from '../../../data/faults.js';
import { firstPlaceholder, toFieldText } from '../../../data/field-text.js';
import { supports } from '../../../state/target.js';
import { typedText } from './typed-text.js';

interface ValueFieldProps {
  readonly label: string;
  readonly value: AttributeValue;
  readonly onInput: (value: AttributeValue) => void;
}

export function ValueField({ label, value, onInput }: ValueFieldProps) {
  const [type = 'NULL', content] = Object.entries(value)[0] ?? [];
  if (type === 'NULL') return <span class="value quiet">null</span>;
  if (type === 'BOOL')
    return (
      <label class="value truth">
        <input
          type="checkbox"
          disabled={!supports('writes')}
          aria-label={label}
          checked={content === true}
          onChange={(event) => onInput({ BOOL: event.currentTarget.checked })}
        />
        {String(content)}
      </label>
    );
  if (type !== 'N') return <TextField label={label} value={value} onInput={onInput} />;
  return (
    <input
      class="value"
      aria-label={label}
      aria-invalid={faultOf(value) !== undefined}
      inputMode="decimal"
      spellcheck={false}
      readOnly={!supports('writes')}
      value={content as string}
      onInput={(event) => onInput({ N: event.currentTarget.value })}
    />
  );
}

/** Lines that a field shows at most. */
const ROWS = 8;
/** The browser takes seconds to fit a field to a text of many pages. */
const LONG = 2_000;
/** Only a large value of a key-value store is longer. A field would take many seconds to lay it out. */
const EDITABLE_MAX = 600_000;

/** A string, or a binary in Base64. It has no state, because the next item that is opened gets the same field. */
function TextField({ label, value, onInput }: ValueFieldProps) {
  const isBinary = 'B' in value;
  const text = (value['S'] ?? value['B']) as string;
  const isCut = text.length > EDITABLE_MAX;
  const shown = toFieldText(isCut ? text.slice(0, 10 * LONG) : text);
  const placeholder = firstPlaceholder(shown);
  const isLong = shown.length > LONG;
  // Many tools wrap Base64 in lines.
  const read = (typed: string) => onInput(isBinary ? { B: typed.replace(/\s/g, '') } : { S: typed });
  const press = (event: KeyboardEvent) => {
    // A text of one line stays so, unless somebody means it.
    if (event.key === 'Enter' && !event.shiftKey && !text.includes('\n')) event.preventDefault();
  };
  return (
    <>
      <textarea
        class="value"
        aria-label={label}
        aria-invalid={faultOf(value) !== undefined}
        placeholder={isBinary ? 'Base64' : 'empty'}
        data-long={isLong}
        rows={isLong ? ROWS : Math.min(ROWS, shown.split('\n', ROWS).length)}
        spellcheck={false}
        readOnly={isCut || !supports('writes')}
        value={shown}
        onInput={(event) => read(typedText(event.currentTarget))}
        onKeyDown={press}
      />
      {isCut && <small class="remark">Only the start is shown. The JSON views have the whole value</small>}
      {placeholder !== undefined && <small class="remark">{placeholder} stands for one character</small>}
    </>
  );
}
