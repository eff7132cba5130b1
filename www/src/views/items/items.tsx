import { useSignal, useSignalEffect } from '@preact/signals';
import { useLayoutEffect, useMemo } from 'preact/hooks';
import type { Item } from '../../backend/backend.js';
import { isKvTable } from '../../data/kv.js';
import type { TableDescription } from '../../data/table.js';
import { changes } from '../../state/changes.js';
import { useCommands } from '../../state/commands.js';
import { tell } from '../../state/notices.js';
import { go, note, route } from '../../state/route.js';
import { tableNamed } from '../../state/tables.js';
import { supports } from '../../state/target.js';
import { undone } from '../../state/undo-history.js';
import { Asking } from './ask/asking.js';
import { readLine } from './ask/kv-line.js';
import { AskLine } from './ask/line.js';
import { Outcome, Planned } from './ask/outcome.js';
import { planOf } from './ask/plan.js';
import { kindOfStatement, tableOfStatement } from './ask/statement.js';
import { statementAction } from './ask/write-statement.js';
import { deleteItems } from './drawer/delete.js';
import { Drawer } from './drawer/drawer.js';
import { Choice } from './grid/choice.js';
import { isSingleTable } from './grid/collections.js';
import { choicesOf, columnsOf, groupedColumnsOf, SCORE, type Wishes } from './grid/columns.js';
import { Grid } from './grid/grid.js';
import { idOf } from './grid/id.js';
import { kvChoicesOf, kvColumnsOf } from './grid/kv-columns.js';
import { Nothing } from './nothing.js';
import { Tools } from './tools.js';
import './items.css';

const RUN_TWICE = 'Not run: this statement modifies the table. Press Enter in the query field to run it.';

/** The items of a table: the line to ask with, the grid, and the drawer with one of them. */
export function Items({ table }: { table: TableDescription }) {
  const { path, query } = route.value;
  const { q: asked = '', via = '', sort = '', item: open, group } = query;
  // A description that is read anew is of the same table.
  const asking = useMemo(() => new Asking(table), [table.TableName]);
  const text = useSignal(asked);
  const chosen = useSignal<ReadonlySet<string>>(new Set());
  const wishes = useSignal<Wishes>({});
  // Effects of layout run before anybody can type: later ones would take away what was typed or asked meanwhile.
  useLayoutEffect(() => asking.follow(), [asking]);
  // Whatever changes the address asks anew: the line, the way back, a link.
  useLayoutEffect(() => asking.ask(table, { line: asked, via, sort, isMeant: false }), [asking, asked, via, sort]);
  useLayoutEffect(() => {
    text.value = asked;
  }, [asked, text]);
  // Whoever deletes next has other rows in mind than those that went, or came back.
  useSignalEffect(() => {
    if (changes.value.some(({ item }) => item === undefined)) chosen.value = new Set();
  });
  useSignalEffect(() => {
    if (undone.value > 0) chosen.value = new Set();
  });

  const latest = asking.latest.value;
  const answer = asking.shown.value;
  const names = answer?.names.value;
  const { attributes } = asking;
  const choice = useMemo(() => new Choice(table, chosen), [table, chosen]);
  const isNearest = answer?.operation === 'SearchVectors';
  const isGrouped = group === undefined ? isSingleTable(table) && !isKvTable(table) : group === 'on';
  const index = answer?.plan?.index;
  const grouping = isGrouped ? answer?.grouping : undefined;
  // The rows of a statement or an index may lack attributes, and would look unreadable.
  const showsEntries = isKvTable(table) && answer?.plan !== undefined && index === undefined && !isGrouped;
  const columns = useMemo(() => {
    if (showsEntries) return kvColumnsOf(attributes, names ?? new Set(), wishes.value);
    const all = columnsOf(table, attributes, names ?? new Set(), wishes.value);
    if (grouping !== undefined) return groupedColumnsOf(all, grouping, attributes);
    return isNearest ? all.toSpliced(table.KeySchema.length, 0, SCORE) : all;
  }, [table, attributes, names, wishes.value, isNearest, grouping, showsEntries]);
  const statement = kindOfStatement(text.value);
  const line = readLine(table, text.value, attributes.names);
  const plan = planOf(table, line, via);

  const ask = (written = text.value) => {
    if (statement === 'write' && statementAction.isBusy.peek()) return;
    const next = written.trim();
    const other = statement === undefined ? undefined : tableNamed(tableOfStatement(next));
    if (statement !== 'write' && other !== undefined && other.TableName !== table.TableName) {
      go(['table', other.TableName, 'items'], { q: next });
    } else if (statement === 'write' || next === asked) asking.ask(table, { line: next, via, sort, isMeant: true });
    else go(path, { ...query, q: next });
  };
  // What is written is meant for the index that is chosen, too.
  const choose = (index: string) => note(statement === 'write' ? { via: index } : { via: index, q: text.value.trim() });
  const enter = () => document.querySelector<HTMLElement>('.ask-line input')?.focus();
  const again = () => {
    // What a statement has changed once, it would change twice.
    if (kindOfStatement(text.peek()) === 'write') tell({ kind: 'done', text: RUN_TWICE });
    else document.querySelector<HTMLFormElement>('form.ask')?.requestSubmit();
  };
  const leave = () => document.querySelector<HTMLElement>('.grid')?.focus();
  useCommands(
    () => [
      {
        group: 'Items',
        name: 'Query or scan items',
        keywords: ['filter', 'search', 'GetItem', ...(supports('partiql') ? ['PartiQL', 'SELECT'] : [])],
        keys: '/',
        run: enter,
      },
      { group: 'Items', name: 'Refresh items', keys: 'r', run: again },
    ],
    [],
  );

  const remove = (items: readonly Item[]) => void deleteItems(table, items);
  const isAsked = latest?.asked.line === text.value.trim() || text.value === asked;
  return (
    <div class="items">
      <AskLine
        table={table}
        attributes={attributes}
        text={text}
        line={line}
        plan={plan}
        via={via}
        onEnter={() => void asking.look(table)}
        onAsk={() => ask()}
        onVia={choose}
        onLeave={leave}
      />
      <div class="under-ask">
        {!isAsked && <Planned text={text.value} line={line} plan={plan} statement={statement} />}
        {isAsked && latest !== undefined && <Outcome answer={latest} onVia={choose} onRefresh={again} />}
        {answer !== undefined && (
          <Tools
            table={table}
            attributes={attributes}
            answer={answer}
            choice={choice}
            columns={
              showsEntries
                ? kvChoicesOf(attributes, answer.names.value, wishes.value)
                : choicesOf(table, attributes, answer.names.value, wishes.value)
            }
            wishes={wishes}
            isGrouped={isGrouped}
          />
        )}
      </div>
      <div class="beside">
        {answer !== undefined && (
          <Grid
            table={table}
            answer={answer}
            columns={columns}
            grouping={grouping}
            choice={choice}
            open={open}
            onOpen={(item) => note({ item: idOf(table, item) })}
            onDelete={remove}
            onSort={(next) => note({ sort: next })}
          />
        )}
        {answer !== undefined && <Nothing answer={answer} attributes={attributes} onAsk={ask} />}
        <Drawer table={table} item={open} query={latest} />
      </div>
    </div>
  );
}
