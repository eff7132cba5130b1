// One seed: its configuration, its steps and the final audit.

import { host } from '../../model/host.mjs';
import { generator } from '../../support/random.mjs';
import { KEYS, PARTITIONS, partitionOf, USERS } from './application.mjs';
import { Backend } from './backend.mjs';
import { History } from './history.mjs';
import { OBSTACLES, Obstacles } from './obstacles.mjs';
import { PartitionFaults } from './partition-faults.mjs';
import { Replica } from './replica.mjs';
import { fillQuota, interruptInstallation, interruptLoad, STEPS } from './steps.mjs';
import { Writes } from './writes.mjs';

const STEP_COUNT = 26;
/** Longer than a failover, and than the backoff after a storage outage. */
const SETTLE_MS = 40_000;

/** The share of seeds that have each fault. `world.fault()` injects and counts them. */
export const FAULTS = {
  lostRequests: 0.3,
  repeatedRequests: 0.5,
  delayedRequests: 0.4,
  malformedRequests: 0.2,
  lostResponses: 0.5,
  staleResponses: 0.3,
  malformedResponses: 0.3,
  silence: 0.2,
  serverCrashes: 0.3,
  throttling: 0.3,
  lateCommits: 0.3,
  partialCommits: 0.3,
  failingRules: 0.2,
  crashesInStorageCalls: 0.3,
};

const FEATURES = {
  twoServers: 0.8,
  conditions: 0.8,
  validate: 0.4,
  subscriptionChanges: 0.5,
  observers: 0.6,
  crashes: 0.5,
  outages: 0.3,
  compactions: 0.4,
  tinyCache: 0.5,
  encryption: 0.15,
  padding: 0.2,
  logins: 0.3,
  revocations: 0.4,
  upgrades: 0.35,
  trustedWrites: 0.5,
  directWrites: 0.3,
  restores: 0.25,
  shortPages: 0.3,
  withdrawals: 0.4,
  signOuts: 0.2,
  docRules: 0.25,
  transform: 0.3,
};

/** The features that are no step or fault. */
export const SETTINGS = ['twoServers', 'validate', 'tinyCache', 'encryption', 'shortPages', 'transform'];

export class World {
  replicas = [];
  devices = 0;
  messages = 0;
  /** Added to the items of all puts while it is set. */
  ballast;
  /** True before the steps and during the audit: there are no faults, and every round has to succeed. */
  isCalm = true;
  failure;
  trace = [];
  coverage = {};
  #tasks = new Set();
  #steps;

  /** `forced` overrides the features that the seed draws. */
  constructor(product, Deployment, seed, forced) {
    const random = generator(Math.imul(seed + 1, 0x9e3779b1));
    Object.assign(this, { product, seed, random });
    const drawn = Object.entries({ ...FAULTS, ...OBSTACLES, ...FEATURES, ...Deployment.features }).map(([name, share]) => [
      name,
      this.chance(share),
    ]);
    this.has = {
      ...Object.fromEntries(drawn),
      partitionFaults: seed % 3 === 2,
      orderedLoads: seed % 4 === 1,
      newDevices: seed % 8 !== 7,
      followedStreams: seed % 2 === 0,
      ...Deployment.periodicFeatures?.(seed),
      ...forced,
    };
    const required = this.has.docRules ? ['team', 'club', USERS[0]] : ['team'];
    this.config = {
      features: Object.keys(this.has).filter((name) => this.has[name]),
      partitions: PARTITIONS.filter((name) => required.includes(name) || this.chance(0.45)),
      logLength: random.pick([2, 3, 8, 4_096]),
      messageBytes: random.pick([2 ** 20, 2 ** 20, 2_500]),
      bufferedBytes: random.pick([2 ** 18, 0]),
      stepRows: random.pick([2_000, 2_000, 1, 2]),
      writerWrites: random.pick([1_000, 1_000, 4]),
      databaseMs: random.pick([1, 5, 15]),
      networkMs: random.pick([2, 20]),
      partItems: this.has.orderedLoads ? random.pick([1, 1, 1, 2]) : undefined,
    };
    this.deployment = new Deployment(this);
    this.obstacles = new Obstacles(this);
    this.partitionFaults = new PartitionFaults(this);
    this.writes = new Writes(this);
    this.history = new History(this);
    this.backend = new Backend(this);
    this.#steps = Object.keys(STEPS).flatMap((name) =>
      !STEPS[name].needs || this.has[STEPS[name].needs] ? Array(STEPS[name].weight).fill(name) : [],
    );
  }

  detail(line, indent = '    ') {
    if (!this.failure) this.trace.push(`${(host.elapsed / 1000).toFixed(4)} ${indent}${line}`);
  }

  report(message, cause) {
    this.failure ??= { message, cause };
  }

  /** It records the failure first, because the package may catch the exception. */
  fail(message, cause = new Error(message)) {
    this.report(message, cause);
    throw cause;
  }

  check(holds, message) {
    if (!holds) this.fail(message);
  }

  guarantee(number, holds, message) {
    if (!holds) this.fail(`guarantee ${number}: ${message}`);
  }

  count(situation) {
    this.coverage[situation] = (this.coverage[situation] ?? 0) + 1;
  }

  chance(share) {
    return this.random.next() < share;
  }

  /** Whether to inject this fault here. */
  fault(name, share) {
    if (this.isCalm || !this.has[name] || !this.chance(share)) return false;
    this.detail(`fault: ${name}`);
    this.count(name);
    return true;
  }

  pause(maxMs) {
    return host.sleep(this.random.next() * maxMs);
  }

  /** Up to `count` different keys of the seed's partitions. */
  pickKeys(count, isWanted = () => true) {
    const keys = KEYS.filter((key) => this.config.partitions.includes(partitionOf(key)) && isWanted(key));
    const picked = Array.from({ length: count }, () => this.random.pick(keys));
    return keys.filter((key) => picked.includes(key));
  }

  /** With tabs, a storage outage may be in progress, and hits the new replica too. */
  addReplica(user, version) {
    const replica = Object.assign(new Replica(this, user), { version });
    if (this.deployment.hasTabs && this.has.outages) replica.noteOutage('full');
    this.replicas.push(replica);
    return replica;
  }

  /** Runs work in the background. The audit waits for it. */
  spawn(work) {
    const task = (async () => work())().catch((error) => this.report(String(error), error));
    this.#tasks.add(task);
    return task.finally(() => this.#tasks.delete(task));
  }

  step(name, replica) {
    this.detail(`${name} ${replica.name}`, '');
    this.count(name);
    return this.spawn(() => STEPS[name].run(this, replica));
  }

  /** Called while a response is on its way to the replica. */
  interfere(replica) {
    const name = this.random.pick(this.#steps);
    if (!this.isCalm && STEPS[name].isAimed && this.chance(0.5)) this.step(name, replica);
  }

  /** Called before each step of an installation, with the handle of the replica's owner. */
  onInstallationStep(db) {
    for (const replica of this.replicas) {
      const client = replica.clients.find((one) => one.db === db);
      if (client) this.deployment.run(() => interruptInstallation(this, replica, client));
    }
  }

  /** Called before each request that continues an ordered load. */
  async onLoadStep(replica, name) {
    // An operation that waits for this round would block the steps.
    if (!this.isCalm) await Promise.race([this.spawn(() => interruptLoad(this, replica, name)), host.sleep(500)]);
  }

  async play() {
    const { random, backend, replicas } = this;
    await backend.open();
    if (this.has.restores) await backend.backUp();
    for (const user of this.chance(0.3) ? [...USERS, USERS[0]] : USERS) replicas.push(new Replica(this, user));
    for (const replica of replicas) await replica.subscribeAll();
    this.isCalm = false;
    if (this.has.quotas) await fillQuota(this, replicas[0]);
    for (let count = 0; count < STEP_COUNT && !this.failure; count += 1) {
      const task = this.step(random.pick(this.#steps), random.pick(replicas));
      await this.pause(random.pick([0, 20, 100, 300]));
      // Otherwise one long fault would take all the remaining steps.
      if (this.chance(0.15)) await task;
    }
    while (this.#tasks.size > 0) await Promise.all(this.#tasks);
    await this.#audit();
  }

  /** One round must drain each outbox, and a second one must bring the writes of the others. */
  async #audit() {
    const { backend, replicas } = this;
    this.detail('audit', '');
    this.isCalm = true;
    await host.sleep(SETTLE_MS);
    backend.minVersion = 0;
    backend.restartAll();
    // Without direct writes there is no stream, whose echo would repair a missed change.
    if (this.has.directWrites) await backend.deliverStream(Infinity, 0);
    for (const replica of replicas) replica.isDisturbed = false;
    await this.obstacles.audit();
    await this.partitionFaults.audit();
    for (const replica of [...replicas, ...replicas.slice(0, -1)]) await replica.sync();
    await host.sleep(1_000);
    await backend.audit();
    for (const replica of replicas) await replica.audit();
    const replica = this.random.pick(replicas);
    for (const client of replica.clients) replica.crash(client);
    const last = await replica.use((client) => replica.observe(client));
    this.check(last, `${replica.name} cannot be read after a crash`);
    if (this.has.signOuts) {
      const isDone = await replica.use((client) => replica.signOut(client, 0));
      this.check(Boolean(isDone) === (last.rejected.length === 0), `${replica.name} has the wrong result of signOut()`);
    }
    for (const name of SETTINGS) if (this.has[name]) this.count(name);
  }

  requestsInFlight() {
    return this.replicas
      .flatMap(({ clients }) => clients)
      .flatMap(({ name, requests }) => [...requests].map(({ what }) => `${name} ${what}`));
  }

  async stop() {
    this.report('the run has ended');
    for (const replica of this.replicas) for (const client of replica.clients) replica.crash(client);
    this.backend.instances = [];
    await Promise.all([this.backend.close(), host.sleep(10_000)]);
  }
}
