import { useState } from 'preact/hooks';
import { visible } from '../../data/plain-json.js';
import { indexesOf, type TableDescription, typeOf } from '../../data/table.js';
import { KEY_TYPES } from '../../data/table-request.js';
import { amount, count, sizeOf } from '../../data/words.js';
import { Icon } from '../../parts/icon.js';
import { address } from '../../state/route.js';
import { deniedTables, readTables, tables, tablesProblem } from '../../state/tables.js';
import { isMetered, supports } from '../../state/target.js';
import { DeletedTables } from './deleted.js';
import { SEEN_AT_ONCE } from './table-links.js';
import '../../style/listing.css';
import './tables.css';

/** All tables, with their keys, indexes and sizes. */
export function TableList() {
  const [filter, setFilter] = useState('');
  const all = tables.value ?? [];
  const matching = all.filter(({ TableName }) => TableName.toLowerCase().includes(filter.trim().toLowerCase()));
  const total = (field: 'ItemCount' | 'TableSizeBytes') => all.reduce((sum, table) => sum + table[field], 0);
  return (
    <div class="page table-list">
      <header class="row">
        <h1>Tables</h1>
        {all.length > 0 && (
          <small>
            {amount(all.length, 'table')} · {amount(total('ItemCount'), 'item')} · {sizeOf(total('TableSizeBytes'))}
          </small>
        )}
        <span class="row end">
          {(isMetered() || tablesProblem.value !== undefined) && (
            <button type="button" onClick={() => void readTables()}>
              <Icon name="again" />
              Refresh
            </button>
          )}
          {supports('writes') && (
            <a href={address(['create'])} class="button">
              <Icon name="plus" />
              Create table
            </a>
          )}
        </span>
      </header>
      {tablesProblem.value !== undefined && (
        <p class="problem" role="alert">
          The tables could not be read: {tablesProblem.value}
        </p>
      )}
      {(all.length > SEEN_AT_ONCE || filter !== '') && (
        <input
          type="search"
          aria-label="Filter tables"
          placeholder="Filter by name"
          value={filter}
          onInput={(event) => setFilter(event.currentTarget.value)}
        />
      )}
      {matching.length > 0 ? (
        <div class="card">
          <table class="listing" aria-label="Tables">
            <thead>
              <tr>
                {['Name', 'Partition key', 'Sort key', 'Indexes'].map((name) => (
                  <th key={name} scope="col">
                    {name}
                  </th>
                ))}
                {['Items', 'Size'].map((name) => (
                  <th key={name} scope="col" class="number">
                    {name}
                  </th>
                ))}
              </tr>
            </thead>
            <tbody>
              {matching.map((table) => (
                <TableRow key={table.TableName} table={table} />
              ))}
            </tbody>
          </table>
        </div>
      ) : (
        tablesProblem.value === undefined && (
          <p class="card">
            {tables.value === undefined ? 'Loading tables…' : all.length === 0 ? 'No tables to show.' : 'No tables match.'}
          </p>
        )
      )}
      <DeletedTables />
      {deniedTables.value.length > 0 && <small>Access to these tables is denied: {deniedTables.value.join(', ')}</small>}
      {isMetered() && !supports('status') && <small>DynamoDB updates item counts and sizes about every six hours.</small>}
    </div>
  );
}

function TableRow({ table }: { table: TableDescription }) {
  const { TableName, TableStatus, KeySchema, VectorIndexes = [] } = table;
  const path = ['table', TableName, 'items'];
  const key = (type: string) => {
    const name = KeySchema.find(({ KeyType }) => KeyType === type)?.AttributeName;
    return name === undefined ? null : (
      <span>
        {visible(name)} <small>{KEY_TYPES[typeOf(table, name)]}</small>
      </span>
    );
  };
  const indexes = [...indexesOf(table), ...VectorIndexes];
  return (
    <tr>
      <th scope="row">
        <a href={address(path)}>{TableName}</a>{' '}
        {TableStatus !== 'ACTIVE' && (
          <span class="tag" data-tone="lamp">
            {TableStatus}
          </span>
        )}{' '}
        {table.StreamSpecification?.StreamEnabled && <span class="tag">Stream</span>}
      </th>
      <td data-label="Partition key">{key('HASH')}</td>
      <td data-label="Sort key">{key('RANGE')}</td>
      <td data-label="Indexes">
        {indexes.length > 0 && (
          <span class="row">
            {indexes.map(({ IndexName }) => (
              <a key={IndexName} href={address(path, { via: IndexName })}>
                {IndexName}
              </a>
            ))}
          </span>
        )}
      </td>
      <td data-label="Items" class="number">
        {count(table.ItemCount)}
      </td>
      <td data-label="Size" class="number">
        {sizeOf(table.TableSizeBytes)}
      </td>
    </tr>
  );
}
