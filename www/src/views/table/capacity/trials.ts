import type { Replay } from '../../../backend/metrics.js';
import { regionTime } from '../../../state/region.js';
import type { Query } from '../../../state/route.js';
import { MINUTE_MS } from '../../metrics/plots.js';
import type { Place } from './now.js';
import { busiestOf, type Outcome, outcomeOf } from './outcome.js';
import { useReplays } from './replays.js';
import { ACCESSES, type Access, type Bounds, boundsIn, type Mode, type Settings, suited, triedOf } from './settings.js';

export interface Trials {
  /** What was asked of a table or an index; undefined until that is known. */
  readonly loadOf: (place: Place) => Replay | undefined;
  /** The numbers to try: those of the address, or else those that are set, or that suit the load. */
  readonly settingsOf: (place: Place) => Settings;
  /** The load as it would have gone. */
  readonly replayOf: (mode: Mode, place: Place) => Replay | undefined;
  /** The same, summed up for the table and its indexes. */
  readonly outcomeOf: (mode: Mode) => Outcome | undefined;
  readonly problem: string | undefined;
}

/** Plays the last minutes of a table and its indexes again, in all modes. */
export function useTrials(
  table: string,
  places: readonly Place[],
  modes: readonly Mode[],
  minutes: number,
  query: Query,
): Trials {
  const from = (Math.floor(regionTime() / MINUTE_MS) - minutes + 1) * MINUTE_MS;
  const nameOf = (mode: Mode, { index = '' }: Place) => `${mode} ${index}`;
  const trial = (mode: Mode, place: Place, { read, write }: Settings): [string, object] => {
    const { index } = place;
    return [nameOf(mode, place), { table, index, from, read: triedOf(mode, read), write: triedOf(mode, write) }];
  };
  // What is on demand needs no numbers. The others follow from what it tells.
  const loads = useReplays(Object.fromEntries(places.map((place) => trial('onDemand', place, ANY))));
  const loadOf = (place: Place) => loads.replayOf(nameOf('onDemand', place));
  const boundsOf = (place: Place, access: Access): Bounds => {
    const given = boundsIn(query, access, place.index);
    if (given !== undefined) return given;
    const units = access === 'read' ? place.units?.ReadCapacityUnits : place.units?.WriteCapacityUnits;
    return { ...suited(busiestOf(loadOf(place)?.[access] ?? []), units), ...place.scaling[access] };
  };
  const settingsOf = (place: Place) => ({ read: boundsOf(place, 'read'), write: boundsOf(place, 'write') });
  const others = modes.filter((mode) => mode !== 'onDemand');
  const areKnown = places.every((place) => loadOf(place) !== undefined);
  const tried = useReplays(
    Object.fromEntries(areKnown ? places.flatMap((place) => others.map((mode) => trial(mode, place, settingsOf(place)))) : []),
  );
  const replayOf = (mode: Mode, place: Place) => (mode === 'onDemand' ? loadOf(place) : tried.replayOf(nameOf(mode, place)));
  return {
    loadOf,
    settingsOf,
    replayOf,
    outcomeOf: (mode) => {
      const replays = places.map((place) => replayOf(mode, place)).filter((replay) => replay !== undefined);
      return replays.length === places.length ? outcomeOf(replays) : undefined;
    },
    problem: loads.problem ?? tried.problem,
  };
}

const ANY: Settings = { read: suited(0), write: suited(0) };

/** The number of minutes in which the table or one of its indexes had a request. */
export function activeMinutesOf(trials: Trials, places: readonly Place[]): number {
  const minutes = places.flatMap((place) => ACCESSES.flatMap((access) => trials.loadOf(place)?.[access] ?? []));
  return new Set(minutes.filter(({ requests }) => requests > 0).map(({ at }) => at)).size;
}
