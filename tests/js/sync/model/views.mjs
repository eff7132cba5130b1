// The second guarantee: the search for a server state that, with the pending writes, explains what a replica shows.

import { isDeepStrictEqual } from 'node:util';
import { KEYS, PARTITIONS, partitionOf } from './application.mjs';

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
 * writes: `server`, `empty`, `denied`, `unknown`, or a result of `Loads.baseOf()`. Only the keys in `shown` are compared.
 */
export const explain = (states, view) => states.findIndex(explains(view));

/** All the states that it could find. */
export const explanations = (states, view) => states.filter(explains(view));

/** The bases of the items of a loading partition, if it has this part. */
const basesOfPart = ({ keys, wasDenied }, { arrived }) =>
  Object.fromEntries(keys.map((key) => [key, arrived.includes(key) ? 'server' : wasDenied ? 'denied' : 'empty']));

/** The parts that explain a loading partition by itself, each with the least rank that has its items. */
export function partsOf(view, name, state, index) {
  const base = view.bases[name];
  const parts = new Map();
  for (const part of base.partsAt(state, index)) {
    const id = part.arrived.toSorted().join();
    if (!parts.has(id)) parts.set(id, part);
  }
  const others = Object.fromEntries(PARTITIONS.map((one) => [one, 'unknown']));
  return [...parts.values()].filter((part) =>
    explainsExactly({ ...view, bases: { ...others, ...basesOfPart(base, part) } })(state, index),
  );
}

function explains(view) {
  const loading = PARTITIONS.filter((name) => view.bases[name].partsAt);
  if (loading.length === 0) return explainsExactly(view);
  return (state, index) => {
    const parts = index < view.since ? [[]] : loading.map((name) => partsOf(view, name, state, index));
    const search = (bases, at) =>
      at === loading.length
        ? explainsExactly({ ...view, bases })(state, index)
        : parts[at].some((part) => search({ ...bases, ...basesOfPart(view.bases[loading[at]], part) }, at + 1));
    return parts.every(({ length }) => length > 0) && search(view.bases, 0);
  };
}

/** Here `bases` may also name single items. */
function explainsExactly({ since, items, pending, bases, shown = KEYS }) {
  const baseOf = (key) => bases[key] ?? bases[partitionOf(key)];
  const knownGroups = (writes) => groupsOf(writes).filter(({ keys }) => keys.every((key) => baseOf(key) !== 'unknown'));
  const imagesOf = (state, key) =>
    baseOf(key) === 'server'
      ? [state.items[key], ...state.unlogged.filter((change) => change.key === key).map(({ old }) => old)]
      : [undefined];
  // Once the replica knows that a write is accepted, it omits its condition checks and the partitions that were denied since.
  const formsOf = (write) =>
    write.appliedAt === undefined ||
    !write.actions.some(({ kind, key }) => kind === 'ConditionCheck' || baseOf(key) === 'denied')
      ? [write]
      : [write, write.restrictedTo(() => true), write.restrictedTo((key) => baseOf(key) !== 'denied')];
  const replays = (group, base, at) => {
    const write = group.writes[at];
    if (!write) return group.keys.every((key) => !shown.includes(key) || isSame(base[key], items[key]));
    return formsOf(write).some((form) => replays(group, form.errorsOn(base).length > 0 ? base : form.applyTo(base), at + 1));
  };
  const matches = (state, group, base, at) => {
    const key = group.keys[at];
    if (!key) return replays(group, base, 0);
    return imagesOf(state, key).some((image) => matches(state, group, { ...base, [key]: image }, at + 1));
  };
  const usual = knownGroups(pending);
  const groupsIn = ({ applied }) => {
    if (!pending.some((write) => applied.has(write))) return usual;
    // An applied write stays pending only for the partitions that were not pulled.
    const rest = pending.map((write) => (applied.has(write) ? write.restrictedTo((key) => baseOf(key) !== 'server') : write));
    return rest.every(({ keys }) => keys.length > 0) ? knownGroups(rest) : undefined;
  };
  return (state, index) => index >= since && groupsIn(state)?.every((group) => matches(state, group, {}, 0));
}
