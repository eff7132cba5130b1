// The first rows of a CSV file. The header chooses the type of each column.
import type { ComponentChildren } from 'preact';
import type { Item } from '../../../backend/backend.js';
import { TYPES, type Type } from '../../../data/faults.js';
import { cellText, visible } from '../../../data/plain-json.js';
import { valueIn } from '../../../data/table.js';
import { asStored } from './as-stored.js';
import type { Entry } from './entry.js';
import type { SurveyColumn } from './survey.js';

const COLUMNS_SHOWN = 200;
const LABELS = { ...TYPES, JSON: 'List or map' };

export interface PreviewRow {
  readonly entry: Entry;
  readonly tag: ComponentChildren;
  /** Shown instead of the cells. */
  readonly problem: string | undefined;
}

interface PreviewTableProps {
  readonly columns: readonly SurveyColumn[];
  readonly rows: readonly PreviewRow[];
  /** The user's choices, which the rows may not reflect yet. */
  readonly types: Readonly<Record<string, Type>>;
  readonly onType: (name: string, type: Type) => void;
}

export function PreviewTable({ columns: all, rows, types, onType }: PreviewTableProps) {
  const columns = all.slice(0, COLUMNS_SHOWN);
  return (
    // biome-ignore lint/a11y/noNoninteractiveTabindex: the keyboard must be able to scroll it
    <section class="preview-table" aria-label="Preview" tabIndex={0}>
      <table>
        <thead>
          <tr>
            <td />
            {columns.map(({ name, type, isKey }) => (
              <th key={name} scope="col">
                {visible(name)}
                <select
                  aria-label={`Type of ${name}`}
                  value={Object.hasOwn(types, name) ? types[name] : type}
                  disabled={isKey}
                  onChange={(event) => onType(name, event.currentTarget.value as Type)}
                >
                  {Object.entries(type === 'JSON' ? LABELS : TYPES).map(([value, label]) => (
                    <option key={value} value={value} disabled={value === 'JSON'}>
                      {label}
                    </option>
                  ))}
                </select>
              </th>
            ))}
          </tr>
        </thead>
        <tbody>
          {rows.map(({ entry: { line, item }, tag, problem }) => (
            <tr key={line}>
              <td>{tag}</td>
              {problem === undefined ? (
                <Cells columns={columns} item={asStored(item ?? {})} />
              ) : (
                <td class="whole" colSpan={columns.length}>
                  {problem}
                </td>
              )}
            </tr>
          ))}
        </tbody>
      </table>
    </section>
  );
}

function Cells({ columns, item }: { columns: readonly SurveyColumn[]; item: Item }) {
  return (
    <>
      {columns.map(({ name }) => (
        <td key={name}>{cellText(valueIn(item, name)).slice(0, 100)}</td>
      ))}
    </>
  );
}
