// The shards as a chart of size over key range, and as a table with the same figures.
import { useState } from 'preact/hooks';
import type { DatabaseStatus, ShardStatus, StatusProblem } from 'snowglobe';
import { visible } from '../../data/plain-json.js';
import { amount, durationOf, sizeOf } from '../../data/words.js';
import { Segments } from '../../parts/segments.js';
import { clusterFault, worse } from './cluster-fault.js';
import { freeBytes } from './figures.js';
import { TONES } from './verdict.js';
import '../../style/listing.css';

/** The most urgent first. */
const STATES = {
  unreachable: 'Unreachable',
  critical: 'Critical',
  warning: 'Warning',
  splitting: 'Splitting',
  unknown: 'No figures',
  ok: 'Healthy',
} as const;
const ORDERS = { state: 'State', range: 'Key range', size: 'Size' } as const;
const ROWS = 10;
const PERCENT = new Intl.NumberFormat('en', { maximumSignificantDigits: 3 });

interface Row extends ShardStatus {
  readonly state: keyof typeof STATES;
  readonly problems: readonly StatusProblem[];
  /** Its range, in percent of all hashes. */
  readonly start: number;
  readonly width: number;
}

function rowOf(shard: ShardStatus, all: readonly StatusProblem[]): Row {
  const problems = all.filter((problem) => problem.shard === shard.name);
  const usual = shard.split !== undefined ? 'splitting' : shard.storedBytes === undefined ? 'unknown' : 'ok';
  const state = shard.isReachable ? (worse(problems[0]?.severity, clusterFault()?.severity) ?? usual) : 'unreachable';
  const [from, to] = [BigInt(`0x${shard.from}`), BigInt(`0x${shard.to}`)];
  const percent = (hashes: bigint) => (100 * Number(hashes)) / 16 ** shard.to.length;
  return { ...shard, state, problems, start: percent(from), width: percent(to - from + 1n) };
}

const RANKS: Readonly<Record<keyof typeof ORDERS, (row: Row) => number>> = {
  state: ({ state }) => Object.keys(STATES).indexOf(state),
  range: ({ start }) => start,
  size: ({ storedBytes = -1 }) => -storedBytes,
};

export function Shards({ status: { shards, problems } }: { status: DatabaseStatus }) {
  const [order, setOrder] = useState<keyof typeof ORDERS>('state');
  const [isExpanded, setExpanded] = useState(false);
  const rows = shards.map((shard) => rowOf(shard, problems));
  const sorted = rows.toSorted((a, b) => RANKS[order](a) - RANKS[order](b));
  return (
    <section class="card" aria-label="Shards">
      <h2>Shards by key range and size</h2>
      <Chart rows={rows} />
      {rows.length > 1 && (
        <div class="row">
          <small>Sort by</small>
          <Segments label="Sort shards by" choices={ORDERS} chosen={order} onChoose={setOrder} />
        </div>
      )}
      <table class="listing" aria-label="Shards">
        <thead>
          <tr>
            {['Shard', 'State', 'Key range'].map((name) => (
              <th key={name} scope="col">
                {name}
              </th>
            ))}
            {['Stored', 'Space left', 'Longest lag'].map((name) => (
              <th key={name} scope="col" class="number">
                {name}
              </th>
            ))}
          </tr>
        </thead>
        <tbody>
          {(isExpanded ? sorted : sorted.slice(0, ROWS)).map((row) => (
            <ShardRow key={row.name + row.from} row={row} />
          ))}
        </tbody>
      </table>
      {rows.length > ROWS && (
        <button type="button" aria-expanded={isExpanded} onClick={() => setExpanded(!isExpanded)}>
          {isExpanded ? `Show the first ${ROWS}` : `Show all ${amount(rows.length, 'shard')}`}
        </button>
      )}
    </section>
  );
}

function Chart({ rows }: { rows: readonly Row[] }) {
  const [pointedAt, setPointedAt] = useState<string>();
  const largest = rows.reduce((a, b) => ((b.storedBytes ?? -1) > (a.storedBytes ?? -1) ? b : a));
  const pointed = rows.find(({ from }) => from === pointedAt);
  const { name, storedBytes, state } = pointed ?? largest;
  // A shard of unknown size fills its range.
  const heightOf = (row: Row) =>
    row.storedBytes === undefined || !largest.storedBytes ? 1 : row.storedBytes / largest.storedBytes;
  const totals = Object.entries(STATES).map(([id, label]) => ({
    id,
    label,
    total: rows.filter((row) => row.state === id).length,
  }));
  return (
    <div>
      {rows.length > 1 && (
        <>
          <ul class="health-legend" aria-label="Shards by state">
            {totals.map(
              ({ id, label, total }) =>
                total > 0 && (
                  <li key={id}>
                    <i data-fill={id} />
                    {label} <b>{total}</b>
                  </li>
                ),
            )}
          </ul>
          <p class="health-caption quiet">
            {pointed === undefined && storedBytes !== undefined ? 'Largest' : STATES[state]}:{' '}
            {storedBytes !== undefined && `${sizeOf(storedBytes)} in `}
            {visible(name)}
          </p>
        </>
      )}
      <div
        class="health-chart"
        role="img"
        aria-label="The size of each shard over its key range. The table below has the figures."
        onPointerLeave={({ pointerType }) => pointerType === 'mouse' && setPointedAt(undefined)}
      >
        {rows.map((row) => (
          <div
            key={row.name + row.from}
            data-state={row.state}
            style={{ '--from': `${row.start}%`, '--width': `${row.width}%` }}
            onPointerEnter={() => setPointedAt(row.from)}
          >
            <i data-fill={row.state} style={{ height: `${100 * heightOf(row)}%` }} />
          </div>
        ))}
      </div>
      <p class="health-axis" aria-hidden="true">
        <code>0000…</code>
        <span>Partition key hash</span>
        <code>ffff…</code>
      </p>
    </div>
  );
}

function ShardRow({ row: { name, state, problems, split, from, to, width, storedBytes, space, oldestMs } }: { row: Row }) {
  const free = freeBytes(space);
  const lag = oldestMs && Math.max(...Object.values(oldestMs));
  const severities = new Map(problems.map(({ code, severity }) => [code, severity]));
  return (
    <tr>
      <th scope="row">{visible(name)}</th>
      <td data-label="State">
        <span class="row">
          {[...severities].map(([code, severity]) => (
            <span key={code} class="tag" data-tone={TONES[severity]}>
              {code}
            </span>
          ))}
          {split !== undefined ? (
            <span class="tag" data-tone="lilac">
              splitting: {split}
            </span>
          ) : (
            problems.length === 0 && STATES[state]
          )}
        </span>
      </td>
      <td data-label="Key range">
        <span title={`${from} to ${to}`}>
          <code>
            {from.slice(0, 8)}–{to.slice(0, 8)}
          </code>{' '}
          <small>({width < 0.001 ? '< 0.001' : PERCENT.format(width)} %)</small>
        </span>
      </td>
      <td data-label="Stored" class="number">
        {storedBytes !== undefined && sizeOf(storedBytes)}
      </td>
      <td data-label="Space left" class="number">
        {free !== undefined && sizeOf(free)}
      </td>
      <td data-label="Longest lag" class="number">
        {lag !== undefined && (lag === 0 ? 'None' : durationOf(lag))}
      </td>
    </tr>
  );
}
