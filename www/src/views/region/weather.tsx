import { Segments } from '../../parts/segments.js';
import { Slider } from '../../parts/slider.js';
import { HOW_TO_CONTROL, setNetwork, wanted } from '../../state/control.js';
import { GENTLE, load, NO_LOAD, setLoad } from '../../state/load.js';
import { moment, shown } from '../../state/player.js';
import { mayControl } from '../../state/region.js';
import { clearAway, isSnowy, makeSnowfall, SNOWFALL, snowfallAction } from '../../state/snowfall.js';
import { calm } from './stage.js';
import './weather.css';

const MOST_BY_SECOND = 60;

/** The controls of load, latency and loss. They are disabled while the past is shown. */
export function Weather() {
  const isPast = moment.value !== undefined;
  const { latencyMs: [least, most] = [0, 0], loss = 0 } = (isPast ? undefined : wanted.value) ?? shown.value?.network ?? {};
  const latency = (least + most) / 2;
  return (
    <section class="weather" aria-label="Load and network">
      <header>
        <h2>Load and network</h2>
        {mayControl.value && (
          <button
            type="button"
            class="link"
            disabled={isPast}
            title="Heals all faults and stops the load"
            onClick={() => void calm()}
          >
            Reset
          </button>
        )}
      </header>
      {isSnowy.value ? <Snowing isOff={isPast} /> : <NoSnow isOff={isPast || shown.value === undefined} />}
      {mayControl.value && (
        <>
          <Slider
            label="Latency"
            value={latency}
            max={500}
            step={10}
            words={`${Math.round(latency)} ms`}
            isDisabled={isPast}
            onChange={(ms) => void setNetwork({ latencyMs: [Math.round(ms * 0.7), Math.round(ms * 1.3)] })}
          />
          <Slider
            label="Message loss"
            value={loss * 100}
            max={30}
            words={`${Math.round(loss * 100)} %`}
            isDisabled={isPast}
            onChange={(percent) => void setNetwork({ loss: percent / 100 })}
          />
        </>
      )}
      {!mayControl.value && shown.value !== undefined && <p class="quiet">{HOW_TO_CONTROL}</p>}
    </section>
  );
}

/** The load that the page makes, and its table's end. */
function Snowing({ isOff }: { isOff: boolean }) {
  const { writes, reads, isStrong } = load.value;
  const clear = () => {
    setLoad(NO_LOAD);
    void clearAway();
  };
  return (
    <>
      <Slider
        label="Writes per second"
        value={writes}
        max={MOST_BY_SECOND}
        words={String(writes)}
        isDisabled={isOff}
        onChange={(next) => setLoad({ writes: next })}
      />
      <Slider
        label="Reads per second"
        value={reads}
        max={MOST_BY_SECOND}
        words={String(reads)}
        isDisabled={isOff}
        onChange={(next) => setLoad({ reads: next })}
      />
      <div class="weather-row">
        <span>Consistency</span>
        <Segments
          label="Read consistency"
          choices={{ eventual: 'Eventual', strong: 'Strong' }}
          chosen={isStrong ? 'strong' : 'eventual'}
          onChoose={(choice) => setLoad({ isStrong: choice === 'strong' })}
        />
      </div>
      <div class="weather-row">
        <span>Load on {SNOWFALL}</span>
        <button
          type="button"
          class="link"
          disabled={isOff}
          title={`Deletes the table ${SNOWFALL}`}
          {...snowfallAction.attributes}
          onClick={clear}
        >
          Delete table
        </button>
      </div>
    </>
  );
}

function NoSnow({ isOff }: { isOff: boolean }) {
  const begin = () => makeSnowfall(() => setLoad(GENTLE));
  return (
    <div class="no-snow">
      <button type="button" disabled={isOff} {...snowfallAction.attributes} onClick={() => void begin()}>
        Generate load
      </button>
      <small>Creates the table {SNOWFALL} and sends it reads and writes. Your tables get no requests.</small>
    </div>
  );
}
