// Generates the deployments of an application, and what happens to each of its databases meanwhile.
//
// A history is a list of ticks, and a tick is a list of turns. A turn has the `name` of a database, the deployed `release`, and these fields:
//
//   action       'visit' opens it, writes and reads. 'status' wakes a Durable Object, and 'idle' leaves it to its alarm.
//   failsAt      The upgrade fails in its nth pending step, after half of the items. With 0, it fails before any change.
//   crashes      That failure ends the process, on a host that has one.
//   forgetsKeys  The upgrade lacks the steps that replace a table whose key has changed, if it is atomic.
//   isAtomic     The option `atomicUpgrade`, except on a shared store.
//   runsOnce     The steps are not idempotent, because all upgrades of the history are atomic.
//   beside       An earlier release, of which an instance opens first and stays open, on a host that allows that.
//   hasTwin      Two instances open at once, on such a host, and the first one closes.
//   backsUp      The visit ends with a backup.
//   restores     The visit begins by restoring the backup of the database with this name.
//   isLast       The database must reach the tables of the release.
//
// repairs.mjs adds further turns.

import { generateReleases } from './releases.mjs';

/** The release of each tick, as a position in `releases`. */
function deploymentsOf(releases, random) {
  const rolledBack = 1 + random.below(releases.length - 1);
  return releases.flatMap((_, at) => {
    const rollback = at === rolledBack || (at > 0 && random.below(6) === 0) ? [Math.max(0, at - random.pick([1, 1, 2]))] : [];
    return [at, ...rollback, ...(random.below(2) === 0 ? [at] : [])];
  });
}

export function generateHistory(random) {
  const releases = generateReleases(random);
  const deployed = [...deploymentsOf(releases, random), releases.length - 1];
  const chance = (share) => random.next() < share;
  const action = (share) => (chance(share) ? 'visit' : random.pick(['idle', 'idle', 'status']));
  const failure = (share) => chance(share) && { failsAt: random.pick([0, 0, 1, 1, 2, 3]), crashes: chance(0.3) };

  const newest = [...deployed.keys()].filter((tick) => deployed[tick] === Math.max(...deployed.slice(0, tick + 1)));
  const restoredAt = random.pick(newest.slice(1));
  const backedUpAt = random.pick(newest.filter((tick) => tick < restoredAt));
  const createdAt = 1 + random.below(deployed.length - 1);
  /** Each returns the database's turn in a tick, if it exists by then. */
  const databases = {
    current: (tick) => ({ action: 'visit', backsUp: tick === backedUpAt }),
    sleeping: (tick) => ({ action: action(tick === 0 ? 1 : 0.15) }),
    failing: (tick) => (tick === 0 ? { action: 'visit' } : { action: action(0.7), ...failure(0.65) }),
    late: (tick) => tick >= createdAt && { action: action(tick === createdAt ? 1 : 0.4), ...failure(0.2) },
    restored: (tick) =>
      tick === restoredAt ? { action: 'visit', restores: 'current' } : tick > restoredAt && { action: action(0.4) },
  };

  // A third of the histories opts out. Half of those stop doing so, and may have incomplete upgrades by then.
  const atomicFrom = chance(2 / 3) ? 0 : random.pick([1 + random.below(deployed.length), Number.POSITIVE_INFINITY]);
  const modeIn = (tick) => ({ isAtomic: tick >= atomicFrom, runsOnce: atomicFrom === 0 });

  const ticks = deployed.map((at, tick) =>
    Object.entries(databases).flatMap(([name, turnIn]) => {
      const turn = turnIn(tick);
      if (!turn) return [];
      const company = { beside: at > 0 && chance(0.3) ? releases[at - 1] : undefined, hasTwin: chance(0.3) };
      const forgetsKeys = name !== 'current' && !turn.restores && chance(0.3);
      return {
        name,
        release: releases[at],
        ...modeIn(tick),
        forgetsKeys,
        ...turn,
        ...(turn.action === 'visit' && !turn.restores && company),
      };
    }),
  );
  // The first visit may disable a TTL, whose successor only the second one can enable.
  const visitAll = (isLast) =>
    Object.keys(databases).map((name) => ({
      name,
      release: releases.at(-1),
      ...modeIn(deployed.length),
      action: 'visit',
      isLast,
    }));
  return { releases, ticks: [...ticks, visitAll(false), visitAll(true)] };
}
