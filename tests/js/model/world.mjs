// One run: the deployment, the instances that use it, the model, and the life cycle of opening, closing and crashing.

import { generator } from '../support/random.mjs';
import { Compression } from './compression.mjs';
import { configOf } from './config.mjs';
import { host } from './host.mjs';
import { CACHE_SIZES } from './hot-rows.mjs';
import { Instance } from './instance.mjs';
import { Ledger } from './ledger.mjs';
import { noteHandled, observe } from './observers.mjs';
import { tick } from './register.mjs';
import { UPGRADE_FAILURE } from './upgrades.mjs';

const REGION_LATENCIES_MS = [
  [0, 0],
  [5, 40],
  [100, 300],
];
const MEMORY_LIMITS = [64, 96].map((megabytes) => megabytes * 1024 * 1024);

class ModelFailure extends Error {}

export class World {
  /** The processes that are alive, the oldest first. */
  instances = [];
  tables = [];
  /** Transactions that a client may send again. */
  retries = [];
  retriesInFlight = 0;
  /** The keys of which one opens the database. `undefined` stands for no encryption. */
  keys = [undefined];
  /** Whether the database had a key from its first opening on. */
  isAlwaysEncrypted = false;
  /** The option `history`. */
  history;
  /** The schema version, once the tables exist and if the run has upgrades. */
  upgrades;
  /** Changes the table `Drafts`, if the run has one. */
  administrator;
  /** Restores a backup during faults, if the run does that. */
  restores;
  /** Set while the storage has a quota. */
  quota;
  /** Whether a burst may exhaust the memory. */
  isOverloaded = false;
  /** The first thing that went wrong. */
  failure;
  /** True while the tables are created, and during audits. No fault may be injected then. */
  isCalm = true;
  /** Whether a fault was injected since the last audit. */
  isDisturbed = false;
  /** All instances crash when so many more storage calls have begun. */
  callsUntilCrash = Number.POSITIVE_INFINITY;
  /** Whether reads are failing, or may still time out. */
  hasReadFaults = false;
  /** When the last read that was delayed, failed or hung by read-faults.mjs ends or times out. */
  faultyReadsEndMs = Number.NEGATIVE_INFINITY;
  isStopped = false;
  trace = [];
  /** How often the run has reached each situation that it is meant to test. */
  coverage = {};
  /** Overrides the options that `open()` draws. */
  options = {};
  #opened = 0;
  #labels = 0;
  #tasks = new Set();
  /** The functions that end the current outages. */
  #outages = new Set();
  /** With relaxed durability, what was known at this moment is stored. */
  #flushed = 0;

  constructor(Deployment, seed, forced) {
    this.seed = seed;
    this.random = generator(Math.imul(seed + 1, 0x9e3779b1));
    this.config = configOf(seed, this.random, Deployment, forced);
    this.has = this.config.has;
    this.can = Object.fromEntries(Deployment.capabilities.map((name) => [name, true]));
    this.ledger = new Ledger(this);
    this.deployment = new Deployment(this);
    this.compression = new Compression(this);
  }

  /** A random instance that can be sent a request, if there is one. */
  pickInstance() {
    return this.random.pick(this.instances.filter(({ isReady }) => isReady));
  }

  /** Ends the run: processes die, and whatever is still running throws at its next step. */
  stop() {
    for (const instance of [...this.instances]) this.#end(instance);
    this.isStopped = true;
  }

  log(line) {
    if (this.isStopped) throw new ModelFailure('the run has ended');
    this.#note(line);
  }

  #note(line) {
    this.trace.push(`${(host.elapsed / 1000).toFixed(4)} ${line}`);
  }

  detail(line) {
    this.#note(`    ${line}`);
  }

  /** Ends the run with a failure. */
  report(message, cause) {
    this.failure ??= { message, cause, traced: this.trace.length };
  }

  fail(message) {
    this.report(message);
    throw new ModelFailure(message);
  }

  check(holds, message) {
    if (!holds) this.fail(message);
  }

  count(situation) {
    this.coverage[situation] = (this.coverage[situation] ?? 0) + 1;
  }

  chance(share) {
    return this.random.next() < share;
  }

  /** A label that no other write has. */
  label() {
    return `w${++this.#labels}`;
  }

  newKey() {
    return crypto.getRandomValues(new Uint8Array(32));
  }

  table(name) {
    return this.tables.find((table) => table.name === name);
  }

  /** Runs work in the background. */
  spawn(work) {
    const task = work()
      .catch((error) => this.report(error.message, error))
      .finally(() => this.#tasks.delete(task));
    this.#tasks.add(task);
  }

  async joinTasks() {
    while (this.#tasks.size > 0) await Promise.all(this.#tasks);
  }

  /** From now on requests may fail. */
  disturb() {
    this.isDisturbed = true;
    for (const instance of this.instances) instance.isDisturbed = true;
  }

  /** Lets the storage fail in one of these ways. Returns a function that ends that. */
  beginOutage(kinds, inject = (kind) => this.deployment.inject(kind)) {
    const kind = this.random.pick(kinds);
    this.log(`the storage is ${kind}`);
    this.disturb();
    const heal = inject(kind);
    const end = () => {
      if (!this.#outages.delete(end)) return;
      this.detail(`the storage is not ${kind} any more`);
      heal();
    };
    this.#outages.add(end);
    return end;
  }

  async endFaults() {
    this.isCalm = true;
    this.callsUntilCrash = Number.POSITIVE_INFINITY;
    for (const end of this.#outages) end();
    await this.deployment.heal();
  }

  /** Whether a budget has rejected a request before its execution. That needs no fault. */
  isOverBudget({ name, message }) {
    if (name !== 'ServiceUnavailable') return false;
    if (this.quota && message.includes('The storage is full')) this.count('rejections for space');
    else if (this.isOverloaded && message.includes('Not enough memory')) this.count('rejections for memory');
    else return false;
    return true;
  }

  /** To be called when a storage call begins. It may crash all instances. */
  noteStorageCall(what) {
    if (this.callsUntilCrash-- === 0) this.crashAll(`at ${what}`);
  }

  /** Takes in a batch that the application's stream handler has processed. */
  onStream({ Records }) {
    for (const record of Records) {
      const table = this.table(record.eventSourceARN.split('/')[1]);
      if (table?.handled) noteHandled(this, table, record);
    }
  }

  /** Starts a process, with options that may differ from the last one's. Returns undefined if a fault prevents that. */
  async open(regions = this.config.regions) {
    const { has, random } = this;
    // A response that arrived just before a crash reaches the model just after it.
    if (has.relaxed && this.instances.length === 0) this.#noteProcessEnd();
    const latencyMs = has.latency ? random.pick([undefined, [1, 20], [10, 10]]) : undefined;
    const options = {
      name: 'db',
      seed: this.seed,
      durability: has.relaxed ? 'relaxed' : 'strict',
      ...((has.smallCache || has.readFaults) && { cacheBytes: random.pick([0, 30_000]) }),
      ...(has.hotRows && { cacheBytes: random.pick(CACHE_SIZES) }),
      ...this.compression.options(),
      ...(has.bursts && this.deployment.canLimitMemory && { memoryLimitBytes: random.pick(MEMORY_LIMITS) }),
      ...(latencyMs && { cluster: { network: { latencyMs } } }),
      ...(this.history && { history: this.history }),
      ...this.upgrades?.options(),
      ...this.options,
    };
    const rotates = has.keyLists && has.keyChanges && this.keys[0] !== undefined;
    // An instance that is still opening would lack the new key.
    if (rotates && this.instances.length === 0) this.keys = [this.newKey(), ...this.keys];
    for (const encryptionKey of rotates ? [this.keys] : this.keys) {
      const instance = new Instance(this, ++this.#opened);
      this.log(
        `open ${instance.name} ${regions} ${JSON.stringify({ ...options, template: undefined })}${encryptionKey ? ' with a key' : ''}`,
      );
      this.instances.push(instance);
      const { isConcurrent } = this.deployment;
      const isContested = !isConcurrent && this.instances.length > 1;
      if (isContested || regions.length < this.config.regions.length) {
        for (const one of this.instances) one.isDisturbed = one.needsReopening = true;
      }
      instance.isDisturbed ||= this.#outages.size > 0 || this.hasReadFaults || (isConcurrent && this.isDisturbed);
      const { isDone, error } = await instance.open(regions, { ...options, ...(encryptionKey && { encryptionKey }) });
      this.upgrades?.noteOpening(options, { isDone, error });
      if (isDone) {
        if (!rotates) this.keys = [encryptionKey];
        // An opening succeeds even if its rotation fails.
        else if (!instance.isDisturbed && !this.quota) this.keys = [encryptionKey[0]];
        if (instance.regions) instance.setLatency(random.pick(REGION_LATENCIES_MS));
        if (has.observers) observe(this, instance);
        return instance;
      }
      this.#end(instance);
      if (error?.reason === 'key') continue;
      if (error === UPGRADE_FAILURE) return undefined;
      const isExcused = error === undefined || (instance.isDisturbed && !['damaged', 'newer'].includes(error.reason));
      this.check(isExcused, `open failed with ${error?.reason}: ${error?.message}`);
      return undefined;
    }
    this.fail(`none of the ${this.keys.length} possible keys opens the database`);
  }

  async flush(instance) {
    const start = tick();
    const outcome = await instance.flush();
    if (outcome.isDone && !instance.needsReopening) this.noteStored(start);
    return outcome;
  }

  noteStored(moment) {
    this.#flushed = Math.max(this.#flushed, moment);
  }

  async close(instance) {
    this.log(`close ${instance.name}`);
    const { isDone } = await instance.close();
    if (isDone) this.noteStored(tick());
    this.#end(instance);
  }

  async closeAll() {
    for (const instance of [...this.instances]) await this.close(instance);
  }

  /** Closes all instances, crashes them, or does neither. */
  async interrupt() {
    await this.random.pick([() => this.closeAll(), () => this.crashAll(), () => {}])();
  }

  crash(instance, where = '') {
    this.log(`crash ${instance.name} ${where}`);
    this.#end(instance);
  }

  crashAll(where) {
    for (const instance of [...this.instances]) this.crash(instance, where);
  }

  #end(instance) {
    if (!instance.isAlive) return;
    instance.kill();
    this.instances = this.instances.filter((other) => other !== instance);
    this.#noteProcessEnd();
  }

  #noteProcessEnd() {
    if (this.has.relaxed) for (const part of [this.ledger, this.restores, ...this.tables]) part?.forgetAfter(this.#flushed);
    const isQuiet = this.instances.length === 0 && !this.deployment.isConcurrent;
    for (const table of this.tables) {
      // A write to a global table may be stored in one region only, and reach the others at any later time.
      if (isQuiet && table.kind === 'LOCAL') for (const register of table.registers) register.settle();
    }
  }
}
