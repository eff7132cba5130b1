// The field for the expiry of a key-value item. The draft has a date as it was typed, and saving converts it.
import type { AttributeValue } from '../../../backend/backend.js';
import { isNumber } from '../../../data/order.js';
import { TIME_EXAMPLES } from '../../../data/time.js';
import { supports } from '../../../state/target.js';

export function ExpiryField({ value, onInput }: { value: AttributeValue; onInput: (value: AttributeValue) => void }) {
  return (
    <input
      class="value"
      aria-label="expiry"
      placeholder={TIME_EXAMPLES}
      spellcheck={false}
      readOnly={!supports('writes')}
      value={String(value['N'] ?? value['S'])}
      onInput={({ currentTarget: { value: text } }) => onInput(isNumber(text) ? { N: text } : { S: text })}
    />
  );
}
