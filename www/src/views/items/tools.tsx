// What can be done with the items: in general, or with those that are chosen.
import type { Signal } from '@preact/signals';
import { useMemo } from 'preact/hooks';
import type { Item } from '../../backend/backend.js';
import { formatJson } from '../../backend/json.js';
import { itemsWords } from '../../data/item-words.js';
import { plainItem } from '../../data/plain-json.js';
import type { TableDescription } from '../../data/table.js';
import { amount } from '../../data/words.js';
import { Keys } from '../../parts/keyboard.js';
import { openWindow } from '../../parts/open.js';
import { Popover } from '../../parts/popover.js';
import { useCommands } from '../../state/commands.js';
import { copy } from '../../state/copy.js';
import { note } from '../../state/route.js';
import { supports } from '../../state/target.js';
import type { Answer } from './ask/answer.js';
import { isAutoRefreshing } from './ask/follow.js';
import type { Attributes } from './attributes.js';
import { AsCode } from './code/as-code.js';
import { requestInCode } from './code/request.js';
import { deleteItems, deletionIn } from './drawer/delete.js';
import type { Choice } from './grid/choice.js';
import { ColumnChoice } from './grid/column-choice.js';
import type { choicesOf, Wishes } from './grid/columns.js';
import { exportItems } from './transfer/export.js';
import { importItems } from './transfer/import.js';
import './tools.css';

interface ToolsProps {
  readonly table: TableDescription;
  readonly attributes: Attributes;
  readonly answer: Answer;
  readonly choice: Choice;
  readonly columns: ReturnType<typeof choicesOf>;
  readonly wishes: Signal<Wishes>;
  readonly isGrouped: boolean;
}

export function Tools(props: ToolsProps) {
  const { table, attributes, answer, choice, columns, wishes, isGrouped } = props;
  const rows = useMemo(() => answer.arranged(answer.rows.value, isGrouped), [answer, answer.rows.value, isGrouped]);
  const chosen = choice.among(rows);
  const isCutShort = chosen.length === rows.length && answer.reading.state.value !== 'done';
  const exportAll = () => exportItems(table, answer.arranged(answer.rows.peek(), isGrouped), () => answer.all(isGrouped));
  const add = () => note({ item: 'new' });
  const toggleGrouping = () => note({ group: isGrouped ? 'off' : 'on' });
  const toggleRefresh = () => {
    isAutoRefreshing.value = !isAutoRefreshing.value;
  };
  const empty = () => void openWindow(async () => (await import('./transfer/empty-window.js')).EmptyWindow, { table });
  useCommands(
    () => [
      { group: 'Items', name: 'Create item', keywords: ['new item', 'PutItem'], keys: 'n', needs: 'writes', run: add },
      { group: 'Items', name: 'Show request as code', keys: 'c', run: showCode },
      { group: 'Items', name: `Import items into ${table.TableName}`, needs: 'writes', run: () => importItems(table) },
      { group: 'Items', name: 'Export results', run: exportAll },
      {
        group: 'Items',
        name: isGrouped ? 'Ungroup items' : 'Group by partition key',
        keywords: ['item collection', 'single-table design'],
        run: toggleGrouping,
      },
      {
        group: 'Items',
        name: `Empty table ${table.TableName}`,
        keywords: ['delete all items', 'truncate'],
        needs: 'writes',
        run: empty,
      },
    ],
    [table, answer, isGrouped],
  );
  return (
    <div class="tools" role="toolbar" aria-label={chosen.length > 0 ? 'Selected items' : 'Items'}>
      {chosen.length > 0 ? (
        <WithChosen table={table} chosen={chosen} choice={choice} isCutShort={isCutShort} />
      ) : (
        <>
          <Popover button="Code" buttonClass="small code-button" title="Request as code">
            {() => <AsCode table={table} request={requestInCode(answer, attributes.names)} />}
          </Popover>
          <ColumnChoice choices={columns} wishes={wishes} />
          {supports('writes') && (
            <button type="button" class="small" onClick={() => importItems(table)}>
              Import
            </button>
          )}
          <button type="button" class="small" onClick={exportAll}>
            Export
          </button>
          <Popover button="More" label="More actions" buttonClass="small" title="More actions">
            {(close) => (
              <>
                <label class="row">
                  <input type="checkbox" checked={isGrouped} onChange={toggleGrouping} />
                  Group by partition key
                </label>
                {supports('unmeteredReads') && (
                  <label class="row">
                    <input type="checkbox" checked={isAutoRefreshing.value} onChange={toggleRefresh} />
                    Auto refresh
                  </label>
                )}
                {supports('writes') && (
                  <button
                    type="button"
                    class="danger"
                    onClick={() => {
                      close();
                      empty();
                    }}
                  >
                    Empty table…
                  </button>
                )}
              </>
            )}
          </Popover>
          {supports('writes') && (
            <button type="button" class="small main" onClick={add}>
              Create item <Keys of="n" />
            </button>
          )}
        </>
      )}
    </div>
  );
}

interface WithChosenProps extends Pick<ToolsProps, 'table' | 'choice'> {
  readonly chosen: readonly Item[];
  /** True if every row is selected, but the query may have more items. */
  readonly isCutShort: boolean;
}

function WithChosen({ table, chosen, choice, isCutShort }: WithChosenProps) {
  const names = itemsWords(table, chosen);
  return (
    <>
      <b title={names}>
        {isCutShort ? `Only the ${amount(chosen.length, 'loaded item')}` : amount(chosen.length, 'item')} selected
      </b>
      {supports('writes') && (
        <button
          type="button"
          class="small danger"
          title={`Delete ${names}`}
          {...deletionIn(table).attributes}
          onClick={() => void deleteItems(table, chosen)}
        >
          Delete
        </button>
      )}
      <button type="button" class="small" onClick={() => exportItems(table, chosen)}>
        Export
      </button>
      <button
        type="button"
        class="small"
        onClick={() => void copy(formatJson(chosen.map(plainItem), 2), `${amount(chosen.length, 'item')} as JSON`)}
      >
        Copy
      </button>
      <button type="button" class="small" onClick={() => choice.clear()}>
        Clear
      </button>
    </>
  );
}

function showCode(): void {
  document.querySelector<HTMLElement>('.code-button')?.click();
}
