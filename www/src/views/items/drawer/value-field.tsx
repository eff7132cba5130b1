// The field for one text, number, binary or truth.
import { useState } from 'preact/hooks';
import type { AttributeValue } from '../../../backend/backend.js';
import { faultOf } from '../../../data/faults.js';
import { visible } from '../../../data/plain-json.js';
import { supports } from '../../../state/target.js';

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
  if (type === 'S') return <TextField label={label} text={content as string} onInput={(text) => onInput({ S: text })} />;
  return (
    <input
      class="value"
      aria-label={label}
      aria-invalid={faultOf(value) !== undefined}
      inputMode={type === 'N' ? 'decimal' : 'text'}
      placeholder={type === 'B' ? 'Base64' : ''}
      spellcheck={false}
      readOnly={!supports('writes')}
      value={content as string}
      onInput={(event) => onInput({ [type]: event.currentTarget.value })}
    />
  );
}

/** Lines that a field shows at most. */
const ROWS = 8;
/** The browser takes seconds to fit a field to a text of many pages. */
const LONG = 2_000;

/** Fields turn `\r` into `\n`, and characters that hide or turn others cannot be seen: such a text is edited as JSON writes it. */
function isCoded(text: string): boolean {
  return text.includes('\r') || visible(text) !== text;
}

function TextField({ label, text, onInput }: { label: string; text: string; onInput: (text: string) => void }) {
  const [isInCode] = useState(() => isCoded(text));
  const [unread, setUnread] = useState<string>();
  const shown = unread ?? (isInCode ? visible(JSON.stringify(text)) : text);
  const isLong = shown.length > LONG;
  const read = (typed: string) => {
    const next = isInCode ? textOf(typed) : typed;
    setUnread(next === undefined ? typed : undefined);
    if (next !== undefined) onInput(next);
  };
  const press = (event: KeyboardEvent) => {
    // A text of one line stays so, unless somebody means it.
    if (event.key === 'Enter' && !event.shiftKey && !text.includes('\n')) event.preventDefault();
  };
  return (
    <textarea
      class="value"
      aria-label={isInCode ? `${label}, JSON-escaped` : label}
      aria-invalid={unread !== undefined}
      placeholder="empty"
      data-long={isLong}
      rows={isLong ? ROWS : Math.min(ROWS, shown.split('\n', ROWS).length)}
      spellcheck={false}
      readOnly={!supports('writes')}
      value={shown}
      onInput={(event) => read(event.currentTarget.value)}
      onKeyDown={press}
    />
  );
}

function textOf(typed: string): string | undefined {
  try {
    const text: unknown = JSON.parse(typed);
    return typeof text === 'string' ? text : undefined;
  } catch {
    return undefined;
  }
}
