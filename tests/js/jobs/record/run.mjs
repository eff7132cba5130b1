// One scenario on one deployment of the model, without its random features, faults and latencies.

import assert from 'node:assert/strict';
import { ArchiveModel } from '../../model/archive.mjs';
import { host } from '../../model/host.mjs';
import { switches } from '../../model/patches.mjs';
import { World } from '../../model/world.mjs';
import { duration, Recorder, unrecorded } from './recorder.mjs';

/** This selects SQLite, a local volume on Linux, adapters with `append()`, and a page instead of a worker. */
const FIXED_RANDOM = { next: () => 0.25, below: () => 0, pick: ([first]) => first };
const REQUEST_TIMEOUT_MS = 600_000;

/** A call and the kind of its key, such as `put segment`. */
function labelOf(call) {
  if (call.startsWith('a transaction')) return 'transaction';
  const [method, key = ''] = call.split(/[ ,]/);
  const kind = key.split('/').findLast((part) => /^[a-z]*[g-z][a-z]*$/.test(part));
  return kind === undefined ? method : `${method} ${kind}`;
}

function worldOf(Deployment, features) {
  class Fixed extends Deployment {
    constructor(world) {
      const has = { webLocks: true, ...features };
      Object.assign(world.config, { has, scenario: undefined, regions: world.config.regions.slice(0, 1) });
      super(Object.assign(world, { has, random: FIXED_RANDOM }));
    }
  }
  return new World(Fixed, 0, {});
}

export class Run {
  recorder = new Recorder();
  isBucketDown = false;
  bucketLatencyMs = 1;
  #scenario;
  #world;
  #instance;
  bucket = new Map();
  #alarmRuns = new Map();
  #watched = new WeakSet();

  constructor(Deployment, scenario) {
    host.reset(0);
    this.#scenario = scenario;
    this.#world = worldOf(Deployment, scenario.features);
    this.deployment = this.#world.deployment;
    const { scheduler, store, namespace } = this.deployment;
    host.use(scheduler);
    if (scheduler) scheduler.draw = () => 0;
    if (store) store.pageSize = 1_000;
    if (namespace?.members.splitBytes) namespace.members.splitBytes = 40_000;
    // The model closes a crashed database to free its memory, which would add calls and timers.
    this.deployment.release = () => {};
    // The deployments that always have an archive get this run's bucket.
    ArchiveModel.prototype.optionFor = (instance) => this.#archive(instance);
    this.#world.options = { ...scenario.options, ...(scenario.needsArchive && { archive: this.#archive() }) };
    this.#watchCalls();
  }

  /** Returns the lines of the record. */
  async record() {
    let isDone = false;
    const played = this.#open()
      .then(() => this.#scenario.play(this))
      .finally(() => (isDone = true));
    const step = () => {
      this.#watchObjects();
      assert.equal(this.#instance?.overdue(REQUEST_TIMEOUT_MS), undefined, 'a request hangs');
      assert.ifError(this.#world.failure?.message);
      return isDone;
    };
    await Promise.all([played, host.run(step)]);
    this.#world.stop();
    this.recorder.dropTimers();
    await this.deployment.stop();
    return this.recorder.lines;
  }

  get instance() {
    return this.#instance;
  }

  get #objects() {
    return this.deployment.namespace?.objects ?? [];
  }

  #watchCalls() {
    const note = (call) => this.recorder.note('storage', labelOf(call));
    this.#world.noteStorageCall = note;
    this.#world.detail = (line) => line.includes('exceeds the quota') && note(line);
    this.deployment.faults?.add({ storage: note });
    // The record has the errors and timers that these would judge.
    Object.assign(this.deployment, { outcomeOf: () => 'unknown', check() {} });
    for (const level of ['warn', 'error']) console[level] = () => this.recorder.note('log', level);
  }

  #watchEvents(db) {
    if (db?.on === undefined || this.#watched.has(db)) return;
    this.#watched.add(db);
    db.on('storage', ({ state, error }) => this.recorder.note('event', error?.reason ? `${state} (${error.reason})` : state));
  }

  #watchObjects() {
    for (const object of this.#objects) {
      if (object.alarmRuns > (this.#alarmRuns.get(object) ?? 0)) {
        this.recorder.note('alarm', object === this.deployment.root ? 'root' : 'child');
      }
      this.#alarmRuns.set(object, object.alarmRuns);
      this.#watchEvents(object.instance?.host?.instance.db);
    }
  }

  #archive(instance) {
    const values = this.bucket;
    const methods = {
      get: (key) => values.get(key)?.slice(),
      list: (prefix) => [...values.keys()].filter((key) => key.startsWith(prefix)).sort(),
      put: (key, value) => void values.set(key, value),
      create: (key, value) => !values.has(key) && Boolean(values.set(key, value)),
      delete: (key) => void values.delete(key),
      batch: (deletions) => void deletions.map(({ key }) => values.delete(key)),
    };
    const wrap = (name) => async (key, value) => {
      if (instance?.isAlive === false) throw new Error('the process is gone');
      this.recorder.note('bucket', name);
      // On the caller's timer, so that an object that is reset gets no response.
      await new Promise((resolve) => unrecorded(() => setTimeout(resolve, this.bucketLatencyMs)));
      if (this.isBucketDown) throw new Error('the bucket is down');
      return methods[name](key, value);
    };
    return { storage: Object.fromEntries(Object.keys(methods).map((name) => [name, wrap(name)])) };
  }

  async #open() {
    this.#instance = await this.#world.open();
    for (const db of this.#instance.databases.values()) this.#watchEvents(db);
  }

  /** Crashes the database and opens it again. A `SnowglobeObject` gets no request, so only its alarm restarts it. */
  async restart() {
    this.#world.crashAll();
    this.recorder.dropTimers();
    await this.#open();
  }

  /** In a Durable Object, this resets the instance. */
  async limitSpace(freeBytes) {
    this.deployment.limitSpace(freeBytes);
    if (!this.#instance.isAlive) await this.restart();
  }

  /** Fails every storage call. Returns a function that ends the outage. */
  failStorage() {
    const { faults } = this.deployment;
    return faults?.add({ storage: (call) => (call === 'setAlarm' ? undefined : 'error') }) ?? this.deployment.inject('down');
  }

  /** The same for reads alone. */
  failReads() {
    const read = async (key) => {
      this.recorder.note('storage', `failed ${labelOf(`read ${key}`)}`);
      throw new Error('the read has failed');
    };
    switches.readFaults = { read, failsDirectRead: () => true };
    return () => (switches.readFaults = undefined);
  }

  /** Calls `send(db, doc)` as one request, and resolves with its result. */
  async send(send) {
    const [instance, [region]] = [this.#instance, this.#world.config.regions];
    const { value, error } = await instance.request(`${send}`, () => send(instance.db(region), instance.doc(region)));
    if (error !== undefined) throw error;
    return value;
  }

  phase(title, work) {
    return this.recorder.phase(title, work, () => this.#objects.flatMap(({ disk }) => disk.alarm?.time ?? []));
  }

  /** A phase with one request. Its outcome is the name of its error, or its result if that is a string. */
  request(title, send) {
    return this.phase(title, async () => {
      const start = host.elapsed;
      const result = await this.send(send).catch(({ name }) => name);
      const ms = host.elapsed - start;
      return `${typeof result === 'string' ? result : 'done'}${ms < 500 ? '' : ` after ${duration(ms)}`}`;
    });
  }

  /** A phase without requests. */
  idle(title, ms) {
    return this.phase(`${title}, ${duration(ms)} idle`, () => host.sleep(ms));
  }
}
