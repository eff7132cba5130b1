// The backward steps of the clock that the database has noticed between commits. Commit times alone do not show when they happened.

import { STEPS_MAX } from './headers.js';
import type { ShippingState } from './shipping-state.js';
import type { ClockReading } from './types.js';

export const readingAfter = ({ readings }: ShippingState, group: number): ClockReading | undefined =>
  readings?.find((reading) => reading.group === group);

/** Several steps after one batch count as one. */
export function addReading(state: ShippingState, { group, from, to }: ClockReading): void {
  const known = readingAfter(state, group) ?? { from, to };
  const others = unshipped(state).filter((reading) => reading !== known);
  state.readings = [...others, { group, from: Math.max(from, known.from), to: Math.min(to, known.to) }].slice(-STEPS_MAX);
}

const unshipped = ({ readings = [], progress }: ShippingState): ClockReading[] =>
  readings.filter(({ group }) => group >= (progress?.group ?? 0));

/** The earliest date to which the clock was set back between the last archived batch and a later one. Infinity if it was not. */
export const setBackTo = (state: ShippingState, later: number): number =>
  Math.min(...unshipped(state).flatMap(({ group, to }) => (group < later ? to : [])));
