// Brief faults of single partitions, and the check that they hold back only what shares a transaction with them.

import { nameOf, partitionOf } from './application.mjs';

/** What fails: the reads of its items or of its log, `authorize`, or each pull that has it, at a proxy. */
const KINDS = ['items', 'items', 'log', 'rule', 'proxy'];
const HELD_BACK = 'PartitionHeldBackException';

/** The partition of a key in a read, as `[kind, name]`. */
function targetOf(TableName, { pk, ...key }) {
  if (TableName !== 'SnowglobeSync') return ['items', partitionOf(nameOf(key))];
  const [table, value] = pk.S.startsWith('log#') ? JSON.parse(pk.S.slice(4)) : [];
  return ['log', table === 'Tasks' && value];
}

/**
 * The subscriptions in `status` that are held back, after checking their reason: a chain of loaded partitions up to a failing one. Each link
 * is a transaction that the waiting partition may lack, unless the replica cannot know that partition's transactions.
 */
export function checkHeldBack(world, { name: replica, oracle }, { subscriptions }) {
  const namesWhere = (predicate) => subscriptions.filter(predicate).map(({ Key }) => nameOf(Key));
  const held = namesWhere(({ error }) => error?.name === HELD_BACK);
  const loaded = namesWhere(({ state }) => state === 'loaded');
  const waiting = new Set(namesWhere(({ error }) => error && error.name !== HELD_BACK));
  for (const blocker of waiting) {
    for (const name of loaded.includes(blocker) || oracle.loads.has(blocker) ? held : [])
      if (!loaded.includes(name) || oracle.mayBeTied(name, blocker)) waiting.add(name);
  }
  for (const name of held) world.check(waiting.has(name), `progress: ${replica} holds back ${name} without cause`);
  for (const { state, isStale, error } of subscriptions)
    world.check(!error || state !== 'loaded' || isStale, `progress: ${replica} reports a partition with an error as current`);
  if (held.length > 0) world.count('partitions that are held back');
  return held;
}

export class PartitionFaults {
  #world;
  #faults = new Set();

  constructor(world) {
    this.#world = world;
  }

  get isActive() {
    return this.#faults.size > 0;
  }

  hits(kind, name) {
    if (![...this.#faults].some((fault) => fault.kind === kind && fault.name === name)) return false;
    this.#world.detail(`fault: ${kind} of ${name}`);
    this.#world.count(`partition faults of the ${kind}`);
    return true;
  }

  failsRead(operation, { TableName, ExpressionAttributeValues: values, TransactItems }) {
    if (!this.isActive || ['transactWriteItems', 'scan'].includes(operation)) return false;
    if (operation === 'transactGetItems')
      return TransactItems.some(({ Get }) => this.hits(...targetOf(Get.TableName, Get.Key)));
    return this.hits(...targetOf(TableName, { pk: values[':pk'], [TableName === 'Tasks' ? 'list' : 'total']: values[':key'] }));
  }

  /** The server commits transactions, and one partition fails during the replica's next round. Resolves to its name. */
  async strike(replica) {
    const world = this.#world;
    const { random, config, backend } = world;
    for (let count = random.below(3); count >= 0; count -= 1) await backend.writeTrusted(world.pickKeys(2));
    const fault = { kind: random.pick(KINDS), name: random.pick(config.partitions) };
    this.#faults.add(fault);
    await replica.sync();
    this.#faults.delete(fault);
    return fault.name;
  }

  /** Without other faults, every partition that is not held back must be pulled in the same round. */
  async audit() {
    const world = this.#world;
    for (const replica of world.has.partitionFaults ? world.replicas : []) {
      await replica.sync();
      replica.oracle.unknownTies.clear();
      const failing = await this.strike(replica);
      replica.oracle.noteCaughtUp(world.history.now);
      const { status } = await replica.use((client) => replica.observe(client));
      const held = checkHeldBack(world, replica, status);
      for (const { Key, state, isStale, error } of status.subscriptions) {
        const name = nameOf(Key);
        // Its rule reads another partition.
        if (name === failing || held.includes(name) || (name === 'club' && world.has.docRules && error)) continue;
        world.check(state !== 'loading' && !isStale && !error, `progress: ${replica.name} has not pulled ${name}`);
        if (status.error) world.count('current partitions beside a brief fault');
      }
    }
  }
}
