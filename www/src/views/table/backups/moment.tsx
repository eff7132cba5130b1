import { useLayoutEffect, useState } from 'preact/hooks';
import type { TableDescription } from '../../../data/table.js';
import { dateAndTime, timeOfDay, untilOf } from '../../../data/words.js';
import { Field } from '../../../parts/field.js';
import { Segments } from '../../../parts/segments.js';
import { regionTime } from '../../../state/region.js';
import { note, route } from '../../../state/route.js';
import { supports } from '../../../state/target.js';
import { RestoreForm } from './restore-form.js';
import { WhatChanged } from './since.js';
import { Writes } from './writes.js';

/** In seconds since 1970. */
export interface Range {
  readonly first: number;
  readonly last: number;
}

/** What can be restored, and what can be looked at: the last minutes, too. */
export interface Known extends Range {
  readonly now: number;
}

const MINUTE = 60;
/** Writes are known by the minute for so long. */
const LATELY = 180 * MINUTE;
/** A second can be restored so long after it has passed. */
const WAIT = 5 * MINUTE;
const SPANS = { lately: 'Last 3 hours', all: 'All' } as const;

/** Chooses a second, shows what has changed since, and makes a new table of what was. */
export function Moment({ table: description, range }: { table: TableDescription; range: Known }) {
  const { TableName: table } = description;
  const { since } = route.value.query;
  const [chosen, setChosen] = useState(Number(since) || undefined);
  const [span, setSpan] = useState<keyof typeof SPANS>('lately');
  const last = supports('pastReads') ? range.now : range.last;
  const at = chosen ?? range.last;
  const isComparing = since !== undefined && supports('pastReads');
  // An effect of layout: a later one would leave the timer to change the address once more, after somebody has hidden what has changed.
  useLayoutEffect(() => {
    if (!isComparing) return;
    // Browsers refuse an address that changes with each step of a slider.
    const timer = setTimeout(() => note({ since: String(at) }), 500);
    return () => clearTimeout(timer);
  }, [at, isComparing]);
  const lately = Math.max(range.first, last - LATELY);
  const shown = span === 'all' || at < lately ? 'all' : 'lately';
  const first = shown === 'all' ? range.first : lately;
  const part = Math.max(0, Math.min(1, (at - first) / (last - first)));
  const step = (event: KeyboardEvent) => {
    const direction = { ArrowRight: 1, ArrowUp: 1, ArrowLeft: -1, ArrowDown: -1 }[event.key];
    if (direction === undefined) return;
    event.preventDefault();
    setChosen(Math.max(first, Math.min(last, at + direction * (event.shiftKey ? 1 : MINUTE))));
  };
  const choose = (next: keyof typeof SPANS) => {
    setSpan(next);
    if (next === 'lately' && at < lately) setChosen(lately);
  };
  const when = dateAndTime(at * 1_000);
  const ago = untilOf(at * 1_000 - regionTime());
  return (
    <>
      <p class="then">
        <output>{when}</output>
        <small>{ago}</small>
        {lately > range.first && <Segments label="Time range" choices={SPANS} chosen={shown} onChoose={choose} />}
      </p>
      {first < last && (
        <div class="moment">
          {supports('metrics') && <Writes table={table} range={{ first, last }} at={at} />}
          <div class="slider" style={{ '--part': `${100 * part}%` }}>
            <input
              type="range"
              aria-label="Restore time"
              aria-valuetext={`${when}, ${ago}`}
              min={first}
              max={last}
              value={at}
              onKeyDown={step}
              onInput={(event) => setChosen(event.currentTarget.valueAsNumber)}
            />
          </div>
          <small>{dateAndTime(first * 1_000)}</small>
          <small class="keys">Arrow keys: one minute, or one second with Shift</small>
          <small>{timeOfDay(last * 1_000)}</small>
        </div>
      )}
      {range.first === range.last && (
        <p class="answer">
          So far, the only restore point is the time when PITR was turned on. The latest restorable time is five minutes ago.
        </p>
      )}
      <div class="back">
        <Field label="Date and time">
          <input
            type="datetime-local"
            step={1}
            value={localTime(at)}
            onFocus={() => setChosen(at)}
            onInput={(event) => {
              const written = new Date(event.currentTarget.value).getTime();
              if (!Number.isNaN(written)) setChosen(written / 1_000);
            }}
          />
        </Field>
        <RestoreForm
          table={table}
          source={{ SourceTableName: table, RestoreDateTime: at }}
          words={`${table} as of ${when}`}
          restorable={at > range.last ? (at + WAIT) * 1_000 : undefined}
        />
      </div>
      {supports('pastReads') && (
        <button
          type="button"
          class="compare"
          aria-expanded={isComparing}
          onClick={() => {
            // What is compared stays the same moment while time goes on.
            setChosen(at);
            note({ since: isComparing ? undefined : String(at) });
          }}
        >
          {isComparing ? 'Hide the comparison' : 'Compare with the current table'}
        </button>
      )}
      {isComparing && <WhatChanged table={description} second={at} />}
    </>
  );
}

/** A second as a field for local times writes it: without the seconds where they are 0. */
function localTime(second: number): string {
  const offset = new Date(second * 1_000).getTimezoneOffset() * MINUTE;
  return new Date((second - offset) * 1_000).toISOString().slice(0, 19).replace(/:00$/, '');
}
