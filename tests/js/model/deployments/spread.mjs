// A `SnowglobeObject` with `static spread`, whose shards split at a few KB.

import { scaled } from '../../../support/scale.mjs';
import { audit } from '../audit.mjs';
import { host } from '../host.mjs';
import { ObjectDeployment } from '../objects/object-deployment.mjs';
import { ShardProbe } from '../objects/shard-probe.mjs';
import { CHANGE_LOG } from '../objects/template.mjs';
import { administer, clientOf, STEPS } from '../steps.mjs';

const ROLLED_BACK = 'rolled back';

const isServing = ({ instance }) => instance?.host?.instance.database.backend.session?.engine.routingVersion() !== 0;

export default class Spread extends ObjectDeployment {
  static seeds = scaled([7, 9], 10);
  /**
   * The first five lose stream records if a table is ACTIVE before all shards have its change. In 695826, a parent's positions are lost before
   * a split. In 588568, the deletion of the root fails after its data is gone.
   */
  static regressionSeeds = [18, 29, 140, 179, 8105, 695826, 588568];
  static callOrderSeeds = 0;
  static features = {
    ...super.features,
    unreachableShards: 0.7,
    startsSplit: 0.75,
    tableChanges: 0.7,
    alarms: 0.2,
    checkpoints: 0.05,
  };

  /** The state of a child at some moment of the run: `{ shard, bookmark }`. */
  #earlier;
  #isRolledBack = false;

  steps = {
    ...this.steps,
    grow: { weight: 3, run: (world, instance) => this.#grow(clientOf(world, instance, world.table('Blobs'))) },
    bookmark: { weight: 2, run: () => (this.#earlier = this.#bookmarkOneOf(this.namespace.stored.slice(1))) },
    cutOffShard: {
      weight: 4,
      needs: 'unreachableShards',
      run: () => this.faults.addForAWhile(this.#cutOff(this.pickObject())),
    },
    administer: { ...STEPS.administer, run: (world) => this.#administer(world) },
  };

  /** A shard has no read-only view. */
  readsDuringOutages = false;
  discardsOverflow = true;

  constructor(world) {
    super(world);
    const { has, random, config } = world;
    config.splitBytes = has.checkpoints || has.manyItems || has.bursts ? 900_000 : random.pick([3_000, 6_000]);
    if (has.quotas || has.hotRows) config.splitBytes = 100_000;
    this.namespace.members.splitBytes = config.splitBytes;
  }

  async open(instance, options) {
    const { has, config } = this.world;
    const isNew = this.world.tables.length === 0;
    const db = await super.open(instance, options);
    for (let id = 0; isNew && has.startsSplit && id < 20; id += 1) {
      const padding = this.world.compression.pad('', config.splitBytes / 10);
      await db.documentClient().put({ TableName: CHANGE_LOG, Item: { id: `p${id}`, padding } });
    }
    return db;
  }

  /** A request that an unresponsive shard has delayed beyond its timeout is throttled instead of retried. */
  outcomeOf(error, instance) {
    return error.name === 'ThrottlingException' && instance.isDisturbed ? 'rejected' : super.outcomeOf(error, instance);
  }

  /** Shards must not split any more, or they would never be full. */
  prepareQuota() {
    this.namespace.members.splitBytes = 1e9;
    this.limitSpace(Number.POSITIVE_INFINITY);
  }

  /** Adds enough for about one more split. */
  #grow(client) {
    const { world } = this;
    const ids = Array.from({ length: 5 }, () => world.label());
    world.spawn(() => client.batch(ids, world.config.splitBytes / 10));
  }

  /** A change of a table needs every shard, so it often runs while one is cut off, for longer than its requests wait. */
  async #administer(world) {
    const { random, administrator } = world;
    const shard = random.pick(this.namespace.stored.slice(1));
    if (!world.has.unreachableShards || shard === undefined) return administer(world);
    const end = this.faults.add(this.#cutOff(shard));
    administer(world);
    for (let seconds = random.pick([1, 60, 60]); seconds > 0 && administrator.isBusy; seconds -= 1) await host.sleep(1_000);
    // Clients with a map may reach the shard before the root does.
    if (world.chance(0.5)) end();
    const client = clientOf(world, world.pickInstance(), administrator.table);
    await Promise.all(Array.from({ length: 8 }, () => client.put()));
    end();
  }

  /** A shard is down, or only some callers cannot reach it. */
  #cutOff(shard) {
    const { random } = this.world;
    const callers = { everybody: () => true, 'the shards': Boolean, 'the root': (caller) => caller === this.root };
    const [name, isAffected] = random.pick(Object.entries(callers));
    const effect = this.world.chance(0.2) ? 'lose response' : 'lose request';
    this.world.log(`${shard.id} is cut off from ${name}`);
    return { call: (callee, caller) => (callee === shard && isAffected(caller) ? effect : undefined) };
  }

  async audit(instance) {
    const { world, namespace } = this;
    await super.audit(instance);
    await this.quiesce();
    const shards = await instance.must('list the shards', () => instance.db(world.config.regions[0]).shards());
    const [listed, stored] = [shards.map(({ name }) => name), namespace.stored.map(({ id }) => `${id}`)];
    world.check(`${listed.sort()}` === `${stored.sort()}`, `the shards are ${listed}, but ${stored} store data`);
  }

  check(object) {
    if (!this.#isRolledBack) super.check(object);
  }

  async finish(instance) {
    const { world, namespace } = this;
    // The trace has every error and every line of the log.
    const falseAlarm = world.trace.find((line) => line.includes(ROLLED_BACK));
    world.check(falseAlarm === undefined, `no shard was restored, but: ${falseAlarm}`);
    if (namespace.stored.length > 1) {
      const { shard, bookmark } = namespace.stored.includes(this.#earlier?.shard)
        ? this.#earlier
        : this.#bookmarkOneOf(namespace.stored);
      const probe = new ShardProbe(world, instance);
      await probe.write();
      await this.#takeDown(probe, this.pickObject());
      await this.#rollBack(probe, shard, bookmark);
      await audit(world);
    }
    await super.finish(instance);
  }

  #bookmarkOneOf(shards) {
    const shard = this.world.random.pick(shards);
    return shard && { shard, bookmark: shard.bookmark() };
  }

  async #takeDown(probe, shard) {
    this.world.log(`${shard.id} is down`);
    this.faults.add({ call: (callee) => (callee === shard ? 'lose request' : undefined) });
    await probe.expectUnavailable(shard, 'did not respond');
    await this.heal();
  }

  /** Restores one shard alone, and undoes that. Its old alarm resumes old work meanwhile, which must not harm the others. */
  async #rollBack(probe, shard, bookmark) {
    const { members } = this.namespace;
    const [undo, { onStream }] = [shard.bookmark(), members];
    this.world.log(`${shard.id} is restored`);
    this.#isRolledBack = true;
    // The position of its handler is rolled back too.
    members.onStream = (event, instance) => (instance.object === shard ? undefined : onStream(event, instance));
    shard.restore(bookmark);
    await host.sleep(this.world.random.pick([0, 30_000]));
    await probe.expectUnavailable(shard, ROLLED_BACK);
    members.onStream = onStream;
    shard.restore(undo);
    this.#isRolledBack = false;
  }

  /**
   * The root is reset at the first call after it has stopped serving, and its alarm has to finish the work through further faults. A root
   * that wakes may call its witness earlier, when `destroy()` has not begun.
   */
  async destroy() {
    const { faults, root } = this;
    await this.quiesce();
    const isSplit = this.namespace.stored.length > 1;
    let isInterrupted = false;
    const interrupt = () => {
      if (isInterrupted || isServing(root)) return;
      isInterrupted = true;
      faults.add(faults.resets());
      faults.add(faults.lossyNetwork());
      faults.outage('flaky');
      root.reset();
    };
    faults.add({ call: interrupt });
    await super.destroy().catch(({ message }) => this.world.check(isInterrupted, `destroy() failed: ${message}`));
    this.world.check(isInterrupted || !isSplit, 'the root has called no shard since it stopped serving');
  }
}
