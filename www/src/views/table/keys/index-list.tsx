import { useState } from 'preact/hooks';
import { visible } from '../../../data/plain-json.js';
import {
  type IndexDescription,
  type KeyElement,
  type TableDescription,
  typeOf,
  type VectorIndexDescription,
} from '../../../data/table.js';
import { KEY_TYPES } from '../../../data/table-request.js';
import { count, sizeOf } from '../../../data/words.js';
import { Icon } from '../../../parts/icon.js';
import { address } from '../../../state/route.js';
import { supports } from '../../../state/target.js';
import type { Work } from '../../../state/undo-history.js';
import { Confirm } from '../backups/confirm.js';
import { deleteIndex, deleteVectorIndex } from './changes.js';
import './index-list.css';

const COLUMNS = ['Type', 'Partition key', 'Sort key', 'Projection', 'Item count', 'Size', 'Status'] as const;

interface Row {
  readonly name: string;
  /** Undefined for the table itself. */
  readonly index: string | undefined;
  readonly cells: Readonly<Record<(typeof COLUMNS)[number], string>>;
  readonly isReadable: boolean;
  readonly remove: typeof deleteIndex | undefined;
}

/** The table and each of its indexes, with key schema, projection, size and status. */
export function IndexList({ table }: { table: TableDescription }) {
  return (
    <table class="index-list" aria-label="Table and indexes">
      <thead>
        <tr>
          <th scope="col">Name</th>
          {COLUMNS.map((column) => (
            <th key={column} scope="col">
              {column}
            </th>
          ))}
          <td />
        </tr>
      </thead>
      <tbody>
        {rowsOf(table).map(({ name, index, cells, isReadable, remove }) => (
          <tr key={index ?? ''}>
            <th scope="row">{name}</th>
            {COLUMNS.map((column) => (
              <td key={column} data-label={column}>
                {cells[column]}
              </td>
            ))}
            <td class="actions">
              {isReadable && (
                <a class="button small" href={address(['table', table.TableName, 'items'], { via: index })}>
                  Items<span class="unseen"> of {name}</span>
                </a>
              )}
              {isReadable && remove !== undefined && supports('writes') && (
                <DeleteIndex table={table.TableName} name={name} onDelete={(writer) => remove(writer, table, name)} />
              )}
            </td>
          </tr>
        ))}
      </tbody>
    </table>
  );
}

/** It asks first, because an application may depend on the index, and Undo needs a backfill. */
function DeleteIndex({ table, name, onDelete }: { table: string; name: string; onDelete: Work }) {
  const [isConfirming, setConfirming] = useState(false);
  return (
    <>
      <button
        type="button"
        class="bare"
        title="Delete index"
        aria-label={`Delete the index ${name}`}
        onClick={() => setConfirming(true)}
      >
        <Icon name="close" />
      </button>
      {isConfirming && (
        <Confirm
          title={`Delete the index ${name}?`}
          words="Delete index"
          canUndo={true}
          task={{ table, label: `Deleting the index ${name}` }}
          onConfirm={onDelete}
          onClose={() => setConfirming(false)}
        >
          Its queries fail until a new index has been created and backfilled.
        </Confirm>
      )}
    </>
  );
}

function rowsOf(table: TableDescription): readonly Row[] {
  const attributes = (elements: readonly Pick<KeyElement, 'AttributeName'>[]) =>
    elements.map(({ AttributeName: name }) => `${visible(name)} (${KEY_TYPES[typeOf(table, name)]})`).join(', ') || '–';
  const keysOf = ({ KeySchema }: Pick<IndexDescription, 'KeySchema'>) => ({
    'Partition key': attributes(KeySchema.filter(({ KeyType }) => KeyType === 'HASH')),
    'Sort key': attributes(KeySchema.filter(({ KeyType }) => KeyType === 'RANGE')),
  });
  const indexRow = (
    index: IndexDescription | VectorIndexDescription,
    Type: string,
    keys: ReturnType<typeof keysOf>,
    remove: Row['remove'],
  ): Row => {
    const { IndexName, IndexStatus = 'ACTIVE', ItemCount = 0, IndexSizeBytes = 0, Projection } = index;
    const { ProjectionType, NonKeyAttributes } = Projection;
    const cells = {
      Type,
      ...keys,
      Projection:
        NonKeyAttributes === undefined ? ProjectionType : `${ProjectionType}: ${visible(NonKeyAttributes.join(', '))}`,
      'Item count': count(ItemCount),
      Size: sizeOf(IndexSizeBytes),
      Status: IndexStatus === 'CREATING' ? 'CREATING (backfilling)' : IndexStatus,
    };
    return { name: IndexName, index: IndexName, cells, isReadable: !['CREATING', 'DELETING'].includes(IndexStatus), remove };
  };
  const vectorRow = (index: VectorIndexDescription): Row => {
    const { VectorAttribute, Dimensions, DistanceFunction, SearchSchema = [] } = index;
    const type = `Vector index on ${visible(VectorAttribute.AttributeName)} (${Dimensions} dimensions, ${DistanceFunction})`;
    const partition = SearchSchema.filter(({ SearchSchemaElementType }) => SearchSchemaElementType === 'HASH');
    return indexRow(index, type, { 'Partition key': attributes(partition), 'Sort key': '–' }, deleteVectorIndex);
  };
  const cells = {
    Type: 'Table',
    ...keysOf(table),
    Projection: '–',
    'Item count': count(table.ItemCount),
    Size: sizeOf(table.TableSizeBytes),
    Status: table.TableStatus,
  };
  return [
    { name: table.TableName, index: undefined, cells, isReadable: true, remove: undefined },
    ...(table.GlobalSecondaryIndexes ?? []).map((index) => indexRow(index, 'GSI', keysOf(index), deleteIndex)),
    ...(table.LocalSecondaryIndexes ?? []).map((index) => indexRow(index, 'LSI', keysOf(index), undefined)),
    ...(table.VectorIndexes ?? []).map(vectorRow),
  ];
}
