import { signal } from '@preact/signals';
import { useEffect, useMemo, useRef, useState } from 'preact/hooks';
import { Dialog } from '../parts/dialog.js';
import { isCommand, Keys, keyOf } from '../parts/keyboard.js';
import { type Command, commands, useCommands } from '../state/commands.js';
import { backend } from '../state/connection.js';
import { go } from '../state/route.js';
import { tables } from '../state/tables.js';
import { isMetered } from '../state/target.js';
import { backedUp, EVERYWHERE, goneTables, PLACES, tableCommands } from './everywhere.js';
import { Help } from './help.js';
import { type Keys as ItemKeys, readKeys } from './palette-items.js';
import { type Match, search } from './palette-search.js';
import { useShortcuts } from './shortcuts.js';
import './palette.css';

export const isPaletteOpen = signal(false);

const SHOWN = 50;

/** Everything by its name: views, commands, tables, items. */
export function Palette() {
  useShortcuts();
  useCommands(() => [...EVERYWHERE, { group: 'Help', name: 'Search or run a command', keys: 'mod+k', run: open }], []);
  return (
    <>
      {isPaletteOpen.value && (
        <Dialog title="Search or run a command" onClose={close}>
          <Finder />
        </Dialog>
      )}
      <Help />
    </>
  );
}

function open(): void {
  isPaletteOpen.value = true;
}
function close(): void {
  isPaletteOpen.value = false;
}

function Finder() {
  const [text, setText] = useState('');
  /** What arrows or the pointer have led to; the first one until then. */
  const [chosen, choose] = useState<Command>();
  const items = useItems(text.trim() !== '' && tables.value !== undefined);
  const gone = useGone();
  const list = useRef<HTMLDivElement>(null);
  const found = useMemo(() => matchesOf(text, items, gone), [text, items, gone, commands.value, tables.value]);
  // What is found late comes between the others: the choice stays what it is, wherever that stands by then.
  const at = Math.max(
    0,
    found.findIndex(({ command: { group, name } }) => group === chosen?.group && name === chosen.name),
  );
  useEffect(() => {
    list.current?.children[at]?.scrollIntoView({ block: 'nearest' });
  }, [at, found]);

  const run = (command: Command | undefined) => {
    if (command === undefined) return;
    close();
    // The window gives the focus back when it is gone, and what is done may move it.
    setTimeout(command.run);
  };
  const press = (event: KeyboardEvent) => {
    const step = { ArrowDown: 1, ArrowUp: -1 }[event.key];
    if (keyOf(event) === 'k' && isCommand(event)) close();
    else if (event.key === 'Enter' && !event.isComposing) run(found[at]?.command);
    else if (step !== undefined) choose(found[Math.max(0, Math.min(found.length - 1, at + step))]?.command);
    else return;
    event.preventDefault();
  };
  return (
    <div class="palette">
      <input
        role="combobox"
        aria-label="Search or run a command"
        aria-expanded="true"
        aria-controls="found"
        aria-activedescendant={found.length === 0 ? undefined : `found-${at}`}
        placeholder={isMetered() ? 'Search commands and tables' : 'Search commands, tables and item keys'}
        value={text}
        onKeyDown={press}
        onInput={(event) => {
          setText(event.currentTarget.value);
          choose(undefined);
        }}
      />
      <div ref={list} class="found" id="found" role="listbox" aria-label="Results" tabIndex={-1}>
        {found.map(({ command, hint }, n) => (
          // biome-ignore lint/a11y/useKeyWithClickEvents: the field above has the focus, and the keys
          <div
            key={n}
            id={`found-${n}`}
            role="option"
            tabIndex={-1}
            aria-selected={n === at}
            onPointerMove={() => choose(command)}
            onClick={() => run(command)}
          >
            <small>{command.group}</small>
            <span>
              {command.name}
              {hint !== undefined && <i> {hint}</i>}
            </span>
            {command.keys !== undefined && <Keys of={command.keys} />}
          </div>
        ))}
      </div>
      <p class="quiet" role="status">
        {found.length === 0 && 'No results'}
      </p>
    </div>
  );
}

/** The items of the region by their keys. They are read when somebody first writes something, and the tables are known. */
function useItems(isWanted: boolean): ItemKeys {
  const [items, setItems] = useState<ItemKeys>({ openers: [], larger: [] });
  useEffect(() => {
    if (!isWanted) return;
    const reading = new AbortController();
    void readKeys(reading.signal, setItems);
    return () => reading.abort();
  }, [isWanted]);
  return items;
}

/** The tables that are gone, but left a backup. */
function useGone(): readonly Command[] {
  const [names, setNames] = useState<ReadonlySet<string>>(new Set());
  useEffect(() => {
    backedUp().then(setNames, () => undefined);
  }, [backend.value]);
  return useMemo(() => goneTables(names), [names, tables.value]);
}

function matchesOf(text: string, { openers, larger }: ItemKeys, gone: readonly Command[]): readonly Match[] {
  const offered = commands.value.filter(({ keys }) => keys !== 'mod+k');
  const isPlace = ({ group }: Command) => group === PLACES;
  const all = [...offered.filter(isPlace), ...tableCommands(), ...offered.filter((command) => !isPlace(command)), ...gone];
  const q = text.trim();
  const scans = (q === '' ? [] : larger).map((table) => ({
    command: { group: table, name: `Search all items for “${q}”`, run: () => go(['table', table, 'items'], { q }) },
  }));
  return search(text, all, openers).slice(0, SHOWN).concat(scans);
}
