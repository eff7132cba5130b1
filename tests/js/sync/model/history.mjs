// Every state that the server has had, derived from the transactions that its database commits. It never reads `SnowglobeSync`.

import { partitionOf, permits, showItems } from './application.mjs';

export class History {
  /**
   * Immutable, in order of time: a restore appends an earlier state. `unlogged` has `{ key, old, write }` for each direct write that the
   * stream has not delivered, so that a replica may still show `old`.
   */
  states = [{ items: {}, grants: {}, applied: new Set(), unlogged: [] }];
  #world;
  #directKeys = new Set();

  constructor(world) {
    this.#world = world;
  }

  get now() {
    return this.states.length - 1;
  }

  get current() {
    return this.states.at(-1);
  }

  heldSince(index, predicate) {
    return this.states.slice(index).some(predicate);
  }

  #append(changes, what) {
    this.states.push({ ...this.current, ...changes });
    this.#world.detail(`state ${this.now}: ${what}`);
  }

  grant(user, partition, access) {
    this.#append(
      { grants: { ...this.current.grants, [`${user} ${partition}`]: access } },
      `${user} has ${access} for ${partition}`,
    );
  }

  restore(index) {
    const { items, applied } = this.states[index];
    for (const write of this.#world.writes.all) {
      if (write.sentAt !== undefined && !applied.has(write)) write.isRolledBack = true;
      if (this.current.applied.has(write) && !applied.has(write)) this.#world.count('writes lost to a restore');
    }
    this.#append({ items, applied, unlogged: [] }, `restored from state ${index}`);
  }

  /** The stream has delivered a record, which also covers the earlier changes of its item. */
  noteLogged({ key, write }) {
    const { unlogged } = this.current;
    const last = unlogged.findIndex((change) => change.key === key && change.write === write);
    if (last >= 0)
      this.#append(
        { unlogged: unlogged.filter((change, at) => at > last || change.key !== key) },
        `${key} of ${write} is logged`,
      );
  }

  /** One transaction. `requests` are those that the server was handling, with a valid login, when it sent the transaction. */
  commit(writes, requests) {
    const world = this.#world;
    let { items, unlogged } = this.current;
    const applied = new Set(this.current.applied);
    for (const write of writes) {
      world.guarantee(1, !applied.has(write), `${write} is applied twice`);
      world.guarantee(1, write.errorsOn(items).length === 0, `${write} is applied although it fails`);
      if (write.user) this.#checkPushed(write, requests, writes.slice(0, writes.indexOf(write)));
      if (write.isDirect) {
        unlogged = [...unlogged, ...write.written.map((key) => ({ key, old: items[key], write }))];
        for (const key of write.written) this.#directKeys.add(key);
      } else unlogged = unlogged.filter(({ key }) => !write.written.includes(key));
      items = write.applyTo(items, world.has.transform && write.user && `${write.user} ${write.version}`);
      applied.add(write);
      write.appliedAt ??= this.now + 1;
    }
    this.#append(
      { items, applied, unlogged },
      `${writes} applied: ${showItems(
        items,
        writes.flatMap(({ written }) => written),
      )}`,
    );
  }

  /** `batched` are the earlier writes of its transaction. */
  #checkPushed(write, requests, batched) {
    const world = this.#world;
    const { items, applied } = this.current;
    const later = [...applied].find(({ predecessors }) => predecessors.includes(write));
    world.guarantee(1, !later || write.isAmbiguous, `${write} is applied after ${later}`);
    const since = Math.min(...requests.filter(({ writes }) => writes.includes(write)).map(({ receivedAt }) => receivedAt));
    world.guarantee(5, this.#wasAuthorized(write, since), `${write} is applied without authorization`);
    if (world.has.docRules) this.#checkReads(write, since, batched);
    const mayRace = write.written.some((key) => this.#directKeys.has(key));
    world.guarantee(5, !world.has.validate || mayRace || write.isValidOn(items), `${write} is applied although it is invalid`);
    world.count('applied writes');
    if (write.isShared) world.count('applied writes of clones');
    if (new Set(write.keys.map(partitionOf)).size > 1) world.count('transactions across partitions');
  }

  /** A rule that reads through `doc` must have seen all earlier writes of the replica, as if they had arrived singly. */
  #checkReads(write, receivedAt, batched) {
    const since = Math.max(receivedAt, ...write.predecessors.map((one) => (batched.includes(one) ? 0 : (one.appliedAt ?? 0))));
    const after = (state) => ({ ...state, items: batched.reduce((items, one) => one.applyTo(items), state.items) });
    const holds = write.keys.every((key) => this.heldSince(since, (state) => this.#permits(after(state), write, key)));
    this.#world.guarantee(5, holds || write.isAmbiguous, `${write} is authorized without the writes before it`);
  }

  #permits(state, write, key) {
    return permits(state, write.user, partitionOf(key), write.written.includes(key));
  }

  #wasAuthorized(write, since) {
    return write.keys.every((key) => this.heldSince(since, (state) => this.#permits(state, write, key)));
  }

  /** A verdict must have been true at some time after the write was sent, and after its predecessors were applied. */
  checkVerdict(write, { name, message }) {
    const world = this.#world;
    if (name === 'WithdrawnException') return world.guarantee(4, write.mayBeWithdrawn, `${write} was not withdrawn`);
    // A clone gets the server's verdict on a write without actions.
    if (name === 'ValidationException' && write.isShared && write.mayBeWithdrawn) return;
    const earlier = write.predecessors.filter(({ isRolledBack }) => !isRolledBack);
    const since = Math.max(write.sentAt ?? Infinity, ...earlier.map(({ appliedAt }) => appliedAt ?? 0));
    const isDenial = name === 'AccessDeniedException';
    const isTrue = (state) => {
      if (isDenial) return write.keys.some((key) => !this.#permits(state, write, key));
      if (name === 'ValidationException' && world.has.validate && !write.isValidOn(state.items)) return true;
      return write.errorsOn(state.items).includes(name);
    };
    world.guarantee(4, this.heldSince(since, isTrue), `${write} is rejected without cause: ${name}: ${message}`);
    world.guarantee(5, isDenial || this.#wasAuthorized(write, write.sentAt), `${name} of ${write} reveals an item`);
  }
}
