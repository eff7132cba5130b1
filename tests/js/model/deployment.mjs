// The interface between the model and one way to run the database. Each file in deployments/ exports a subclass as its default, and runs in
// a process of its own, so it may replace globals. Each seed constructs one object.
//
// An instance (instance.mjs) is whatever holds a `db`: a process, a tab, an isolate, or a client of a Durable Object.

import { scaled } from '../../support/scale.mjs';
import { load } from '../support/compiled.mjs';
import { host } from './host.mjs';

/** Errors that injected faults may cause, by what they say about a write. */
const OUTCOMES = {
  InternalServerError: 'unknown',
  DatabaseClosedError: 'unknown',
  StorageError: 'unknown',
  DiskError: 'unknown',
  ServiceUnavailable: 'rejected',
};

export const bytesOf = (values) => [...values].reduce((sum, value) => sum + (value?.byteLength ?? 0), 0);

export class Deployment {
  /** A number of seeds, or a list. CI's are chosen to enable the host's own faults, and to reach `scenarioCoverage`. */
  static seeds = scaled(10, 20);
  /** Seeds that also run, because they have found a bug. */
  static regressionSeeds = [];
  /** The same with small segments. */
  static smallSegmentRegressionSeeds = [];
  /** The seeds whose upgrades meet every kind of fault: see upgrades.mjs. */
  static upgradeSeeds = [];
  /** The number of seeds for the call order workload. It is 0 if the deployment does not promise call order. */
  static callOrderSeeds = scaled(1, 2);
  /** The situations that those seeds must reach, by the names given to `world.count()`. */
  static coverage = ['overtaking requests'];
  /** The scenarios that only `MODEL_WITH` selects. */
  static optInScenarios = [];
  /** What the seeds of the main workload must reach. */
  static scenarioCoverage = ['rejections for space', 'erasures', 'refreshed row caches', 'compressed storages'];
  /** What it supports beyond tables, items, transactions, GSIs, TTL and the Streams API. config.mjs lists the names. */
  static capabilities = [];
  /** The share of seeds that have a feature, as `world.has.NAME`. Adds to the features in config.mjs, or overrides them. */
  static features = {};
  /** Features that only a canary or `MODEL_WITH` enables. They draw no random number, so adding one changes no seed. */
  static optInFeatures = [];

  /** Loads the wasm module, and whatever else a seed needs. That is real I/O, which virtual time would not wait for. */
  static async load() {
    Deployment.entry = await load('entries/node.js');
    const { engineModule } = await load('database/engine/engine.js');
    await engineModule();
  }

  /** How many instances may be alive at once. */
  maxInstances = 1;
  /**
   * If true, all instances stay usable, and a write may be applied after its instance has ended, until `heal()` resolves. If false, a
   * second instance competes for ownership: all still get requests, any of which may fail, and the next audit reopens the database.
   */
  isConcurrent = false;
  hasPartiql = true;
  /** Whether reads return the last durable state while writes fail. */
  readsDuringOutages = true;
  /** Whether a reload discards a commit that does not fit. `status()` then judges the space only by the host's figures. */
  discardsOverflow = false;
  worksOnlyInRequests = false;
  /** Whether closing all instances closes the database. */
  canClose = true;
  /** False if the engines of crashed instances stay in the memory, which all instances share here. */
  canLimitMemory = true;
  /** The calls that may see later writes, so that a burst has to await them. */
  awaitedCalls = [];
  /** Adds to the steps in steps.mjs, or replaces them. A step that can make requests fail calls `world.disturb()`. */
  steps = {};
  /**
   * For a fake host with an event loop of its own, which replaces that of host.mjs: `now` is its wall clock, `sleep(ms)` is a timer that
   * belongs to no instance, and `step()` drains the microtasks and runs the next event.
   */
  scheduler;

  /** It may draw from `world.random`, and change `world.has`. What it adds to `world.config` is printed with the trace. */
  constructor(world) {
    this.world = world;
  }

  /** Resolves with a database in `options.region`, or with the result of `openRegions(regions)`. It does not run inside `send()`. */
  open(_instance, _options, _regions) {
    throw new TypeError(`${this.constructor.name} must implement open()`);
  }

  /**
   * Runs each call of an open database. `request.what` describes it, and `request.abandon()` says that it will get no response. `request`
   * is undefined for the synchronous calls that start and stop observers: then `call` must run at once.
   */
  send(_instance, call, _request) {
    return call();
  }

  /** Calls `use` with the `Database` that serves an instance. It runs inside `send()`. */
  withDatabase(instance, use) {
    return use(instance.db(this.world.config.regions[0]));
  }

  flush(db, _instance) {
    return db.flush();
  }

  compact(db, _instance) {
    return db.compact();
  }

  verify(db, _instance) {
    return db.verify();
  }

  storageStats(db) {
    return db.storageStats();
  }

  close(db, _instance) {
    return db.close();
  }

  /**
   * Ends an instance, also one that has closed or failed to open. To crash one, call `world.crash()`. A host that calls
   * `world.noteStorageCall()` is also crashed in the middle of its work.
   */
  crash(_instance) {}

  /** Frees the memory of a database whose instance has ended. */
  async release(db, _instance) {
    await db.close();
  }

  /** Makes the storage `'full'`, `'down'`, `'flaky'` or `'slow'`, and returns a function that ends that. Needs the capability `outages`. */
  inject(_kind) {
    throw new TypeError(`${this.constructor.name} must implement inject()`);
  }

  /** Called instead of `inject('full')` when a lasting fault fills the storage of a deployment without the capability `outages`. */
  noteFullStorage() {}

  /** Called before the data for a quota is written. */
  prepareQuota() {}

  /** Sets the quota to the bytes in use plus `freeBytes`. */
  limitSpace(_freeBytes) {
    throw new TypeError(`${this.constructor.name} must implement limitSpace()`);
  }

  /** What a custom adapter throws at its quota. */
  quotaError() {
    return new this.constructor.entry.StorageError('full', 'the quota is exceeded');
  }

  /** The bytes of all values or files in the storage. */
  storedValues() {
    throw new TypeError(`${this.constructor.name} must implement storedValues()`);
  }

  contains(text) {
    const views = [...this.storedValues()].filter(ArrayBuffer.isView);
    return views.some(({ buffer, byteOffset, byteLength }) => Buffer.from(buffer, byteOffset, byteLength).includes(text));
  }

  /**
   * Lets hours or months pass, and resolves with whether the database could work meanwhile, without a request. By default the machine sleeps,
   * because heartbeats and polls would make that time expensive.
   */
  async passTime(ms) {
    host.moveClock(ms);
    return false;
  }

  /** Lets time pass in which the host runs nothing. */
  pause(ms) {
    return this.passTime(ms);
  }

  /** Ends the engines of a database without unstored changes. */
  closeDatabase() {
    return this.world.closeAll();
  }

  /** Ends its own faults before an audit, and resumes paused instances. No fault may be injected while `world.isCalm`. */
  async heal() {}

  /** Resolves when its background work has caught up, before an audit compares anything. */
  async quiesce() {}

  /** What an error says about a write: `'unknown'` or `'rejected'`. Undefined fails the seed. */
  outcomeOf(error, instance, _request) {
    return instance.isDisturbed ? OUTCOMES[error.name] : undefined;
  }

  /** Its own checks at the end of each audit. */
  async audit(_instance) {}

  /** Its own checks after the last audit. They may close or destroy the database. */
  async finish(_instance) {}

  /** Cleans up after a seed, also after one that has failed. */
  stop() {}
}
