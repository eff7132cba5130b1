// What else can be done with the item that is open.
import { formatJson } from '../../../backend/json.js';
import { isKvTable, kvCopy } from '../../../data/kv.js';
import { plainItem, visible } from '../../../data/plain-json.js';
import { Icon } from '../../../parts/icon.js';
import { Popover } from '../../../parts/popover.js';
import { copy } from '../../../state/copy.js';
import { tell } from '../../../state/notices.js';
import { note } from '../../../state/route.js';
import { supports } from '../../../state/target.js';
import { draftName, draftOf } from './drafts.js';
import { Editing } from './editing.js';
import { templateOf } from './opened.js';
import { removeOpened } from './save.js';

export function More({ editing }: { editing: Editing }) {
  const canChange = editing.read.value !== undefined && supports('writes');
  return (
    <Popover button={<Icon name="more" />} label="More" buttonClass="bare" title="More">
      {(close) => {
        const entry = (words: string, act: () => unknown, kind = '') => (
          <button
            type="button"
            class={`entry ${kind}`}
            onClick={() => {
              close();
              void act();
            }}
          >
            {words}
          </button>
        );
        return [
          canChange && entry('Duplicate', () => duplicate(editing)),
          entry('Copy as JSON', () => copyItem(editing)),
          canChange && entry('Delete', () => removeOpened(editing), 'danger'),
        ];
      }}
    </Popover>
  );
}

/** Begins a new item with what this one has. It needs a key of its own. */
export function duplicate({ table, region, item }: Editing): void {
  const name = draftName(table, undefined, region);
  const draft = isKvTable(table) ? kvCopy(item.value) : item.value;
  if (draftOf(name) === undefined) new Editing(name, region, table, undefined, templateOf(table)).edit(draft);
  else tell({ kind: 'problem', text: 'You have an unsaved new item. Create or reset it, then duplicate this one.' });
  note({ item: 'new' });
}

async function copyItem({ item }: Editing): Promise<void> {
  await copy(visible(formatJson(plainItem(item.value), 2)), 'the item as JSON');
}
