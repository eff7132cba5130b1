// Decides which live histories conflict. See "Unchanged successors" in docs/internals/archive.md.

import { mapConcurrently } from './bucket.js';
import type { History } from './histories.js';
import type { StartingState } from './lineage.js';
import { ROOT_SHARD } from './types.js';

/** The other live histories with items. Those of earlier releases count as one. */
export const liveBeside = (own: Pick<History, 'isLegacy'>, all: readonly History[]): History[] =>
  all.filter((other) => other !== own && other.ending === undefined && other.hasItems && !(own.isLegacy && other.isLegacy));

/** Whether `other` is unchanged, and `history` has passed through its starting state. */
export function contains(history: History, other: History, all: readonly History[]): boolean {
  if (history === other || !other.isUnchanged || history.last === undefined) return false;
  if (history.covers(other)) return true;
  const { incarnation, log } = other.origin!.start!;
  let state: StartingState | undefined = { incarnation: history.incarnation, log: history.last.log };
  for (let left = all.length; left > 0 && state !== undefined && state.incarnation !== incarnation; left -= 1) {
    const current: string = state.incarnation;
    state = all.find((one) => one.incarnation === current)?.origin?.start;
  }
  return state?.incarnation === incarnation && state.log >= log;
}

/** Whether nothing is lost if `history` is continued instead of `other`. */
const supersedes = async (history: History, other: History, all: readonly History[]): Promise<boolean> =>
  contains(history, other, all) && (await history.isIntact()) && (await other.archive.backupNames()).length === 0;

/** Those of the candidates that `own` does not supersede. `all` includes `own`. */
export async function rivalsOf(own: History, all: readonly History[], candidates = liveBeside(own, all)): Promise<History[]> {
  const isSuperseded = await mapConcurrently(candidates, (other) => supersedes(own, other, all));
  return candidates.filter((_, at) => !isSuperseded[at]);
}

/** Omits the live histories that another live one supersedes. Of equal ones, the newest stays. */
export async function withoutSuperseded(all: readonly History[]): Promise<History[]> {
  const live = new Set(all.filter(({ ending, isComplete }) => ending === undefined && isComplete).reverse());
  const superseded = new Set<History>();
  for (const history of live) {
    for (const other of live) {
      if (!(await supersedes(history, other, all))) continue;
      live.delete(other);
      superseded.add(other);
    }
  }
  return all.filter((history) => !superseded.has(history));
}

/** Whether `successor` is unchanged, and `other` has gone on without it. It then cannot stand in for `other`. */
export function isBehind(successor: History, other: History): boolean {
  if (!successor.isUnchanged || contains(successor, other, [successor])) return false;
  const { start, parent, predecessors } = successor.origin!;
  const { incarnation, last } = other;
  const asParent = predecessors.find((one) => one.incarnation === incarnation && incarnation === parent?.incarnation);
  const restoredLog = incarnation === start!.incarnation ? start!.log : asParent?.extent[ROOT_SHARD];
  return other.covers(successor) || (restoredLog !== undefined && last !== undefined && last.log > restoredLog);
}
