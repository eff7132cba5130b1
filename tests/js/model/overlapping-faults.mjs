// Two lasting faults begin, and end one by one. After each step, `status()` and `/ready` must tell the truth on owners and clients.

import { incompressibleString } from '../../support/incompressible.mjs';
import { linkedPorts } from '../support/linked-ports.mjs';
import { DiskError } from './disk.mjs';
import { host } from './host.mjs';
import { switches } from './patches.mjs';
import { NEIGHBOUR, ReadFaults } from './read-faults.mjs';

const TIMEOUT_MS = 2_000;
/** It exceeds the period of the probes, and is too short for an object to hibernate. */
const SETTLE_MS = 6_000;
/** Twice the longest backoff. */
const RECOVERY_MS = 1_200_000;
const TableName = 'Ledger';
const COMMITS = /\/(journal|slot)\//;
const SEGMENTS = /\/segment\//;
/** The earlier workload may have caused these. */
const UNRELATED = /^(archive|memory|streamLag|previousKey|splitStalled)/;
const MERGE_FAILED = 'jobFailed for a merge';

const write = (run) => run.put(100);
const compact = (run) => run.send('compact', (db, instance) => run.world.deployment.compact(db, instance));
const read = (run) => run.send('get', (db) => db.documentClient().get({ TableName, Key: { id: -2 }, ConsistentRead: true }));

/** `keys` selects the writes and deletes that fail. `provoke` sends a request that needs them, and resolves with whether it has succeeded. */
const FAULTS = {
  commits: { keys: COMMITS, provoke: write },
  space: { keys: /./, isFull: true, provoke: write },
  segments: { keys: SEGMENTS, provoke: compact },
  roots: { keys: /\/(manifest|head)\//, provoke: compact },
  'hung segments': { keys: SEGMENTS, hangs: true, provoke: compact },
  reads: { provoke: read },
};
const WEIGHTED = [...Object.keys(FAULTS), 'commits', 'segments', 'reads'];

class Run {
  /** The current faults, by name. One `isProven` once a request has failed for it. */
  #faults = new Map();
  /** The owner first. Each is `{ instance, db }`. */
  #handles = [];
  /** Whether the tabs or processes elect one owner. */
  #hasFailover;

  constructor(world) {
    this.world = world;
    this.#hasFailover = world.deployment.tabOf !== undefined && world.deployment.maxInstances > 1;
  }

  async play() {
    const { world } = this;
    await this.#open();
    world.check(await this.put(20_000, -2), 'a write fails without a fault');
    world.check(await compact(this), 'compact() fails without a fault');
    await host.sleep(15_000);
    switches.writeFaults = { write: (key, start) => this.#write(key, start) };
    const first = world.random.pick(WEIGHTED);
    const names = [first, world.random.pick(WEIGHTED.filter((name) => name !== first))];
    for (const name of names) await this.#begin(name);
    if (world.chance(0.5)) names.reverse();
    this.#end(names[0]);
    await this.#check();
    if (names[1] === 'segments' || world.chance(0.3)) await this.#failOver();
    this.#end(names[1]);
    await this.#recover(names.includes('hung segments'));
    world.count('overlapping faults');
  }

  async #open() {
    const { world } = this;
    const handleOf = (instance) => ({ instance, db: instance.db(world.config.regions[0]) });
    // An opening with a later version would end the other handles, some of them only after a delay. Its upgrade would also need segments.
    world.options = { ...world.upgrades?.options(), ...world.options };
    const instance = await world.open();
    await instance?.opening;
    this.#handles = instance === undefined || instance.needsReopening ? [] : [handleOf(instance)];
    if (this.#handles.length === 0) return;
    if (this.#hasFailover) {
      while (world.instances.length < 3) world.check(await world.open(), 'a client does not open');
      this.#handles = world.instances.map(handleOf);
    } else if (!world.deployment.isConcurrent) {
      const [ownerPort, port] = linkedPorts();
      this.#handles[0].db.serve(ownerPort);
      this.#handles.push({ instance, db: await world.deployment.constructor.entry.Snowglobe.connect(port) });
    }
  }

  async send(what, call, { instance, db } = this.#handles[0]) {
    return (await instance.request(what, () => call(db, instance))).isDone === true;
  }

  async put(bytes, id = -1) {
    const Item = { id, text: incompressibleString(bytes, this.world.label()) };
    const isDone = await this.send('put', (db) => db.documentClient().put({ TableName, Item }));
    return isDone && (await this.world.flush(this.#handles[0].instance)).isDone === true;
  }

  #write(key, start) {
    const fault = [...this.#faults.values()].find(({ keys }) => keys?.test(key));
    if (fault === undefined || key.startsWith(`${NEIGHBOUR}/`)) return start();
    fault.hits += 1;
    const error = fault.isFull ? this.world.deployment.quotaError() : new DiskError('the write failed');
    return new Promise((_, reject) => (fault.hangs ? fault.held.push(() => reject(error)) : reject(error)));
  }

  async #begin(name) {
    const { world } = this;
    const fault = { ...FAULTS[name], hits: 0, held: [] };
    if (fault.provoke === compact) await this.put(100);
    world.log(`the fault of ${name} begins`);
    world.disturb();
    this.#faults.set(name, fault);
    // The deployment notes what such an outage permits, such as a gap in its archive.
    if (world.can.outages) world.deployment.inject(fault.isFull ? 'full' : 'down')();
    else if (fault.isFull) world.deployment.noteFullStorage();
    const reads = name === 'reads' && new ReadFaults(world, { delayMs: 0, hangs: 0, failures: 1 });
    if (reads) switches.readFaults = Object.assign(reads, { failsDirectRead: () => true });
    fault.isProven = !(await fault.provoke(this)) && (reads ? reads.failed : fault.hits) > 0;
    fault.isProven &&= !(fault.isFull && world.deployment.discardsOverflow);
    await this.#check();
  }

  #end(name) {
    this.world.log(`the fault of ${name} ends`);
    for (const reject of this.#faults.get(name).held) reject();
    if (name === 'reads') switches.readFaults = undefined;
    this.#faults.delete(name);
  }

  /** A new owner knows only that checkpoints fail: from its predecessor, or from the length of the journal. */
  async #failOver() {
    const { world } = this;
    const [[name, fault]] = this.#faults;
    fault.isProven &&= name === 'segments';
    const inherits = this.#hasFailover && world.chance(0.5);
    for (let count = 0; count < 8 && fault.isProven && !inherits; count += 1) fault.isProven = await this.put(100_000);
    world.log(inherits ? 'a client takes over' : 'the database restarts');
    if (inherits) world.crash(this.#handles.shift().instance);
    else {
      world.crashAll();
      fault.held.length = 0;
      this.#handles = [];
      // The opening itself needs reads, and perhaps writes.
      if (name !== 'segments') return;
      await this.#open();
      world.disturb();
      // Without a lock, a process that has not written may be a reader.
      if (this.#handles.length > 0 && (world.deployment.lacksLock || world.config.service)) await this.put(100);
    }
    if (fault.isProven) world.count('failovers with failing checkpoints');
    await this.#check();
  }

  async #ask(what, call) {
    const values = [];
    for (const { instance, db } of this.#handles) values.push((await instance.request(what, () => call(db))).value);
    return values;
  }

  async #problems() {
    const statuses = await this.#ask('status', (db) => db.status());
    this.world.check(!statuses.includes(undefined), 'status() rejects');
    const all = statuses.map(({ problems }) => problems.filter(({ code }) => !UNRELATED.test(code)));
    this.world.detail(JSON.stringify(all));
    return all.map((problems) => problems.map(({ code, message }) => (/^The merge job/.test(message) ? MERGE_FAILED : code)));
  }

  /** A check of `/ready` probes the storage, so the next one may differ. */
  async #readiness() {
    for (let round = 0; ; round += 1) {
      const statuses = await this.#ask('/ready', async (db) => (await db.fetch('http://localhost/ready')).status);
      if (new Set(statuses).size <= 1) return statuses[0];
      this.world.check(round < 2, `/ready differs between the owner and its clients: ${statuses}`);
      await host.sleep(1_300);
    }
  }

  async #check() {
    await host.sleep(SETTLE_MS);
    await this.#readiness();
    const proven = [...this.#faults].find(([, { isProven }]) => isProven)?.[0];
    const isSilent = (await this.#problems()).some((codes) => codes.length === 0);
    this.world.check(!isSilent || proven === undefined, `status() names no problem although the fault of ${proven} lasts`);
  }

  /** docs/reference/errors.md requires `compact()` if a checkpoint `hasHung`, and after a failed merge, which only writes would retry. */
  async #recover(hasHung) {
    const { world } = this;
    if (this.#handles.length === 0) {
      world.crashAll();
      await this.#open();
    }
    const deadline = host.elapsed + RECOVERY_MS;
    for (;;) {
      await host.sleep(SETTLE_MS);
      const codes = (await this.#problems()).flat();
      if (codes.length === 0) break;
      if (codes.every((code) => code === MERGE_FAILED || (hasHung && code === 'checkpointFailing'))) await compact(this);
      world.check(host.elapsed < deadline, `status() keeps ${[...new Set(codes)]} after all faults have ended`);
    }
    world.check((await this.#readiness()) === 200, '/ready fails although status() is ok');
  }
}

/** To be called after an audit, and followed by a crash and another audit. */
export async function checkOverlappingFaults(world) {
  const { options } = world;
  world.crashAll();
  world.options = { ...options, readTimeoutMs: TIMEOUT_MS, cacheBytes: 0 };
  await new Run(world).play();
  switches.writeFaults = undefined;
  world.options = options;
}
