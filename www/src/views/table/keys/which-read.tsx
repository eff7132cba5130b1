import { useState } from 'preact/hooks';
import { type Line, linesOf } from '../../../data/lines.js';
import type { TableDescription } from '../../../data/table.js';
import { amount } from '../../../data/words.js';
import { address } from '../../../state/route.js';
import { supports } from '../../../state/target.js';

/** What a person looks for items by, and wants them sorted by. */
export interface Wish {
  readonly partition: string;
  readonly sort: string;
}

interface WhichReadProps {
  readonly table: TableDescription;
  readonly names: readonly string[];
  /** Called with what no index answers yet; with nothing if one does. */
  readonly onWish: (wish: Wish | undefined) => void;
}

/** Says of a question whether it is cheap, and what would make it so. */
export function WhichRead({ table, names, onWish }: WhichReadProps) {
  const [{ partition, sort }, setAsked] = useState<Wish>({ partition: table.KeySchema[0]?.AttributeName ?? '', sort: '' });
  const answerOf = (asked: Wish) => linesOf(table).find((line) => isAnswer(line, asked));
  const ask = (next: Wish) => {
    setAsked(next);
    onWish(answerOf(next) === undefined ? next : undefined);
  };
  const line = answerOf({ partition, sort });
  return (
    <section class="card">
      <h2>Check an access pattern</h2>
      <p class="sentence">
        Find items by
        <Choice label="Find items by" names={names} chosen={partition} onChoose={(name) => ask({ partition: name, sort })} />
        sorted by
        <Choice label="Sorted by" names={['', ...names]} chosen={sort} onChoose={(name) => ask({ partition, sort: name })} />
      </p>
      <p class="answer" aria-live="polite">
        {line === undefined ? (
          <>
            <span class="tag" data-tone="coral">
              Scan
            </span>{' '}
            {sort === '' ? `No index has the partition key ${partition}` : 'No index has this key schema'}: all{' '}
            {amount(table.ItemCount, 'item')} would be read. {supports('writes') ? 'The GSI in the form' : 'A GSI'} would allow
            a Query.
          </>
        ) : (
          <>
            <span class="tag" data-tone="ice">
              Query
            </span>{' '}
            <a href={address(['table', table.TableName, 'items'], { via: line.kind === 'table' ? '' : line.name })}>
              {line.name}
            </a>{' '}
            {isReady(table, line.name) ? 'supports this access pattern.' : 'will support it after its backfill.'}
          </>
        )}
      </p>
    </section>
  );
}

function isAnswer(line: Line, { partition, sort }: Wish): boolean {
  return line.kind !== 'vector index' && line.partition === partition && (sort === '' || line.sort === sort);
}

/** An index that is being filled answers nothing yet. */
function isReady(table: TableDescription, name: string): boolean {
  const { IndexStatus = 'ACTIVE' } = table.GlobalSecondaryIndexes?.find(({ IndexName }) => IndexName === name) ?? {};
  return IndexStatus === 'ACTIVE';
}

interface ChoiceProps {
  readonly label: string;
  readonly names: readonly string[];
  readonly chosen: string;
  readonly onChoose: (name: string) => void;
}

function Choice({ label, names, chosen, onChoose }: ChoiceProps) {
  return (
    <select aria-label={label} value={chosen} onChange={(event) => onChoose(event.currentTarget.value)}>
      {names.map((name) => (
        <option key={name} value={name}>
          {name || 'any order'}
        </option>
      ))}
    </select>
  );
}
