import { differences } from '../../../data/changes.js';
import { isKvTable, KV_INTERNAL, pathLabel } from '../../../data/kv.js';
import { visible } from '../../../data/plain-json.js';
import { keyFirst } from '../../../data/table.js';
import type { Newer } from './current.js';
import type { Editing } from './editing.js';
import { listWords } from './save.js';

/** Says that the table no longer has the item that the drawer shows. */
export function Outdated({ editing, newer: { read, now } }: { editing: Editing; newer: Newer }) {
  const { table, clash, unread } = editing;
  // The footer reports a conflict.
  if (clash.value !== undefined) return null;
  if (now === undefined)
    return (
      <p class="outdated" role="status">
        This item has been deleted.
      </p>
    );
  const paths = differences(read, now).map(({ path }) => path);
  const shown = paths.filter(([name = '']) => !isKvTable(table) || !KV_INTERNAL.includes(name));
  if (shown.length === 0) return null;
  return (
    <p class="outdated" role="status">
      Another writer has changed {visible(listWords([...new Set(shown.map((path) => pathLabel(table, path)))]))}.{' '}
      {unread.value === undefined && (
        <button type="button" class="link" onClick={() => editing.follow(keyFirst(table, now))}>
          Show changes
        </button>
      )}
    </p>
  );
}
