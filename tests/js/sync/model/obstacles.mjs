// The faults that never end, and the check that replicas make progress beside them.

import { host } from '../../model/host.mjs';
import { nameOf, partitionOf, permits } from './application.mjs';
import { checkHeldBack } from './partition-faults.mjs';

/** The share of seeds that have each. */
export const OBSTACLES = { bodyLimit: 0.2, firewall: 0.15, brokenWrites: 0.15, brokenPartitions: 0.2, lowCapacity: 0.15 };

/** The items that the server may read per interval. It suffices for the rules of one write. */
const READ_CAPACITY = 8;
const CAPACITY_MS = 1_000;
const THROTTLED_ROUNDS_MAX = 60;

export class Obstacles {
  isActive;
  #world;
  #bodyBytes;
  /** As `user partition`. `authorize` throws for them. */
  #brokenPartitions = new Set();
  #capacity = { untilMs: 0 };
  #throttledReads = 0;

  constructor(world) {
    this.#world = world;
    this.isActive = Object.keys(OBSTACLES).some((name) => world.has[name]);
    this.#bodyBytes = world.random.pick([400, 700, 1_500]);
  }

  #hits(name, isHit) {
    if (!this.isActive || !this.#world.has[name] || !isHit) return false;
    this.#world.detail(`obstacle: ${name}`);
    this.#world.count(name);
    return true;
  }

  /** Whether a proxy refuses the request. The limit is tiny, so it ignores the envelope and the requested receipts. */
  refuses({ push, pull }, writes) {
    const isSuspicious = writes.some((write) => write.isSuspicious);
    if (this.#hits('firewall', isSuspicious)) return true;
    if (!this.#hits('bodyLimit', JSON.stringify(push?.writes ?? pull).length > this.#bodyBytes)) return false;
    if (push?.writes.length === 1) writes[0].isOversized = true;
    else this.#world.count(push ? 'oversized pushes' : 'oversized pulls');
    return true;
  }

  breakPartition(user) {
    const { random, config } = this.#world;
    this.#brokenPartitions.add(`${user} ${random.pick(config.partitions)}`);
  }

  #isBroken(user, partition) {
    return this.#brokenPartitions.has(`${user} ${partition}`);
  }

  failsAuthorize(user, partition) {
    return this.#hits('brokenPartitions', this.#isBroken(user, partition));
  }

  failsTransform(write) {
    return this.#hits('brokenWrites', write.breaksRule);
  }

  /** Whether a call on the application's tables is throttled: it is too large ever to pass, or the capacity is used up. */
  throttles({ reads = 0, writes = 0 }) {
    if (this.#hits('lowCapacity', reads > 3 || writes > 3)) return true;
    if (this.#capacity.untilMs <= host.elapsed) this.#capacity = { untilMs: host.elapsed + CAPACITY_MS, left: READ_CAPACITY };
    if (this.#hits('lowCapacity', reads > 0 && this.#capacity.left <= 0)) {
      this.#throttledReads += 1;
      return true;
    }
    this.#capacity.left -= reads;
    return false;
  }

  #blocks(write) {
    const { isSuspicious, isOversized, breaksRule, keys, user } = write;
    return isSuspicious || isOversized || breaksRule || keys.some((key) => this.#isBroken(user, partitionOf(key)));
  }

  /** Without other faults, each replica must get all that does not depend on an obstacle. Only then are the obstacles removed. */
  async audit() {
    const world = this.#world;
    if (!this.isActive) return;
    const { random, replicas, config } = world;
    await world.backend.writeTrusted(world.pickKeys(3));
    if (world.has.revocations) world.history.grant(random.pick(replicas).user, random.pick(config.partitions), false);
    for (const replica of replicas) {
      const withdrawn = new Set();
      for (let write = await this.#checkRound(replica); write; write = await this.#checkRound(replica)) {
        world.check(!withdrawn.has(write), `progress: ${write} is stuck after its withdrawal`);
        withdrawn.add(write);
        await replica.use((client) => replica.withdraw(client, write));
        world.count('withdrawals of stuck writes');
      }
    }
    this.isActive = false;
  }

  /** Repeats the round while the capacity runs out. */
  async #round(replica) {
    for (let count = 0; count < THROTTLED_ROUNDS_MAX; count += 1) {
      if (this.#world.has.lowCapacity) await host.sleep(CAPACITY_MS);
      const [before, startedAt] = [this.#throttledReads, this.#world.history.now];
      const isDone = await replica.sync();
      if (isDone || this.#throttledReads === before) return { isDone, startedAt };
      this.#world.count('throttled rounds');
    }
    return this.#world.fail(`progress: ${replica.name} is still throttled after ${THROTTLED_ROUNDS_MAX} rounds`);
  }

  /** Returns the stuck write. */
  async #checkRound(replica) {
    const world = this.#world;
    const { user, oracle } = replica;
    const { isDone, startedAt } = await this.#round(replica);
    oracle.noteCaughtUp(startedAt);
    const { status, pending } = await replica.use((client) => replica.observe(client));
    const check = (holds, what) => world.check(holds, `progress: ${replica.name} ${what}: ${JSON.stringify(status)}`);

    const held = checkHeldBack(world, replica, status);
    for (const { Key, state, isStale, isReadOnly, error } of status.subscriptions) {
      const name = nameOf(Key);
      if (this.#isBroken(user, name)) check(error && (state !== 'loaded' || isStale), `does not report ${name}`);
      else if (held.includes(name)) check(permits(world.history.current, user, name), `has not revoked ${name}`);
      else {
        const [mayRead, mayWrite] = [false, true].map((isWrite) => permits(world.history.current, user, name, isWrite));
        check(state === (mayRead ? 'loaded' : 'denied') && !isStale && !error, `has not pulled ${name}`);
        check(Boolean(isReadOnly) === (mayRead && !mayWrite), `misreports the access to ${name}`);
        if (!isDone) world.count(`${state} partitions beside an obstacle`);
      }
    }
    const awaitsPull = (write) =>
      write.appliedAt !== undefined &&
      write.written.map(partitionOf).some((name) => this.#isBroken(user, name) || held.includes(name));
    const writes = pending.map(({ id }) => oracle.writeOf(id));
    const stuck = status.stuckWrite && oracle.writeOf(status.stuckWrite.id);
    check(!stuck || (writes.includes(stuck) && this.#blocks(stuck)), `reports ${stuck} without cause`);
    const earlier = stuck ? writes.slice(0, writes.indexOf(stuck)) : writes;
    check(earlier.every(awaitsPull), `does not report why [${earlier}] are pending`);
    const isBlocked = writes.length > 0 || status.subscriptions.some(({ error }) => error);
    check(isDone ? !isBlocked && !status.error : status.error, 'misreports the result of its round');
    // A round also reports a refused push whose writes an earlier request has settled.
    if (!isDone && !isBlocked) check((await this.#round(replica)).isDone, 'fails without cause');
    return stuck;
  }
}
