import { useState } from 'preact/hooks';
import type { TableDescription } from '../../../data/table.js';
import { amount, count } from '../../../data/words.js';
import { Icon } from '../../../parts/icon.js';
import { Segments } from '../../../parts/segments.js';
import { idOf } from '../../items/grid/id.js';
import { type Since, useCompared } from './compared.js';
import type { Compared } from './comparing.js';
import { FoundItem, isBack, type Kind, kindOf } from './found-item.js';
import './since.css';

const PAGE = 50;
const KINDS: Readonly<Record<Kind, string>> = { deleted: 'Deleted', new: 'New', modified: 'Modified' };

/** What is not as it was at a second: each item can be brought back by itself. */
export function WhatChanged({ table, second }: { table: TableDescription; second: number }) {
  const since = useCompared(table, second);
  const { compared, problem, written } = since;
  const [kind, setKind] = useState<Kind | 'all'>('all');
  const [from, setFrom] = useState(0);
  const items = (compared?.found ?? []).map((found) => {
    const id = idOf(table, found.key);
    return { id, read: found, kind: kindOf(found), found: written.has(id) ? { ...found, is: written.get(id) } : found };
  });
  // Only what was written since can be what it was.
  const left = items.filter(({ id, found }) => !written.has(id) || !isBack(table, found));
  const sum = (wanted: Kind) => count(left.filter((item) => item.kind === wanted).length);
  const names = Object.entries(KINDS).map(([id, words]) => [id, `${words} ${sum(id as Kind)}`]);
  const choices = { all: `All ${count(left.length)}`, ...Object.fromEntries(names) } as Record<Kind | 'all', string>;
  const shown = kind === 'all' ? items : items.filter((item) => item.kind === kind);
  const first = Math.min(from, Math.floor(Math.max(0, shown.length - 1) / PAGE) * PAGE);
  const choose = (next: Kind | 'all') => {
    setKind(next);
    setFrom(0);
  };
  return (
    <section class="since" aria-label="Comparison">
      <div class="row">
        {items.length > 0 && <Segments label="Items" choices={choices} chosen={kind} onChoose={choose} />}
        <Progress table={table} since={since} />
        {shown.length > PAGE && <Pages first={first} all={shown.length} onTurn={setFrom} />}
      </div>
      {problem !== undefined && (
        <p class="problem" role="alert">
          {problem}
        </p>
      )}
      {shown.length > 0 && (
        <ul>
          {shown.slice(first, first + PAGE).map(({ id, read, found, kind }) => (
            <FoundItem key={id} table={table} read={read} found={found} kind={kind} />
          ))}
        </ul>
      )}
    </section>
  );
}

function Progress({ table, since: { compared, problem, goOn, again } }: { table: TableDescription; since: Since }) {
  if (problem !== undefined || (compared !== undefined && compared.state !== 'reading'))
    return (
      <>
        {compared !== undefined && <small role="status">{endWords(compared)}</small>}
        {compared?.state === 'paused' && problem === undefined && (
          <button type="button" class="small" onClick={goOn}>
            Compare more
          </button>
        )}
        <button type="button" class="small bare" aria-label="Compare again" title="Compare again" onClick={again}>
          <Icon name="again" />
        </button>
      </>
    );
  const read = compared?.read ?? 0;
  return (
    <>
      <progress aria-label="Compared" max={Math.max(table.ItemCount, read, 1)} value={read} />
      <small>Compared {amount(read, 'item')}…</small>
    </>
  );
}

function endWords({ state, read, found }: Compared): string {
  if (state === 'paused') return `Compared the first ${count(read)} items`;
  return found.length === 0 ? 'No differences' : `Compared all ${amount(read, 'item')}`;
}

function Pages({ first, all, onTurn }: { first: number; all: number; onTurn: (first: number) => void }) {
  return (
    <span class="pages end">
      <button type="button" class="small" disabled={first === 0} onClick={() => onTurn(first - PAGE)}>
        Previous
      </button>
      <small class="number">
        {count(first + 1)} to {count(Math.min(all, first + PAGE))} of {count(all)}
      </small>
      <button type="button" class="small" disabled={first + PAGE >= all} onClick={() => onTurn(first + PAGE)}>
        Next
      </button>
    </span>
  );
}
