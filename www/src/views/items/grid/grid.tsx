// The items that an answer has brought.
import { useSignal } from '@preact/signals';
import { useEffect, useId, useLayoutEffect, useMemo, useRef } from 'preact/hooks';
import type { Item } from '../../../backend/backend.js';
import { itemsWords, itemWords } from '../../../data/item-words.js';
import { cellText, visible } from '../../../data/plain-json.js';
import type { KeyElement, TableDescription } from '../../../data/table.js';
import { isCommand, keyOf } from '../../../parts/keyboard.js';
import { copy } from '../../../state/copy.js';
import { tell } from '../../../state/notices.js';
import { supports } from '../../../state/target.js';
import type { Answer } from '../ask/answer.js';
import { draftName, drafts } from '../drawer/drafts.js';
import type { Choice } from './choice.js';
import { collectionsOf } from './collections.js';
import { CHOICE_WIDTH, type Column, fixedIn, valueAt } from './columns.js';
import { Head } from './head.js';
import { idOf, isWhole } from './id.js';
import { Row } from './row.js';
import { ROW_HEIGHT, useRowWindow } from './window.js';
import './grid.css';

/** So many rows before the end more are read. */
const AHEAD = 80;

interface GridProps {
  readonly table: TableDescription;
  readonly answer: Answer;
  readonly columns: readonly Column[];
  /** The key schema by whose partition key the rows are grouped, if they are. */
  readonly grouping: readonly KeyElement[] | undefined;
  readonly choice: Choice;
  /** The item that the drawer shows, by `idOf`. */
  readonly open: string | undefined;
  readonly onOpen: (item: Item) => void;
  readonly onDelete: (items: readonly Item[]) => void;
  readonly onSort: (sort: string) => void;
}

export function Grid({ table, answer, columns, grouping, choice, open, onOpen, onDelete, onSort }: GridProps) {
  const box = useRef<HTMLDivElement>(null);
  const prefix = useId();
  const { from, to, height, scrolled, reveal } = useRowWindow(box);
  const row = useSignal(0);
  const column = useSignal(0);
  const loaded = answer.rows.value;
  const collections = useMemo(() => grouping && collectionsOf(loaded, grouping), [loaded, grouping]);
  const rows = collections?.rows ?? loaded;

  // The cursor stays on its item when other rows come or go: Delete must not hit a neighbour.
  const previous = useRef(rows);
  useLayoutEffect(() => {
    const item = previous.current[row.peek()];
    previous.current = rows;
    if (item === undefined || item === rows[row.peek()] || !isWhole(table, item)) return;
    const at = rows.findIndex((other) => idOf(table, other) === idOf(table, item));
    row.value = at === -1 ? Math.max(0, Math.min(row.peek(), rows.length - 1)) : at;
  }, [rows]);

  // Another question begins at its first row. One that was asked again stays where it is. Both effects run before the rows can be seen:
  // later ones would take somebody back who has pressed a key by then.
  const { line, via, sort } = answer.asked;
  useLayoutEffect(() => {
    row.value = 0;
    if (box.current !== null) box.current.scrollTop = 0;
  }, [line, via, sort, row]);
  // An item that the address names is shown where it is, if it is among the first.
  const isBegun = useRef(false);
  useLayoutEffect(() => {
    if (isBegun.current || rows.length === 0) return;
    isBegun.current = true;
    const at = rows.findIndex((item) => idOf(table, item) === open);
    if (at !== -1) move(at, column.value);
  }, [rows]);
  // Deleted rows make room for the next ones, too.
  useEffect(() => {
    void answer.reading.want(to + AHEAD);
  }, [answer, to, rows.length]);

  const openAt = (at: number) => {
    const item = rows[at];
    if (item !== undefined && isWhole(table, item)) onOpen(item);
  };
  const move = (toRow: number, toColumn: number) => {
    row.value = Math.max(0, Math.min(rows.length - 1, toRow));
    column.value = Math.max(0, Math.min(columns.length - 1, toColumn));
    reveal(row.value);
    revealColumn(box.current, columns, column.value);
  };

  const pressed = (event: MouseEvent) => {
    const target = event.target as HTMLElement;
    const at = Number(target.closest<HTMLElement>('.item-row')?.dataset['at'] ?? -1);
    // A box that was ticked would keep the keys to itself.
    if (at !== -1 || target.closest('.choice') !== null) box.current?.focus({ preventScroll: true });
    if (at === -1) return;
    row.value = at;
    if (event.shiftKey) choice.extend(rows, at);
    else if (target.closest('.choice') !== null || event.ctrlKey || event.metaKey) choice.toggle(rows, at);
    else openAt(at);
  };
  const typed = (event: KeyboardEvent) => {
    if (event.target !== box.current) return;
    const item = rows[row.value];
    const page = Math.max(1, height.value - 3);
    const steps: Readonly<Record<string, readonly [rows: number, columns: number]>> = {
      ArrowDown: [1, 0],
      ArrowUp: [-1, 0],
      ArrowRight: [0, 1],
      ArrowLeft: [0, -1],
      PageDown: [page, 0],
      PageUp: [-page, 0],
      Home: [-rows.length, 0],
      End: [rows.length, 0],
    };
    const step = steps[event.key];
    if (step !== undefined) {
      move(row.value + step[0], column.value + step[1]);
      if (event.shiftKey) choice.extend(rows, row.value);
      // The drawer shows what the arrows are on.
      else if (open !== undefined && step[0] !== 0) openAt(row.value);
    } else if (isCommand(event) && keyOf(event) === 'a') choice.all(rows);
    else if (isCommand(event) && keyOf(event) === 'c') copyCell(item, columns[column.value]);
    else if (event.key === 'Enter') openAt(row.value);
    else if (event.key === ' ' && event.shiftKey) choice.extend(rows, row.value);
    else if (event.key === ' ') choice.toggle(rows, row.value);
    else if (event.key === 'Delete' && item !== undefined && supports('writes')) {
      const chosen = choice.among(rows);
      if (chosen.length === 0) onDelete([item]);
      else if (choice.has(item)) onDelete(chosen);
      // Nobody can know which of them is meant.
      else tell({ kind: 'done', text: unclearWords(table, item, chosen) });
    } else return;
    event.preventDefault();
  };

  const areAllChosen = choice.ids.value.size > 0 && rows.length > 0 && rows.every((item) => choice.has(item));
  const isInSight = row.value >= from && row.value < Math.min(to, rows.length);
  const { order } = answer;
  return (
    <div
      ref={box}
      role="grid"
      class="grid"
      tabIndex={0}
      aria-label={`Items of ${table.TableName}`}
      aria-multiselectable="true"
      aria-rowcount={rows.length + 1}
      aria-activedescendant={isInSight ? `${prefix}${row.value}-${column.value}` : undefined}
      style={{
        '--columns': `${CHOICE_WIDTH}px ${columns.map(({ width, summarized, track }) => track ?? (summarized ? `minmax(${width}px, 1fr)` : `${width}px`)).join(' ')}`,
        '--fixed': fixedIn(columns) + 1,
      }}
      onScroll={scrolled}
      onClick={pressed}
      onKeyDown={typed}
    >
      <Head
        columns={columns}
        sort={sort || order || ''}
        areAllChosen={areAllChosen}
        isComplete={answer.reading.state.value === 'done'}
        onSort={(name) => onSort(nextSort(name, sort, order))}
        onChooseAll={() => (areAllChosen ? choice.clear() : choice.all(rows))}
      />
      <div role="rowgroup" class="rows" style={{ height: `${rows.length * ROW_HEIGHT}px` }}>
        {rows.slice(from, to).map((item, n) => (
          <Row
            key={from + n}
            id={`${prefix}${from + n}`}
            item={item}
            at={from + n}
            columns={columns}
            isChosen={choice.has(item)}
            isOpen={idOf(table, item) === open}
            isDraft={drafts.value.size > 0 && drafts.value.has(draftName(table, item))}
            size={collections?.memberships[from + n]?.size}
            isOdd={collections?.memberships[from + n]?.isOdd}
            current={from + n === row.value ? column.value : undefined}
          />
        ))}
      </div>
    </div>
  );
}

function unclearWords(table: TableDescription, item: Item, chosen: readonly Item[]): string {
  const are = chosen.length === 1 ? 'is' : 'are';
  return `No items deleted: the cursor is on ${itemWords(table, item)}, but ${itemsWords(table, chosen)} ${are} selected. Select it too, or clear the selection.`;
}

/** What a press on a column's head asks for: the smallest first, then the largest, then what comes by itself. */
function nextSort(name: string, sort: string, order: string | undefined): string {
  if (sort === `-${name}`) return '';
  return sort === name || (sort === '' && order === name) ? `-${name}` : name;
}

/** Columns behind the keys scroll until they can be seen. */
function revealColumn(box: HTMLElement | null, columns: readonly Column[], at: number): void {
  const column = columns[at];
  if (box === null || column === undefined || at < fixedIn(columns)) return;
  const widthOf = (all: readonly Column[]) => all.reduce((sum, { width }) => sum + width, CHOICE_WIDTH);
  const left = widthOf(columns.slice(0, at));
  const fixed = widthOf(columns.slice(0, fixedIn(columns)));
  if (left - fixed < box.scrollLeft) box.scrollLeft = left - fixed;
  else if (left + column.width > box.scrollLeft + box.clientWidth) box.scrollLeft = left + column.width - box.clientWidth;
}

/** Copies one value: a text as it is, all else as it is shown. */
function copyCell(item: Item | undefined, column: Column | undefined): void {
  const value = item && column && valueAt(item, column);
  if (value !== undefined)
    void copy(typeof value['S'] === 'string' ? value['S'] : cellText(value), column?.label ?? visible(column?.name ?? ''));
}
