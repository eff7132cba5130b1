// Adds openings without `version` to a history: an operator's scripts, during a failed upgrade and at other times.
//
// They are turns with the action 'repair'. history.mjs describes the other fields.
//
//   usesKv       `openKv()` opens the database first, on a host that has a storage.
//   forks        The script also takes a fork, on such a host.
//   hasTwin      The script is the second instance, and continues after the first has closed.
//
// A visit gets these fields:
//
//   besideRepair If the database has a version, a script opens the database first and stays open, on a host that allows that.
//   enablesTtl   The operator enables the TTL that a restore has left off. A repair that restores can have this too.

import { generator } from '../support/random.mjs';

/** By database, the share of its turns that a repair follows. */
const REPAIRED = { failing: 0.5, late: 0.2, restored: 0.25, sleeping: 0.1 };

export function withRepairs(ticks, seed) {
  const random = generator(Math.imul(seed + 1, 0x85ebca6b));
  const chance = (share) => random.next() < share;
  const repairOf = ({ name, release }, more) => ({
    name,
    release,
    action: 'repair',
    usesKv: chance(0.4),
    forks: chance(0.4),
    hasTwin: chance(0.5),
    ...more,
  });
  const isFailure = ({ name, failsAt, action }) => name === 'failing' && action === 'visit' && failsAt > 0;
  const copiedAt = random.pick([...ticks.keys()].filter((tick) => ticks[tick].some(isFailure)));

  return ticks.map((turns, tick) => {
    const all = turns.flatMap((turn) => {
      const own = turn.action === 'visit' ? { ...turn, besideRepair: chance(0.5), enablesTtl: chance(0.4) } : turn;
      if (tick === copiedAt && isFailure(turn)) return [own, repairOf(turn, { backsUp: true })];
      return !turn.isLast && chance(REPAIRED[turn.name] ?? 0) ? [own, repairOf(turn)] : [own];
    });
    const [{ release, isLast, isAtomic, runsOnce }] = turns;
    const copy = { name: 'copy', release, isAtomic, runsOnce };
    if (tick === copiedAt + 1) all.push(repairOf(copy, { restores: 'failing', usesKv: false, enablesTtl: chance(0.8) }));
    else if (tick > copiedAt + 1 && isLast !== undefined) all.push({ ...copy, action: 'visit', isLast });
    return all;
  });
}
