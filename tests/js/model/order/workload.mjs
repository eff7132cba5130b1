// The call order workload: bursts of calls on one `Database`, each followed by an audit and a comparison with the reference.

import { host } from '../host.mjs';
import { switches } from '../patches.mjs';
import { ReadFaults } from '../read-faults.mjs';
import { Burst } from './burst.mjs';
import { AUDIT, Calls, CLOSE, MAIN, range, SIDE, targetOf } from './calls.mjs';
import { Reference } from './reference.mjs';

const BURSTS = 4;
/** The check tries each subset of the aborted writes. */
const ABORTS_MAX = 3;
/** Short, because the requests of a Worker poll while they wait. */
const READ_TIMEOUT_MS = 1_000;
const RIVAL = { ...SIDE, TableName: 'Rival' };

const isBatchWrite = ({ isWrite, name }) => isWrite && name.startsWith('batch');

export class CallOrder {
  #world;
  #Snowglobe;
  #reference;
  #instance;

  constructor(world) {
    this.#world = world;
    this.#Snowglobe = world.deployment.constructor.entry.Snowglobe;
  }

  async play() {
    const world = this.#world;
    if (world.has.encryption) world.keys = [world.newKey()];
    const memory = await this.#Snowglobe.open({ storage: 'memory', region: world.config.regions[0] });
    this.#reference = new Reference(this.#Snowglobe, memory);
    try {
      await this.#open();
      await this.#must('create a table', (db) => db.createTable(RIVAL));
      await this.#fill(MAIN);
      for (let count = 0; count < BURSTS; count += 1) {
        await this.#prepare();
        await this.#burst();
      }
    } finally {
      await this.#reference.close();
    }
  }

  /** With a second instance, the calls come from a leader or a follower, or lose races for a shared log. */
  async #open() {
    const world = this.#world;
    const { deployment, random } = world;
    world.options = { cacheBytes: random.pick([0, 30_000, 100_000, 200_000]), readTimeoutMs: READ_TIMEOUT_MS };
    await world.open();
    if (deployment.isConcurrent && deployment.maxInstances > 1 && world.chance(0.6)) await world.open();
    this.#instance = world.pickInstance();
  }

  #must(what, use, instance = this.#instance) {
    return instance.must(what, () => this.#world.deployment.withDatabase(instance, use));
  }

  async #fill(definition) {
    const calls = new Calls(this.#world).fill(definition);
    await this.#reference.apply(calls);
    await this.#must(`fill ${definition.TableName}`, async (db) => {
      for (const { send, input } of calls) await send({ db, doc: db.documentClient() }, input);
    });
  }

  /** Moves rows from memory to segments, where calls miss them. */
  async #prepare() {
    const world = this.#world;
    const { TableNames } = await this.#must('list tables', (db) => db.listTables({}));
    const isNew = !TableNames.includes(SIDE.TableName);
    if (isNew) await this.#fill(SIDE);
    const method = isNew || world.chance(0.5) ? 'compact' : 'flush';
    await this.#must(method, (db) => db[method]());
  }

  #draw(ending) {
    const world = this.#world;
    const { pick, next } = world.random;
    const calls = new Calls(world).burst(pick([8, 25, 40]));
    const delayMs = pick([5, 50, 200]);
    const pauses = pick([0, 0.1, 0.5]);
    for (const call of calls) if (world.chance(pauses)) call.pauseMs = (next() * delayMs) / 4;
    for (const call of range(pick([0, ABORTS_MAX])).map(() => pick(calls)))
      if (call.isAbortable) call.abortMs = next() ** 2 * delayMs;
    // A write that has failed, and whose response the crash has prevented, would look like a gap in the prefix.
    const failures = ending === 'crash' ? 0 : pick([0, 0, 0.03, 0.03, 0.2, 0.2, 1]);
    const plan = { delayMs, failures, hangs: pick([0, 0, 0.05]) };
    // A batch may fail in part, and only its response says which writes were applied.
    if (failures + plan.hangs > 0) for (const call of calls.filter(isBatchWrite)) call.abortMs = undefined;
    // close() may cancel these.
    const outlivesClose = ({ name }) => !['snapshot', 'fork', 'compact'].includes(name);
    return { plan, calls: ending === 'close' ? [...calls.filter(outlivesClose), CLOSE] : calls };
  }

  async #burst() {
    const [world, instance] = [this.#world, this.#instance];
    const ending = world.random.pick(['responses', 'responses', 'responses', 'crash', 'crash', 'close']);
    const { plan, calls } = this.#draw(ending);
    world.log(`a burst until the ${ending}, with ${JSON.stringify(plan)}`);
    const faults = new ReadFaults(world, plan);
    const burst = new Burst(world, instance, faults);
    await instance.request('burst', () =>
      world.deployment.withDatabase(instance, async (db) => {
        const target = await targetOf(db, this.#Snowglobe);
        switches.readFaults = faults;
        if (ending === 'crash') this.#armCrash(burst, calls.length);
        world.spawn(() => this.#compete(burst, plan));
        await burst.send(target, calls);
      }),
    );
    switches.readFaults = undefined;
    if (ending !== 'responses') world.crashAll();
    // Reads that are still in flight may fail, and with them any call that shares one.
    await host.sleep(plan.hangs > 0 ? READ_TIMEOUT_MS + 1 : plan.delayMs);
    await world.endFaults();
    await world.joinTasks();
    if (ending !== 'responses') await this.#open();
    // The time for which a function was frozen does not count towards a deadline.
    else if (world.has.lambda && plan.hangs > 0) await this.#must('wait', () => host.sleep(READ_TIMEOUT_MS + 1));
    const audit = await this.#audit();
    const { dropped, lost } = await this.#reference.check(burst.history, audit, {
      hasCrashed: ending === 'crash',
      isRelaxed: world.has.relaxed,
    });
    if (dropped > 0) world.count('dropped writes');
    if (lost > 0) world.count('crashes that lost writes');
  }

  /** The crash comes at a storage call or soon after a response, and before any read has timed out. */
  #armCrash(burst, length) {
    const [world, instance] = [this.#world, this.#instance];
    const crashIn = (ms) => host.sleep(ms).then(() => instance.isAlive && world.crashAll());
    let responses = world.random.below(length);
    if (world.chance(0.5)) world.callsUntilCrash = world.random.below(2 * length);
    burst.onResponse = () => responses-- === 0 && crashIn(world.random.next() * 10);
    void crashIn(READ_TIMEOUT_MS - 1);
  }

  /** The other instance writes to a table of its own. A tab may then end, which causes a failover if it is the leader. */
  async #compete(burst, { delayMs, failures, hangs }) {
    const world = this.#world;
    const rival = world.instances.find((one) => one !== this.#instance);
    for (let sk = 0; sk < 4 && rival?.isAlive; sk += 1) {
      await host.sleep(world.random.next() * delayMs);
      const input = { TableName: RIVAL.TableName, Item: { pk: world.label(), sk } };
      rival.isDisturbed = true;
      await rival.request('put', () => rival.doc(world.config.regions[0]).put(input));
      if (!(world.has.webLocks && rival.isAlive && world.chance(0.3))) continue;
      // As after an abort, nothing would say which part of the batch has failed.
      if (failures + hangs > 0 && burst.history.some((call) => call.state === 'pending' && isBatchWrite(call))) continue;
      if (world.chance(0.5)) await world.close(rival);
      else world.crash(rival);
      burst.noteFailover();
    }
  }

  async #audit() {
    const isBackfilling = async (db) => {
      if (!(await db.listTables({})).TableNames.includes(SIDE.TableName)) return false;
      const { Table } = await db.describeTable({ TableName: SIDE.TableName });
      return Table.GlobalSecondaryIndexes?.some(({ IndexStatus }) => IndexStatus !== 'ACTIVE');
    };
    for (let polls = 0; await this.#must('describe', isBackfilling); polls += 1) {
      this.#world.check(polls < 120, 'a backfill does not end');
      await host.sleep(1_000);
    }
    const audit = new Burst(this.#world, this.#instance);
    await this.#must('audit', async (db) => audit.send(await targetOf(db, this.#Snowglobe), AUDIT));
    return audit.history;
  }
}
