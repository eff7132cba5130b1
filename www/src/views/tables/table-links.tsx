import { useState } from 'preact/hooks';
import { count } from '../../data/words.js';
import { SideLink } from '../../parts/side-link.js';
import { route } from '../../state/route.js';
import { tables } from '../../state/tables.js';
import './table-links.css';

/** A list of more tables has a field to search it. */
export const SEEN_AT_ONCE = 12;

/** The tables with the number of their items, and a field to find one of many. */
export function TableLinks() {
  const [sought, setSought] = useState('');
  const [view, name] = route.value.path;
  const all = tables.value ?? [];
  const hasField = all.length > SEEN_AT_ONCE;
  const found = hasField ? all.filter(({ TableName }) => TableName.toLowerCase().includes(sought.trim().toLowerCase())) : all;
  return (
    <>
      {hasField && (
        <input
          type="search"
          class="sought"
          aria-label="Find a table"
          placeholder={`Filter ${all.length} tables`}
          value={sought}
          onInput={(event) => setSought(event.currentTarget.value)}
        />
      )}
      <div class="tables">
        {found.map(({ TableName, ItemCount }) => (
          <SideLink
            key={TableName}
            path={['table', TableName, 'items']}
            icon="table"
            words={TableName}
            more={count(ItemCount)}
            isCurrent={view === 'table' && name === TableName}
          />
        ))}
        {tables.value !== undefined && found.length === 0 && (
          <p class="quiet">{all.length === 0 ? 'No tables' : 'No matches'}</p>
        )}
      </div>
    </>
  );
}
