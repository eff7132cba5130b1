import { useState } from 'preact/hooks';
import { Segments } from '../../parts/segments.js';
import { Unenforced } from '../../parts/unenforced.js';
import { frame } from '../../state/region.js';
import { note, route } from '../../state/route.js';
import { Heat } from './heat.js';
import { Hottest } from './hottest.js';
import { useMeasured } from './measured.js';
import { Minute } from './minute.js';
import { Plot } from './plot.js';
import { SPANS, type Span, spanOf } from './plots.js';
import { choicesOf, scopeOf, textOf } from './scope.js';
import './metrics.css';

/** What the region has measured in the last hours, as CloudWatch has it: a point for each minute. */
export function Metrics() {
  const { query } = route.value;
  const partitions = frame.value?.partitions ?? [];
  const choices = choicesOf(partitions);
  const text = query['scope'] ?? choices[1]?.text ?? textOf({});
  const scope = scopeOf(text);
  const minutes = spanOf(query['minutes']);
  const { numbers, problem, turn } = useMeasured(scope, minutes);
  const [pointed, setPointed] = useState<number | undefined>(undefined);
  const minute = pointed ?? minutes - 1;
  const of = partitions.filter(({ table, index }) => table === scope.table && index === scope.index);
  return (
    <div class="page">
      <header class="row">
        <h1>Metrics</h1>
        <select
          aria-label="Table, index or partition"
          value={text}
          onChange={(event) => note({ scope: event.currentTarget.value })}
        >
          {!choices.some((choice) => choice.text === text) && <option value={text}>{text}</option>}
          {choices.map((choice) => (
            <option key={choice.text} value={choice.text}>
              {choice.name}
            </option>
          ))}
        </select>
        <Segments
          label="Time range"
          choices={SPANS}
          chosen={String(minutes) as `${Span}`}
          onChoose={(span) => note({ minutes: span })}
        />
        {numbers !== undefined && (
          <Minute first={numbers.first} minutes={minutes} pointed={pointed} resting={minutes - 1} onPoint={setPointed}>
            Current minute
          </Minute>
        )}
      </header>
      {problem !== undefined && <p class="problem">{problem}</p>}
      {numbers !== undefined && (
        <div class="plots">
          {numbers.plots.map(({ kind, lines }) => (
            <Plot
              key={kind.title}
              kind={kind}
              of={kind.isOfTable && (scope.index ?? scope.partition) !== undefined ? scope.table : undefined}
              lines={lines}
              first={numbers.first}
              pointed={minute}
              isPointing={pointed !== undefined}
              onPoint={setPointed}
            />
          ))}
          {scope.table !== undefined && <Heat heat={numbers.heat} first={numbers.first} minutes={minutes} partitions={of} />}
          {scope.table !== undefined && <Hottest scope={scope} turn={turn} />}
        </div>
      )}
      <Unenforced />
    </div>
  );
}
