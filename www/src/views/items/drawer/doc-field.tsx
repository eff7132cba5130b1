// The field for the `doc` of a key-value item. It shows the JSON indented, while the draft has it compact, as it is stored.
import { useMemo, useState } from 'preact/hooks';
import { formatDoc } from '../../../data/kv.js';
import { visible } from '../../../data/plain-json.js';
import { supports } from '../../../state/target.js';

/** Lines that the field shows at most. */
const ROWS = 20;
/** The browser takes seconds to fit a field to a text of many pages. */
const LONG = 2_000;

export function DocField({ json, onInput }: { json: string; onInput: (json: string) => void }) {
  // What a person types keeps its layout, until the draft changes in another way.
  const [typed, setTyped] = useState<{ text: string; json: string }>();
  const shown = useMemo(() => (typed?.json === json ? typed.text : visible(formatDoc(json, 'indented'))), [typed, json]);
  const read = (text: string) => {
    const compact = formatDoc(text, 'compact');
    setTyped({ text, json: compact });
    onInput(compact);
  };
  return (
    <textarea
      class="value doc"
      aria-label="value"
      placeholder={'5, false or "text"'}
      data-long={shown.length > LONG}
      rows={Math.min(ROWS, shown.split('\n', ROWS).length)}
      spellcheck={false}
      autocapitalize="off"
      readOnly={!supports('writes')}
      value={shown}
      onInput={(event) => read(event.currentTarget.value)}
    />
  );
}
