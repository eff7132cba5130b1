// The histories among which a restore without an incarnation would have to guess. See "Histories" in docs/internals/archive.md.

import type { TimeOptions } from '../../base/restore-point.js';
import { isDuringRestore, LATEST } from './archive.js';
import { mapConcurrently } from './bucket.js';
import type { Choice } from './cut.js';
import { ambiguousSource, ignoreDamage, isoTime } from './errors.js';
import { type History, isLegacyAncestor } from './histories.js';
import { createdAt } from './layout.js';
import { contains } from './rivals.js';

/** A deleted disposable server has an ancestor for each of its starts. */
const SHOWN_MAX = 8;

/** A history as an error offers it. */
export interface Offer {
  readonly incarnation: string;
  readonly summary: string;
}

export const offersOf = (histories: readonly History[]): Offer[] =>
  histories.slice(-SHOWN_MAX).map(({ incarnation, uploadedAt, ending }) => ({
    incarnation,
    summary:
      `began ${isoTime(createdAt(incarnation))}, last upload ${uploadedAt ? isoTime(uploadedAt) : 'unknown'}` +
      (ending === undefined ? '' : `, ${ending.kind}`),
  }));

export const listOf = (histories: readonly History[]): string =>
  offersOf(histories)
    .map(({ incarnation, summary }) => `${incarnation} (${summary})`)
    .join(', ');

const hasHadItems = ({ points }: Choice): boolean =>
  [...points.values()].some(({ header, group }) => header.rowsFrom !== undefined && header.rowsFrom <= group);

export const hasData = (choice: Choice): boolean =>
  choice.gap !== undefined || (hasHadItems(choice) && !isDuringRestore(choice));

/** Whether another had taken its place by then. That of a destroyed one is taken by one that is later, was chosen, or has outlived it. */
export function wasReplaced(history: History, all: readonly History[], at: number): boolean {
  const { ending, incarnation } = history;
  if (ending === undefined || ending.time > at) return false;
  const isLater = (other: History): boolean => other.incarnation > incarnation && createdAt(other.incarnation) <= at;
  const remains = (other: History): boolean =>
    other.ending === undefined &&
    (other.notes.lastNumber('live') >= 0 || other.uploadedAt > ending.time || other.descendants.has(history));
  return ending.kind !== 'destroyed' || all.some((other) => other.hasItems && (isLater(other) || remains(other)));
}

/** Whether nothing is lost if `history` is restored instead of `other`. A backup makes a live successor a rival, even if it is unchanged. */
export const isRedundant = async (other: History, history: History, all: readonly History[]): Promise<boolean> =>
  contains(history, other, all) &&
  (other.ending !== undefined || (await other.archive.backupNames()).length === 0) &&
  history.isIntact();

/** It may have, if that time is damaged or has left its window. */
async function hadItems({ archive }: History, at: number, rule: TimeOptions): Promise<boolean> {
  const choice = await archive.choose(at, rule).catch(ignoreDamage);
  return choice === undefined || hasData(choice);
}

interface Contest {
  readonly contenders: History[];
  /** Their unchanged copies. */
  readonly redundant: History[];
}

/** Those with items that nothing had replaced by then, or else the last of each line. */
export async function contendersAt(all: readonly History[], at: number, rule: TimeOptions): Promise<Contest> {
  const filled = all.filter(({ hasItems, incarnation }) => hasItems && createdAt(incarnation) <= at);
  if (filled.length < 2) return { contenders: filled, redundant: [] };
  const withItems = async (histories: History[]): Promise<History[]> => {
    const had = at === LATEST ? undefined : await mapConcurrently(histories, (history) => hadItems(history, at, rule));
    return histories.filter((_, index) => had?.[index] ?? true);
  };
  const isLast = (history: History): boolean =>
    !history.isDestroyed && filled.every((other) => other === history || !history.descendants.has(other));
  let found = await withItems(filled.filter((history) => !wasReplaced(history, all, at)));
  if (found.length === 0) found = await withItems(filled.filter(isLast));
  const hasLegacyHeir = (history: History): boolean =>
    found.some(
      (heir) => heir.isLegacy && heir.incarnation > history.incarnation && isLegacyAncestor(history, heir.incarnation),
    );
  const contenders = new Set(found.filter((history) => !hasLegacyHeir(history)).reverse());
  const redundant: History[] = [];
  for (const history of contenders) {
    for (const other of contenders) {
      if (!(await isRedundant(other, history, all))) continue;
      contenders.delete(other);
      redundant.push(other);
    }
  }
  // A deleted directory may have been a rehearsal, which has taken the place of an idle database.
  const deleted = [...contenders].filter(({ isDestroyed, ending }) => isDestroyed && ending!.time <= at);
  const isNeeded = (history: History): boolean =>
    contenders.has(history) || (history.isLeftover && deleted.some((heir) => history.descendants.has(heir)));
  return { contenders: filled.filter(isNeeded), redundant };
}

/** `offers` lets the command line print a command for each. */
export const severalHistories = (from: string, histories: readonly History[]): Error =>
  Object.defineProperty(
    ambiguousSource(
      `The archive has several histories of the database "${from}": ${listOf(histories)}. Pass the one to restore as incarnation`,
    ),
    'offers',
    { value: offersOf(histories) },
  );
