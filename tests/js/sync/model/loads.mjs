// What a partition with `loadOrder` may show while it is loading: its items up to a cut, and those that were written since the load began.

import { isTask, KEYS, PARTITIONS, partitionOf, USERS } from './application.mjs';

/** The option with which a user subscribes to a partition. */
export function loadOrderOf({ has, seed }, user, name) {
  const at = (seed >> 2) + PARTITIONS.indexOf(name) + USERS.indexOf(user);
  return has.orderedLoads ? ['descending', 'ascending', 'descending', undefined][at % 4] : undefined;
}

const subsetsOf = (keys) => keys.reduce((sets, key) => sets.flatMap((set) => [set, [...set, key]]), [[]]);

/** The loads of one partition that the server has begun for one replica. Any of their responses may have been lost. */
export class Loads {
  /** `{ from, to }` are the server's states around the first response. `isRestart` is set if the replica may have had items before. */
  #starts = [];
  /** The least part that the replica may still show. Parts are ranked by their load, and then by their cut. */
  floor = 0;
  wasDenied = false;
  #world;
  #keys;

  static isOrdered = (world, user, name) => isTask(name) && loadOrderOf(world, user, name) !== undefined;

  constructor(world, user, name) {
    this.#world = world;
    this.#keys = KEYS.filter((key) => partitionOf(key) === name);
    if (loadOrderOf(world, user, name) === 'descending') this.#keys.reverse();
  }

  cloneFrom(other) {
    this.#starts = [...other.#starts];
    ({ floor: this.floor, wasDenied: this.wasDenied } = other);
  }

  noteStart(from, hadCursor) {
    this.#starts.push({ from, to: this.#world.history.now, isRestart: hadCursor || this.wasDenied });
  }

  /**
   * A base for `explain()`: the `{ rank, arrived }` of each part that a state of the server can have.
   *
   * @param settled the replica's writes of this partition that have left the outbox since it subscribed
   */
  baseOf(settled) {
    const keys = this.#keys;
    const { floor, wasDenied } = this;
    const { history, has } = this.#world;
    const starts = [...this.#starts];
    const partsAt = (state, index) => {
      const writesSince = (at) => [...state.applied].filter((write) => !history.states[at].applied.has(write));
      const isLogged = (write, key) => !state.unlogged.some((change) => change.write === write && change.key === key);
      const parts = starts.flatMap(({ from, to, isRestart }, load) => {
        if (index < from || settled.some(({ appliedAt }) => index < appliedAt)) return [];
        const [certain, possible] = [writesSince(Math.min(to, index)), writesSince(from)];
        const isDue = (key) =>
          certain.some((write) => write.written.includes(key) && isLogged(write, key)) ||
          (!isRestart && settled.some(({ written }) => written.includes(key)));
        // The stream also repeats changes from before the load.
        const mayArrive = (key) => has.directWrites || possible.some(({ written }) => written.includes(key));
        return keys.flatMap((_, cut) => {
          // No response names an item that the server lacks, or has only by a write that is not logged yet.
          const exists = (key) => state.items[key] && !state.unlogged.some((change) => change.key === key);
          const due = keys.filter((key, at) => isDue(key) || (at <= cut && exists(key)));
          const optional = keys.filter((key, at) => !due.includes(key) && (at <= cut || mayArrive(key)));
          return subsetsOf(optional).map((more) => ({ rank: 1 + load * keys.length + cut, arrived: [...due, ...more] }));
        });
      });
      return [...(settled.length === 0 ? [{ rank: 0, arrived: [] }] : []), ...parts].filter(({ rank }) => rank >= floor);
    };
    return { keys, partsAt, wasDenied };
  }
}
