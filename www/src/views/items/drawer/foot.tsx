// What Save will do, why it has not done so, and the button itself.
import type { Item } from '../../../backend/backend.js';
import { type Difference, valueAt } from '../../../data/changes.js';
import { contrast } from '../../../data/contrast.js';
import { isKvTable, kvValueText, pathLabel, storedKey } from '../../../data/kv.js';
import { visible } from '../../../data/plain-json.js';
import { Keys } from '../../../parts/keyboard.js';
import { note } from '../../../state/route.js';
import { idOf } from '../grid/id.js';
import type { Clash, Editing } from './editing.js';
import { TAKEN } from './save.js';
import { effectOf } from './words.js';

export function Foot({ editing, onSave }: { editing: Editing; onSave: () => void }) {
  const { clash, fault, refusal, isBusy, isChanged, needsSave, table, item } = editing;
  if (clash.value !== undefined) return <Clashing editing={editing} clash={clash.value} onSave={onSave} />;
  const problem = fault.value ?? refusal.value;
  return (
    <footer class="drawer-foot">
      {problem === undefined ? (
        <small>{effectOf(editing)}</small>
      ) : (
        <small class="problem" role="alert">
          {problem}{' '}
          {problem === TAKEN && (
            <button type="button" class="link" onClick={() => note({ item: idOf(table, storedKey(table, item.value)) })}>
              Open item
            </button>
          )}
        </small>
      )}
      {isChanged.value && (
        <button type="button" class="bare" onClick={() => editing.reset()}>
          Reset
        </button>
      )}
      <button
        type="button"
        class="main"
        disabled={isBusy.value || fault.value !== undefined || !needsSave.value}
        onClick={onSave}
      >
        {actionOf(editing)}
        <Keys of="mod+s" />
      </button>
    </footer>
  );
}

function actionOf({ read, makesItem, movesItem, defect }: Editing): string {
  if (read.value === undefined) return 'Create item';
  if (makesItem.value && !movesItem.value) return 'Save as new item';
  return defect.value === undefined ? 'Save' : 'Repair';
}

/** What somebody else has written meanwhile. Nothing is written until a person chooses. */
function Clashing({ editing, clash: { now, over }, onSave }: { editing: Editing; clash: Clash; onSave: () => void }) {
  if (now === undefined) return <Gone editing={editing} onSave={onSave} />;
  const { wanted } = editing;
  const takeTheirs = () =>
    editing.rebase(
      now,
      wanted.value.filter((one) => !over.includes(one)),
    );
  const writeMine = () => {
    editing.rebase(now, wanted.value);
    onSave();
  };
  return (
    <footer class="drawer-foot clash">
      <b role="alert">Not saved: the item was modified concurrently.</b>
      <table>
        <thead>
          <tr>
            <th />
            <th>Original</th>
            <th>Current</th>
            <th>Yours</th>
          </tr>
        </thead>
        <tbody>
          {over.map((difference) => (
            <tr key={JSON.stringify(difference.path)}>
              <th>{visible(pathLabel(editing.table, difference.path))}</th>
              {contrast(versionsOf(editing, difference, now), CLASH_LENGTH).map((words, column) => (
                <td key={column}>{words}</td>
              ))}
            </tr>
          ))}
        </tbody>
      </table>
      <div class="row">
        <button type="button" onClick={takeTheirs}>
          Keep current
        </button>
        <button type="button" class="danger" onClick={writeMine}>
          Overwrite
        </button>
      </div>
    </footer>
  );
}

const CLASH_LENGTH = 60;

/** The original, the current and the edited value of an attribute. */
function versionsOf({ table, read, item }: Editing, { path, was, wanted }: Difference, now: Item) {
  if (!isKvTable(table) || !/^(val|doc)$/.test(path.join('.'))) return [was, valueAt(now, path), wanted];
  // A key-value store may have moved the value between these two attributes.
  return [read.value ?? {}, now, item.value].map((one) => ((one['val'] ?? one['doc']) ? { S: kvValueText(one) } : undefined));
}

function Gone({ editing, onSave }: { editing: Editing; onSave: () => void }) {
  const makeAgain = () => {
    editing.forget();
    onSave();
  };
  return (
    <footer class="drawer-foot clash">
      <b role="alert">Not saved: the item was deleted.</b>
      <div class="row">
        <button type="button" onClick={makeAgain}>
          Recreate item
        </button>
      </div>
    </footer>
  );
}
