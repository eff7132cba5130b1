import { Problem } from '../../../parts/problem.js';
import { useAction } from '../../../state/action.js';
import { modeOf, type Place, set, type Units, undoOfSet } from './now.js';
import { ACCESSES, MODES, type Mode } from './settings.js';
import type { Trials } from './trials.js';

interface UseProps {
  readonly table: string;
  readonly places: readonly Place[];
  readonly trials: Trials;
  readonly mode: Mode;
}

/** Gives the table the capacity that was tried. */
export function Use({ table, places, trials, mode }: UseProps) {
  const next = places.map((place) => triedPlace(place, trials, mode));
  return <Apply table={table} places={places} next={next} label="Apply settings" />;
}

interface ApplyProps extends Pick<UseProps, 'table' | 'places'> {
  readonly next: readonly Place[];
  readonly label: string;
}

export function Apply({ table, places, next, label }: ApplyProps) {
  const action = useAction('inline');
  const apply = () =>
    action.run({ table, label: 'Updating the capacity' }, async (writer) => {
      await set(writer, table, next);
      const text = `Updated the capacity of ${table}: ${MODES[modeOf(next)].toLowerCase()}`;
      return { text, undo: undoOfSet(table, places, next) };
    });
  const isSet = JSON.stringify(next) === JSON.stringify(places);
  return (
    <div class="use">
      <button type="button" class="main" disabled={isSet} {...action.attributes} onClick={() => void apply()}>
        {isSet ? 'Current setting' : label}
      </button>
      <Problem words={action.problem.value} />
    </div>
  );
}

/** A table or an index as it is to be set. */
function triedPlace(place: Place, trials: Trials, mode: Mode): Place {
  const { index, units: now, scaling } = place;
  // What moves by itself waits until there is capacity again.
  if (mode === 'onDemand') return { index, units: undefined, scaling };
  const settings = trials.settingsOf(place);
  if (mode === 'provisioned') {
    return { index, units: { ReadCapacityUnits: settings.read.units, WriteCapacityUnits: settings.write.units }, scaling: {} };
  }
  // Capacity that moves begins where it is, or else where the load has brought it.
  const replay = trials.replayOf(mode, place);
  const [ReadCapacityUnits, WriteCapacityUnits] = ACCESSES.map((access) => {
    const { min, max } = settings[access];
    const current = now?.[access === 'read' ? 'ReadCapacityUnits' : 'WriteCapacityUnits'];
    return Math.max(min, Math.min(max, current ?? replay?.[access]?.at(-1)?.capacity ?? min));
  }) as [number, number];
  const units: Units = { ReadCapacityUnits, WriteCapacityUnits };
  const bounds = ({ min, max, target }: (typeof settings)['read']) => ({ min, max, target });
  return { index, units, scaling: { read: bounds(settings.read), write: bounds(settings.write) } };
}
