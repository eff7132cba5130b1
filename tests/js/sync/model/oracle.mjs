// What one replica has promised, and the checks of its observations against that and the server's history.

import { isDeepStrictEqual } from 'node:util';
import { isTask, KEYS, nameOf, PARTITIONS, partitionOf, permits, showItems } from './application.mjs';
import { Loads } from './loads.mjs';
import { explain, explanations, partsOf } from './views.mjs';

const DEPENDENCY = 'DependencyRejectedException';
export const TASKS = KEYS.filter(isTask);

/** Whether a transaction that replicas see atomically has written all these partitions. */
const ties = (write, names) => !write.isDirect && names.every((name) => write.written.map(partitionOf).includes(name));
const basesOfOnly = (name, base) => Object.fromEntries(PARTITIONS.map((one) => [one, one === name ? base : 'unknown']));

export class Oracle {
  /**
   * By write, in call order. A flag that is undefined is unknown.
   *
   * - `isQueued`, `isSettled`: it has entered the outbox; it has left it.
   * - `error`, `isDismissed`: its rejection.
   * - `isSent`, `isWithdrawn`: a request has had its actions; `withdraw()` has resolved.
   * - `mayFollow`, `follows`: the writes of its items that may have been, and that were, pending when it was made.
   */
  entries = new Map();
  /**
   * By partition: `isActive`, the number of its `firstWrite`, and `isPulled` after a whole round. `interruptedAt` is the last round
   * before an `unsubscribe()` that did not resolve. Each change replaces the object.
   */
  subscriptions = Object.fromEntries(PARTITIONS.map((name) => [name, { isActive: false }]));
  /** In a full storage, accepted writes may leave the outbox without a rebase. Their partitions are then loading again. */
  wasFull = false;
  /** The partitions that may wait for any other: they were reloaded, or pulled by a request that did not name all the others. */
  unknownTies = new Set();
  /** By partition, for those with `loadOrder`. */
  loads = new Map();
  /** The oldest server state that the replica may show, and the one at the start of its last successful round. */
  #since = 0;
  #roundAt = 0;
  /** The same by partition, for the time when it is stale. */
  #partitionSince = {};
  /** The number of rounds that have begun, and that of the last successful one. */
  #rounds = { begun: 0, done: 0 };
  /** With relaxed durability, what a crash cannot undo. */
  #flushed;
  /** The server's state when the device was new. */
  #createdAt;
  #world;

  constructor(world, name, user) {
    this.#world = world;
    Object.assign(this, { name, user });
    this.#createdAt = world.history.now;
    for (const one of PARTITIONS) if (Loads.isOrdered(world, user, one)) this.loads.set(one, new Loads(world, user, one));
    this.noteFlushed();
  }

  #require(number, holds, message) {
    this.#world.guarantee(number, holds, `${this.name}: ${message}`);
  }

  #copy() {
    const entries = new Map([...this.entries].map(([write, entry]) => [write, { ...entry }]));
    const [subscriptions, partitionSince] = [{ ...this.subscriptions }, { ...this.#partitionSince }];
    return { entries, subscriptions, partitionSince, since: this.#since, roundAt: this.#roundAt };
  }

  cloneFrom(other) {
    ({ entries: this.entries, subscriptions: this.subscriptions, since: this.#since, roundAt: this.#roundAt } = other.#copy());
    this.#partitionSince = { ...other.#partitionSince };
    this.#rounds = { ...other.#rounds };
    this.#flushed = other.#flushed;
    this.#createdAt = other.#createdAt;
    this.wasFull = other.wasFull;
    this.unknownTies = new Set(other.unknownTies);
    for (const [name, loads] of this.loads) loads.cloneFrom(other.loads.get(name));
    for (const write of this.entries.keys()) write.isShared = true;
  }

  noteFlushed() {
    this.#flushed = this.#copy();
  }

  /** A write that was sent must survive: the server could apply it after later ones, or reject it unnoticed. */
  forgetUnflushed() {
    const { entries, subscriptions, partitionSince, since, roundAt } = this.#flushed;
    [this.#since, this.#roundAt, this.#partitionSince] = [since, roundAt, { ...partitionSince }];
    for (const loads of this.loads.values()) loads.floor = 0;
    for (const [write, entry] of this.entries) {
      const stored = entries.get(write) ?? { isDismissed: false };
      if (entry.isQueued && !stored.isQueued && !entry.isSent) entry.isQueued = undefined;
      if (entry.isDismissed !== stored.isDismissed) entry.isDismissed = undefined;
      entry.isSettled = stored.isSettled;
      if (entry.isDismissed === false) entry.error = stored.error;
    }
    for (const [name, subscription] of Object.entries(this.subscriptions)) {
      if (subscription !== subscriptions[name]) this.subscriptions[name] = { interruptedAt: subscription.interruptedAt };
    }
  }

  writesWhere(predicate) {
    return [...this.entries.keys()].filter((write) => predicate(this.entries.get(write), write));
  }

  /** The writes of one request, which have no order among themselves. */
  noteCalled(writes) {
    const predecessors = [...this.entries.keys()];
    for (const write of writes) {
      write.predecessors = predecessors;
      const mayFollow = this.writesWhere(({ isSettled }, earlier) => !isSettled && write.dependsOn(earlier));
      this.entries.set(write, { mayFollow, isDismissed: false });
    }
  }

  noteQueued(write, isQueued = true) {
    const entry = this.entries.get(write);
    this.#require(1, entry !== undefined && entry.isQueued !== !isQueued, `${write} is queued although its request has failed`);
    entry.isQueued = isQueued;
    return entry;
  }

  noteSent(write) {
    const entry = this.noteQueued(write);
    this.#require(1, entry.isSent || !entry.isWithdrawn, `${write} is first sent after its withdrawal`);
    entry.isSent = true;
  }

  /** The write with this id in `pending()`. */
  writeOf(id) {
    return this.writesWhere((entry) => entry.id === id)[0];
  }

  /** The replica is deleted, or has only the `listed` writes. */
  checkSaved(listed) {
    const kept = this.#identify(listed.pending).concat(this.#identify(listed.rejected));
    const lost = this.writesWhere(
      ({ isQueued, isDismissed }, write) =>
        isQueued && isDismissed === false && write.appliedAt === undefined && !write.isAmbiguous && !kept.includes(write),
    );
    this.#require(1, lost.length === 0, `signing out has deleted ${lost}`);
  }

  /** A read by key has found no item. The replica must have deleted it, or have seen a state of the server without it. */
  checkAbsent(key) {
    const deletes = ({ actions }) => actions.some((action) => action.kind === 'Delete' && action.key === key);
    const isDeleted = this.writesWhere(({ isQueued }, write) => isQueued !== false && deletes(write)).length > 0;
    const lacksIt = ({ items, unlogged }) => !items[key] || unlogged.some((change) => change.key === key && !change.old);
    const mayKnow = this.#rounds.begun > 0 && this.#world.history.heldSince(this.#createdAt, lacksIt);
    this.#require(6, isDeleted || mayKnow, `${key} is reported as absent`);
  }

  /** A request that depends on these items has failed, because the replica does not know one of them. */
  checkUnknown(keys, { name }, isDisturbed) {
    const { history } = this.#world;
    const mayBeUnknown = (partition) => {
      const { isActive, isPulled } = this.subscriptions[partition];
      if (name === 'NotSubscribedException') return !isActive;
      const wasDenied = history.heldSince(this.#createdAt, (state) => !permits(state, this.user, partition));
      return !isPulled || wasDenied || isDisturbed;
    };
    this.#world.check(keys.map(partitionOf).some(mayBeUnknown), `${this.name} gets ${name} for [${keys}], which it knows`);
    this.#world.count(name);
  }

  /** The current partitions are at least as new as this state. */
  noteCaughtUp(index) {
    this.#since = Math.max(this.#since, index);
  }

  noteSubscription(name, isActive, isDone) {
    const old = this.subscriptions[name];
    if (!isActive && this.loads.has(name)) this.loads.get(name).floor = 0;
    if (old.isActive !== isActive)
      this.subscriptions[name] = {
        isActive: isDone ? isActive : undefined,
        interruptedAt: isActive ? old.interruptedAt : isDone ? undefined : this.#rounds.begun,
        firstWrite: isDone ? this.#world.writes.all.length : undefined,
      };
  }

  /** Returns the function to call if the round succeeds. */
  beginRound() {
    const startedAt = this.#world.history.now;
    const writes = this.writesWhere(({ isQueued }) => isQueued);
    const before = { ...this.subscriptions };
    const number = ++this.#rounds.begun;
    return () => {
      this.#rounds.done = number;
      this.#roundAt = startedAt;
      this.noteCaughtUp(startedAt);
      for (const write of writes) this.entries.get(write).isSettled = true;
      for (const [name, now] of Object.entries(this.subscriptions)) {
        if (now === before[name] && now.isActive !== undefined && !now.isPulled)
          this.subscriptions[name] = { ...now, isPulled: true };
      }
    };
  }

  /** The writes in a result of `pending()` or `rejected()`. */
  #identify(list) {
    const writes = list.map(({ id, TransactItems }) => {
      const write = this.#world.writes.identify(TransactItems[0]);
      const entry = this.noteQueued(write);
      if (entry.id === undefined)
        this.#require(1, isDeepStrictEqual(TransactItems, write.TransactItems), `${write} is listed with other actions`);
      entry.id ??= id;
      this.#require(1, entry.id === id, `${write} has the ids ${entry.id} and ${id}`);
      return write;
    });
    this.#require(1, new Set(writes).size === writes.length, `a write is listed twice: ${writes}`);
    this.#require(1, !writes.some((write, at) => writes[at - 1]?.predecessors.includes(write)), `out of order: ${writes}`);
    return writes;
  }

  checkPending(list) {
    const pending = this.#identify(list);
    for (const [at, write] of pending.entries()) {
      const entry = this.entries.get(write);
      this.#require(1, !entry.isSettled, `${write} is pending after its round`);
      entry.follows ??= pending.slice(0, at).filter((earlier) => write.dependsOn(earlier));
    }
    return pending;
  }

  /** Checks one state of the replica. `queued` are the writes that were known to be queued before it was read. Returns its view. */
  check({ items, status, ...lists }, queued) {
    const world = this.#world;
    const pending = this.checkPending(lists.pending);
    const rejected = this.#identify(lists.rejected);
    const states = Object.fromEntries(
      status.subscriptions.map(({ Key, state, isStale }) => [nameOf(Key), state === 'loaded' && isStale ? 'stale' : state]),
    );
    world.detail(
      `${this.name} shows ${showItems(items)}; pending ${pending}; rejected ${rejected}; ${Object.entries(states).join(' ')}`,
    );
    this.#require(1, status.pending === pending.length && status.rejected === rejected.length, 'status() has other counts');
    for (const [at, write] of rejected.entries()) {
      this.#require(1, !pending.includes(write), `${write} is both pending and rejected`);
      this.#checkRejection(write, lists.rejected[at].error);
    }
    for (const write of queued) if (!pending.includes(write)) this.#checkSettled(write, rejected.includes(write), states);
    const bases = Object.fromEntries(PARTITIONS.map((name) => [name, this.#baseOf(name, states[name], pending, items)]));
    // What each stale partition has by itself.
    const stale = new Map();
    for (const { Key, isStale } of status.subscriptions) {
      const name = nameOf(Key);
      if (states[name] === 'stale') stale.set(name, 'server');
      if (!isStale || !bases[name].partsAt) continue;
      stale.set(name, bases[name]);
      bases[name] = 'unknown';
    }
    const since = explain(world.history.states, { since: this.#since, items, pending, bases });
    this.#require(
      2,
      since >= 0,
      `no server state from ${this.#since} on, with [${pending}] pending, gives ${showItems(items)}`,
    );
    this.#since = since;
    for (const name of PARTITIONS) {
      if (bases[name] === 'server' || bases[name].partsAt) this.#partitionSince[name] = since;
      if (stale.has(name)) this.#checkStale(name, stale.get(name), items, pending);
      if (bases[name].partsAt) this.#notePart(name, { since, items, pending, bases });
    }
    this.#checkTransactions(stale, { since, items, pending, bases });
    if (pending.some((write) => world.history.states[since].applied.has(write)))
      world.count('writes that wait for a partition');
    world.count(pending.length > 0 ? 'views with pending writes' : 'views without pending writes');
    return { since, items, pending, bases, called: this.entries.size };
  }

  /** By itself, a stale partition still shows one state of the server, and never goes back. */
  #checkStale(name, base, items, pending) {
    const bases = basesOfOnly(name, base);
    const since = explain(this.#world.history.states, { since: this.#partitionSince[name] ?? 0, items, pending, bases });
    this.#require(2, since >= 0, `no server state, with [${pending}] pending, gives the stale ${name} in ${showItems(items)}`);
    this.#partitionSince[name] = since;
    this.#world.count(base.partsAt ? 'stale parts' : 'stale partitions');
    if (base.partsAt) this.#notePart(name, { since, items, pending, bases });
  }

  /** A load never goes back, unless the server starts it over. */
  #notePart(name, view) {
    const world = this.#world;
    const { states } = world.history;
    const parts = states.flatMap((state, index) => (index < view.since ? [] : partsOf(view, name, state, index)));
    const rank = Math.min(...parts.map((part) => part.rank));
    this.loads.get(name).floor = rank;
    if (rank === 0) return;
    world.count('partial loads');
    const sidesOf = ({ keys }) =>
      new Set(keys.filter((key) => partitionOf(key) === name).map((key) => parts[0].arrived.includes(key)));
    for (const write of view.pending) {
      const sides = sidesOf(write);
      if (sides.size > 1) world.count('pending transactions across a cursor');
      else for (const isArrived of sides) world.count(`pending writes ${isArrived ? 'before' : 'behind'} a cursor`);
      if (sides.has(false) && states[view.since].applied.has(write)) world.count('accepted writes that await their items');
    }
  }

  /** A stale partition and any other loaded one show states that agree on each transaction of both. */
  #checkTransactions(stale, view) {
    const { history, writes } = this.#world;
    if (stale.size === 0) return;
    const current = explanations(history.states, view);
    const statesOf = (name) =>
      stale.has(name)
        ? explanations(history.states, {
            ...view,
            since: this.#partitionSince[name],
            bases: basesOfOnly(name, stale.get(name)),
          })
        : current;
    const hasState = (base, name) => base === 'server' || (base.partsAt && this.loads.get(name).floor > 0);
    const loaded = PARTITIONS.filter((name) => hasState(stale.get(name) ?? view.bases[name], name));
    for (const pair of loaded
      .filter((name) => stale.has(name))
      .flatMap((name) => loaded.flatMap((other) => (other === name ? [] : [[name, other]])))) {
      const shared = writes.all.filter((write) => ties(write, pair));
      const [one, other] = pair.map((name) =>
        statesOf(name).map(({ applied }) => shared.filter((write) => applied.has(write)).join()),
      );
      this.#require(
        2,
        one.some((list) => other.includes(list)),
        `${pair.join(' and ')} show half a transaction in ${showItems(view.items)}`,
      );
    }
  }

  /** Whether a loaded partition may have a reason to wait for another. It is not pulled meanwhile, so that reason outlives a restore. */
  mayBeTied(name, other) {
    const [{ applied }, ...later] = this.#world.history.states.slice(this.#partitionSince[name] ?? 0);
    const isNewTie = (write) => !applied.has(write) && ties(write, [name, other]);
    return this.unknownTies.has(name) || later.some((state) => [...state.applied].some(isNewTie));
  }

  #checkRejection(write, error) {
    const entry = this.entries.get(write);
    this.#require(1, entry.isDismissed !== true, `${write} is listed after its dismissal`);
    if (entry.error?.name === error.name) return;
    entry.error = error;
    this.#world.count(error.name);
    if (write.isAmbiguous) return;
    if (error.name !== DEPENDENCY) return this.#world.history.checkVerdict(write, error);
    this.#require(
      3,
      entry.mayFollow.some((earlier) => this.entries.get(earlier).error),
      `${write} depends on no rejected write`,
    );
  }

  #checkSettled(write, isListed, states) {
    const entry = this.entries.get(write);
    entry.isSettled = true;
    if (entry.error) this.#require(1, isListed || entry.isDismissed !== false, `the rejection of ${write} is lost`);
    if (write.isAmbiguous) return;
    if (entry.error)
      return this.#require(1, !this.#world.history.current.applied.has(write), `${write} is rejected and applied`);
    this.#require(1, write.appliedAt !== undefined, `${write} is neither pending, applied nor rejected`);
    const cause = entry.follows?.find((earlier) => this.entries.get(earlier).error);
    // After a restore, an earlier write that was still pending is sent again, and may be rejected.
    const isLost = !this.#world.history.current.applied.has(write);
    this.#require(3, cause === undefined || isLost, `${write} is applied although ${cause} is rejected`);
    for (const name of write.written.map(partitionOf)) {
      if (states[name] === 'loaded') this.noteCaughtUp(write.appliedAt);
      if (states[name] === 'stale') this.#partitionSince[name] = Math.max(this.#partitionSince[name] ?? 0, write.appliedAt);
    }
  }

  /** Checks the state of a subscription, and returns what `explain()` may assume about its partition. */
  #baseOf(name, state, pending, items) {
    const world = this.#world;
    const { isActive, isPulled, firstWrite, interruptedAt } = this.subscriptions[name];
    const isInside = (key) => partitionOf(key) === name;
    const isUsed = pending.some(({ keys }) => keys.some(isInside));
    this.#require(2, isActive !== (state === undefined), `the subscription of ${name} is ${state}`);
    if (state === undefined) {
      if (isUsed) world.count('unsubscribed partitions with pending writes');
      return isUsed || this.#rounds.done <= interruptedAt ? 'unknown' : 'empty';
    }
    if (state === 'loading') {
      if (this.wasFull) return 'unknown';
      const loads = this.loads.get(name);
      const hasReturned = loads?.wasDenied && this.#rounds.done < this.#rounds.begun;
      this.#require(2, !isPulled || hasReturned, `${name} is loading after a round`);

      const hidden = this.writesWhere(
        ({ isSettled, error }, { number, written }) => number >= firstWrite && isSettled && !error && written.some(isInside),
      );
      this.#require(2, loads || hidden.length === 0, `${hidden} has left the outbox before ${name} is loaded`);
      // An accepted write is not replayed on a partition that has left since.
      const isEarlier = ({ number, appliedAt, written }) =>
        number < firstWrite && appliedAt !== undefined && written.some(isInside);
      return pending.some(isEarlier) ? 'unknown' : (loads?.baseOf(hidden) ?? 'empty');
    }
    const isLoaded = state !== 'denied';
    const isRight = world.history.heldSince(isPulled ? this.#roundAt : 0, (one) => permits(one, this.user, name) === isLoaded);
    this.#require(5, isRight, `${name} is ${state}, against the user's access`);
    if (state === 'loaded') return 'server';
    if (isLoaded) {
      this.#require(2, !isPulled || this.#rounds.done < this.#rounds.begun, `${name} is stale after a successful round`);
      return 'unknown';
    }
    world.count('denied partitions');
    this.#require(5, isUsed || !Object.keys(items).some(isInside), `${name} is denied, but has items`);
    return 'denied';
  }

  /** The results of a live query between two views, with at most one rebase between them. None may lack a write that an earlier one had. */
  checkLive(results, before, after) {
    const called = [...this.entries.keys()];
    const added = called.slice(before.called).filter((write) => this.entries.get(write).isQueued);
    const views = [{ ...before, pending: [...before.pending, ...added] }, after];
    let count = 0;
    for (const items of results) {
      const fits = (view) => {
        const pending = view.pending.filter((write) => !added.includes(write, count));
        return explain(this.#world.history.states, { ...view, pending, items, shown: TASKS }) >= 0;
      };
      while (count <= added.length && !views.some(fits)) count += 1;
      this.#require(2, count <= added.length, `a live query has shown ${showItems(items)}`);
      this.#world.count('live results');
    }
  }
}
