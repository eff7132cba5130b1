// What Save will do, why it has not done so, and the button itself.
import { valueAt } from '../../../data/changes.js';
import { valueWords } from '../../../data/item-words.js';
import { isKvTable, pathLabel, storedKey } from '../../../data/kv.js';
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
  // A key-value store may have moved the value between these two attributes.
  const currentAt = (path: readonly string[]) =>
    isKvTable(editing.table) && /^(val|doc)$/.test(path.join('.')) ? (now['val'] ?? now['doc']) : valueAt(now, path);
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
          {over.map(({ path, was, wanted: mine }) => (
            <tr key={path.join('\n')}>
              <th>{visible(pathLabel(editing.table, path))}</th>
              <td>{valueWords(was)}</td>
              <td>{valueWords(currentAt(path))}</td>
              <td>{valueWords(mine)}</td>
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
