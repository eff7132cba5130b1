import { useComputed } from '@preact/signals';
import { useState } from 'preact/hooks';
import type { TableDescription } from '../../../data/table.js';
import { Segments } from '../../../parts/segments.js';
import { Unenforced } from '../../../parts/unenforced.js';
import { frame } from '../../../state/region.js';
import { Minute } from '../../metrics/minute.js';
import { SPANS, type Span, spanOf } from '../../metrics/plots.js';
import { Choices } from './choices.js';
import { useDraft } from './draft.js';
import { Knobs } from './knobs.js';
import { Load } from './load.js';
import { Nothing } from './nothing.js';
import { modeOf, type Place, useNow } from './now.js';
import { busiestOf, PRICED_MINUTES_MIN, PRICES, sumOf } from './outcome.js';
import { ACCESSES, MODES, type Mode, nameOf, textOf } from './settings.js';
import { activeMinutesOf, useTrials } from './trials.js';
import { Use } from './use.js';
import { spanWords, verdictOf } from './words.js';
import './capacity.css';

/** What the last hours would have cost and throttled, had the capacity of a table been set otherwise. */
export function Capacity({ table }: { table: TableDescription }) {
  const known = useNow(table);
  // Without it, the region's time is not known.
  const isSeen = useComputed(() => frame.value !== undefined).value;
  if (known === undefined || !isSeen) return <p class="empty">Loading metrics…</p>;
  return <WhatIf table={table.TableName} {...known} />;
}

interface WhatIfProps {
  readonly table: string;
  readonly places: readonly Place[];
  /** False where the region moves no capacity by itself. */
  readonly canScale: boolean;
}

function WhatIf({ table, places, canScale }: WhatIfProps) {
  const [query, change] = useDraft();
  const span = spanOf(query['minutes'] ?? '180');
  const modes = (Object.keys(MODES) as Mode[]).filter((mode) => canScale || mode !== 'autoscaled');
  const now = modeOf(places);
  const mode = modes.find((one) => one === query['mode']) ?? now;
  const place = places.find(({ index }) => index === query['index']) ?? (places[0] as Place);
  const trials = useTrials(table, places, modes, span, query);
  const [pointed, setPointed] = useState<number>();

  const load = trials.loadOf(place);
  if (trials.problem !== undefined) return <p class="empty problem">{trials.problem}</p>;
  if (load === undefined) return <p class="empty">Loading metrics…</p>;
  const spans = (
    <Segments
      label="Time range"
      choices={SPANS}
      chosen={String(span) as `${Span}`}
      onChoose={(minutes) => change({ minutes: String(minutes) })}
    />
  );
  const activeMinutes = activeMinutesOf(trials, places);
  const isPriced = activeMinutes >= PRICED_MINUTES_MIN;
  if (activeMinutes === 0) return <Nothing table={table} places={places} spans={spans} span={SPANS[span]} />;
  const minutes = load.read ?? [];
  const settings = trials.settingsOf(place);
  // Numbers of the address are tried in all modes, also in the one that is set.
  const isNowKnown = now === 'onDemand' || !places.some(({ index }) => ACCESSES.some((access) => query[nameOf(access, index)]));
  return (
    <div class="cards capacity">
      <section class="card">
        <header class="row">
          <h2>Simulation of the last {spanWords(sumOf(minutes).seconds)}</h2>
          <span class="end">{spans}</span>
        </header>
        <Choices
          modes={modes}
          chosen={mode}
          now={now}
          isPriced={isPriced}
          outcomeOf={trials.outcomeOf}
          onChoose={(next) => change({ mode: next })}
        />
        <div class="verdict">
          <p class="answer" aria-live="polite">
            {verdictOf(mode, trials.outcomeOf(mode), isPriced && isNowKnown ? trials.outcomeOf(now) : undefined)}
            {!isPriced &&
              ` A monthly estimate needs traffic in at least ${PRICED_MINUTES_MIN} of these minutes, and there was some in ${activeMinutes}.`}
          </p>
          <Use table={table} places={places} trials={trials} mode={mode} />
        </div>
        <Unenforced />
      </section>
      <section class="card">
        <header class="row">
          {places.length === 1 ? (
            <h2>{table}: capacity per minute</h2>
          ) : (
            <select
              aria-label="Table or index"
              value={place.index ?? ''}
              onChange={(event) => change({ index: event.currentTarget.value })}
            >
              {places.map(({ index }) => (
                <option key={index} value={index ?? ''}>
                  {index === undefined ? table : `${index}, index of ${table}`}
                </option>
              ))}
            </select>
          )}
          <Minute
            first={minutes[0]?.at ?? 0}
            minutes={minutes.length}
            pointed={pointed}
            resting={minutes.length - 1}
            onPoint={setPointed}
          >
            Select a minute
          </Minute>
        </header>
        <div class="loads">
          {ACCESSES.map((access) => (
            <div key={access} class="what-if">
              <Load
                access={access}
                minutes={trials.replayOf(mode, place)?.[access] ?? load[access] ?? []}
                pointed={pointed}
                onPoint={setPointed}
              />
              <Knobs
                access={access}
                mode={mode}
                bounds={settings[access]}
                busiest={busiestOf(load[access] ?? [])}
                onChange={(bounds) => change({ mode, [nameOf(access, place.index)]: textOf(bounds) })}
              />
            </div>
          ))}
        </div>
      </section>
      <small>
        The recorded traffic is replayed per minute, spread evenly within each, with five minutes of burst capacity. Prices are
        for {PRICES.region} on {PRICES.date}, excluding storage and the free tier.
      </small>
    </div>
  );
}
