import { Component } from 'preact';
import type { Item } from '../../../backend/backend.js';
import { cellText } from '../../../data/plain-json.js';
import { Cell } from './cell.js';
import { type Column, fixedIn, valueAt } from './columns.js';
import { ROW_HEIGHT } from './window.js';

interface RowProps {
  readonly id: string;
  readonly item: Item;
  readonly at: number;
  readonly columns: readonly Column[];
  readonly isChosen: boolean;
  /** True if the drawer shows it. */
  readonly isOpen: boolean;
  /** True if it was changed in the drawer, and not saved. */
  readonly isDraft: boolean;
  /** The column where the arrow keys are, if they are in this row. */
  readonly current: number | undefined;
  /** If rows are grouped: see `Membership`. */
  readonly size: number | undefined;
  readonly isOdd: boolean | undefined;
}

/** One item. It is drawn again only if something of it has changed, because many rows pass while one scrolls. */
export class Row extends Component<RowProps> {
  override shouldComponentUpdate(next: RowProps): boolean {
    return (Object.keys(next) as (keyof RowProps)[]).some((name) => next[name] !== this.props[name]);
  }

  override render({ id, item, at, columns, isChosen, isOpen, isDraft, current, size, isOdd }: RowProps) {
    const cells = columns.map((column, n) => (
      <Cell
        key={n}
        id={`${id}-${n}`}
        column={column}
        value={valueAt(item, column)}
        shown={column.show?.(item)}
        isCurrent={n === current}
        size={n === 0 ? (size ?? 0) : 0}
      />
    ));
    const fixed = fixedIn(columns);
    return (
      <div
        role="row"
        class="item-row"
        data-at={at}
        data-open={isOpen}
        data-draft={isDraft}
        data-first={size === undefined ? undefined : size > 0}
        data-odd={isOdd}
        aria-rowindex={at + 2}
        aria-selected={isChosen}
        style={{ top: `${at * ROW_HEIGHT}px` }}
      >
        <div class="fixed">
          <span role="gridcell" class="cell choice">
            <input type="checkbox" tabIndex={-1} checked={isChosen} aria-label={`Select ${nameOf(item, columns)}`} />
          </span>
          {cells.slice(0, fixed)}
        </div>
        {cells.slice(fixed)}
      </div>
    );
  }
}

/** What tells an item from all others: its whole key. */
function nameOf(item: Item, columns: readonly Column[]): string {
  const keys = columns.filter(({ key }) => key !== -1);
  return keys.map((column) => cellText(valueAt(item, column))).join(' ');
}
