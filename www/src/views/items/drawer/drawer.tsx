// One item beside the grid.
import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import { itemWords } from '../../../data/item-words.js';
import type { TableDescription } from '../../../data/table.js';
import { Icon } from '../../../parts/icon.js';
import { isCommand, keyOf } from '../../../parts/keyboard.js';
import { Segments } from '../../../parts/segments.js';
import { type Command, useCommands } from '../../../state/commands.js';
import { writeObstacle } from '../../../state/connection.js';
import { note, route } from '../../../state/route.js';
import { supports } from '../../../state/target.js';
import { undoLast } from '../../../state/undo-history.js';
import { idOf } from '../grid/id.js';
import { useCurrent } from './current.js';
import type { Editing } from './editing.js';
import { Foot } from './foot.js';
import { duplicate, More } from './more.js';
import { useOpened } from './opened.js';
import { Outdated } from './outdated.js';
import { removeOpened, save } from './save.js';
import { TextView } from './text-view.js';
import { Tree } from './tree.js';
import './drawer.css';

const FORMS = { tree: 'Tree', plain: 'JSON', typed: 'DynamoDB JSON' };
type Form = keyof typeof FORMS;

interface DrawerProps {
  readonly table: TableDescription;
  /** What the address has as `item`: a key in DynamoDB JSON, or `new`. Without it there is no drawer. */
  readonly item: string | undefined;
  /** The grid's latest query. */
  readonly query: unknown;
}

export function Drawer({ table, item, query }: DrawerProps) {
  return item ? <OpenDrawer table={table} address={item} query={query} /> : null;
}

function OpenDrawer({ table, address, query }: Omit<DrawerProps, 'item'> & { address: string }) {
  const opened = useOpened(table, address);
  const newer = useCurrent(table, opened, query);
  const box = useRef<HTMLElement>(null);
  const [form, setForm] = useState<Form>('tree');
  const editing = opened?.editing;
  useFocusBack();
  const isWritable = supports('writes');
  // All of these run before the next key: later ones would move the focus away from whoever types.
  useCommands(() => (editing === undefined || !isWritable ? [] : commandsOf(table, editing)), [editing, isWritable]);
  useLayoutEffect(() => {
    if (address === 'new') box.current?.querySelector<HTMLElement>('.tree textarea, .tree input')?.focus();
  }, [opened]);
  useLayoutEffect(() => {
    const press = (event: KeyboardEvent) => takeBack(event, editing);
    addEventListener('keydown', leave);
    // Before a field takes the keys for its own.
    addEventListener('keydown', press, { capture: true });
    return () => {
      removeEventListener('keydown', leave);
      removeEventListener('keydown', press, { capture: true });
    };
  }, [editing]);
  return (
    <aside ref={box} class="drawer" aria-label="Item" aria-busy={opened?.address !== address} data-testid="drawer">
      <header>
        <h2>{titleOf(table, editing)}</h2>
        {editing !== undefined && <More editing={editing} />}
        <button type="button" class="bare" aria-label="Close" onClick={close}>
          <Icon name="close" />
        </button>
      </header>
      {opened?.problem !== undefined && <p class="empty">{opened.problem}</p>}
      {editing !== undefined && (
        <>
          {editing.defect.value !== undefined && <p class="problem defect">{editing.defect.value}</p>}
          <Segments label="View" choices={FORMS} chosen={form} onChoose={setForm} />
          {form === 'tree' ? (
            <Tree editing={editing} />
          ) : (
            <TextView key={`${form} ${isWritable}`} editing={editing} form={form} />
          )}
          {newer !== undefined && <Outdated editing={editing} newer={newer} />}
          {isWritable && <Foot editing={editing} onSave={() => void saveAndShow(table, editing)} />}
          {writeObstacle.value !== undefined && (
            <footer class="drawer-foot">
              <small>Read-only. {writeObstacle.value}</small>
            </footer>
          )}
        </>
      )}
    </aside>
  );
}

function titleOf(table: TableDescription, editing: Editing | undefined): string {
  if (editing === undefined) return table.TableName;
  const read = editing.read.value;
  return read === undefined ? `New item in ${table.TableName}` : itemWords(table, read);
}

/** The draft stays. */
export function close(): void {
  note({ item: undefined });
}

async function saveAndShow(table: TableDescription, editing: Editing): Promise<void> {
  const shown = route.value.query['item'];
  const written = await save(editing);
  // Whoever has gone on to another item stays there.
  if (written !== undefined && route.value.query['item'] === shown) note({ item: idOf(table, written) });
}

function commandsOf(table: TableDescription, editing: Editing): readonly Command[] {
  const save: Command = { group: 'Item', name: 'Save item', keys: 'mod+s', run: () => void saveAndShow(table, editing) };
  if (editing.read.peek() === undefined) return [save];
  return [
    save,
    { group: 'Item', name: 'Duplicate item', run: () => duplicate(editing) },
    { group: 'Item', name: 'Delete item', run: () => void removeOpened(editing) },
  ];
}

function hasWindow(): boolean {
  return document.querySelector('dialog[open], :popover-open') !== null;
}

function leave(event: KeyboardEvent): void {
  if (event.key === 'Escape' && !event.defaultPrevented && !hasWindow()) close();
}

function isInDrawer({ target }: KeyboardEvent): boolean {
  return target instanceof Element && target.closest('.drawer') !== null;
}

function takeBack(event: KeyboardEvent, editing: Editing | undefined): void {
  if (editing === undefined || !isCommand(event) || hasWindow()) return;
  // In a field that is as it was saved, there is nothing else to take back. Fields elsewhere have what was typed there.
  if (keyOf(event) !== 'z' || editing.isChanged.value || !isInDrawer(event)) return;
  undoLast();
  event.preventDefault();
  event.stopPropagation();
}

/** What had the focus gets it back when the drawer closes. */
function useFocusBack(): void {
  useLayoutEffect(() => {
    const opener = document.activeElement;
    return () => {
      if (opener instanceof HTMLElement && opener.isConnected) opener.focus({ preventScroll: true });
    };
  }, []);
}
