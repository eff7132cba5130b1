import { TYPES, type Type } from '../../../data/faults.js';
import { visible } from '../../../data/plain-json.js';
import { Icon } from '../../../parts/icon.js';
import { type Column, fixedIn } from './columns.js';

interface HeadProps {
  readonly columns: readonly Column[];
  readonly sort: string;
  readonly areAllChosen: boolean;
  /** False while the query may have more items than the grid. */
  readonly isComplete: boolean;
  readonly onSort: (name: string) => void;
  readonly onChooseAll: () => void;
}

/** The names and types of the columns. A press sorts by one, the next one turns the order round. */
export function Head({ columns, sort, areAllChosen, isComplete, onSort, onChooseAll }: HeadProps) {
  const cells = columns.map(({ name, label, type, key, isEdge, summarized }) => {
    if (summarized !== undefined) {
      return (
        <span role="columnheader" key="" class="cell">
          <b>{name}</b>
        </span>
      );
    }
    const order = sort === name ? 'ascending' : sort === `-${name}` ? 'descending' : undefined;
    return (
      <span role="columnheader" key={name} class="cell" data-edge={isEdge || undefined} data-type={type} aria-sort={order}>
        <button
          type="button"
          class="bare"
          title={type === undefined ? visible(name) : `${visible(name)}: ${TYPES[type as Type]}`}
          onClick={() => onSort(name)}
        >
          {key !== -1 && <Icon name="key" />}
          <b>{label ?? visible(name)}</b>
          {type !== undefined && <i>{type}</i>}
          {order !== undefined && <span aria-hidden="true">{order === 'ascending' ? '↑' : '↓'}</span>}
        </button>
      </span>
    );
  });
  const fixed = fixedIn(columns);
  const chooseAll = isComplete ? 'Select all' : 'Select the loaded items';
  return (
    <div role="row" class="head-row" aria-rowindex={1}>
      <div class="fixed">
        <span role="columnheader" class="cell choice">
          <input type="checkbox" checked={areAllChosen} aria-label={chooseAll} title={chooseAll} onChange={onChooseAll} />
        </span>
        {cells.slice(0, fixed)}
      </div>
      {cells.slice(fixed)}
    </div>
  );
}
