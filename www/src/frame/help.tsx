import { signal } from '@preact/signals';
import { Dialog } from '../parts/dialog.js';
import { Keys } from '../parts/keyboard.js';
import { commands } from '../state/commands.js';
import { tableNamed } from '../state/tables.js';
import { type Capability, supports } from '../state/target.js';
import './help.css';

export const isHelpOpen = signal(false);

/** Keys that belong to what has the focus, and are no commands of their own. */
const FOCUSED: Readonly<Record<string, readonly (readonly [keys: string, does: string, needs?: Capability])[]>> = {
  Global: [['mod+z', 'Undo the last change', 'writes']],
  Items: [
    ['↑ ↓ ← →', 'Move between cells'],
    ['Enter', 'Open the item'],
    ['Space', 'Select the item'],
    ['Shift Space', 'Extend the selection'],
    ['Delete', 'Delete the selected or focused items', 'writes'],
    ['mod+c', 'Copy the cell'],
    ['mod+s', 'Save the open item', 'writes'],
    ['Escape', 'Return to the grid'],
  ],
  Region: [
    ['↑ ↓ ← →', 'Move between replicas', 'cluster'],
    ['k', 'Kill the replica', 'faults'],
    ['r', 'Restart the replica', 'faults'],
  ],
};

/** All shortcuts: those that work everywhere, and those of the views. */
export function Help() {
  if (!isHelpOpen.value) return null;
  const groups = new Map<string, (readonly [string, string])[]>(Object.keys(FOCUSED).map((name) => [name, []]));
  for (const { group, name, keys } of commands.value) {
    if (keys !== undefined) groups.get(placeOf(group))?.push([keys, name]);
  }
  for (const [group, rows] of Object.entries(FOCUSED)) {
    for (const [keys, name, needs] of rows) if (supports(needs)) groups.get(group)?.push([keys, name]);
    if (groups.get(group)?.length === 0) groups.delete(group);
  }
  return (
    <Dialog title="Keyboard shortcuts" isWide onClose={close}>
      <div class="sheet shortcuts">
        {[...groups].map(([group, rows]) => (
          <section key={group}>
            <h3>{group}</h3>
            <dl>
              {rows.map(([keys, name]) => (
                <div key={keys}>
                  <dt>{name}</dt>
                  <dd>
                    <Keys of={keys} />
                  </dd>
                </div>
              ))}
            </dl>
          </section>
        ))}
      </div>
    </Dialog>
  );
}

/** Where a command stands here. The commands of a table are about its items. */
function placeOf(group: string): string {
  if (group === 'Items' || tableNamed(group) !== undefined) return 'Items';
  return group === 'Region' || group === 'Timeline' ? 'Region' : 'Global';
}

function close(): void {
  isHelpOpen.value = false;
}
