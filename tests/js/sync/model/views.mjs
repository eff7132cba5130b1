// The second guarantee: the search for a server state that, with the pending writes, explains what a replica shows.

import { isDeepStrictEqual } from 'node:util';
import { KEYS, partitionOf } from './application.mjs';

const replay = (base, writes) =>
  writes.reduce((items, write) => (write.errorsOn(items).length > 0 ? items : write.applyTo(items)), base);

const isSame = (one, other) => one?.label === other?.label && isDeepStrictEqual(one, other);

/** Splits the keys into groups that no transaction connects. Each can be searched by itself. */
function groupsOf(pending) {
  let groups = KEYS.map((key) => [key]);
  for (const { keys } of pending.filter((write) => write.keys.length > 1)) {
    const joined = groups.filter((group) => keys.some((key) => group.includes(key)));
    groups = [...groups.filter((group) => !joined.includes(group)), joined.flat()];
  }
  return groups.map((keys) => ({ keys, writes: pending.filter((write) => keys.includes(write.keys[0])) }));
}

/**
 * The index of the first state from `since` on that explains `items`, or -1. `bases` says for each partition what lies beneath the pending
 * writes: `server`, `empty` or `unknown`. Only the keys in `shown` are compared.
 */
export function explain(states, { since, items, pending, bases, shown = KEYS }) {
  const groups = groupsOf(pending).filter(({ keys }) => keys.every((key) => bases[partitionOf(key)] !== 'unknown'));
  const imagesOf = (state, key) =>
    bases[partitionOf(key)] === 'empty'
      ? [undefined]
      : [state.items[key], ...state.unlogged.filter((change) => change.key === key).map(({ old }) => old)];
  const matches = (state, group, base, at) => {
    const key = group.keys[at];
    if (key) return imagesOf(state, key).some((image) => matches(state, group, { ...base, [key]: image }, at + 1));
    const expected = replay(base, group.writes);
    return group.keys.every((one) => !shown.includes(one) || isSame(expected[one], items[one]));
  };
  return states.findIndex(
    (state, index) =>
      index >= since &&
      !pending.some((write) => state.applied.has(write)) &&
      groups.every((group) => matches(state, group, {}, 0)),
  );
}
