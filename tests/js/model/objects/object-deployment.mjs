// A `SnowglobeObject`, with or without `spread`. Each instance of the model is an isolate of a Worker that uses `connect()`.

import { SimulatedNamespace } from '../../cloudflare/simulated-namespace.mjs';
import { audit } from '../audit.mjs';
import { capabilitiesOf } from '../config.mjs';
import { Deployment } from '../deployment.mjs';
import { host } from '../host.mjs';
import { Ledger } from '../ledger.mjs';
import { clientOf, STEPS, traffic } from '../steps.mjs';
import { ApplicationAlarm, StreamHandler } from './application.mjs';
import { evictIdleEngines, freeAllEngines } from './engines.mjs';
import { Faults } from './faults.mjs';
import { limitSpace, valuesOf } from './storage.mjs';
import { PRODUCTS, Template } from './template.mjs';

const HOUR_MS = 3_600_000;
/** Retries back off to an hour. */
const BACKGROUND_MS_MAX = 3 * HOUR_MS;

/** A later alarm is for housekeeping, such as trimming a stream after a day. */
const hasAlarm = ({ disk }) => disk.alarm?.time < host.now + BACKGROUND_MS_MAX;

/** The calls of one turn and one connection, which share an RPC for each shard. */
function batchedCalls(world) {
  const { pick, below } = world.random;
  const [instance, tables] = [world.pickInstance(), world.tables.filter(({ name }) => name !== 'Blobs')];
  for (let count = 2 + below(9); count > 0; count -= 1) {
    const [client, method] = [
      clientOf(world, instance, pick(tables)),
      pick(['put', 'putIfAbsent', 'update', 'delete', 'get', 'get']),
    ];
    if (client?.isConnected) world.spawn(() => client[method]());
  }
}

export class ObjectDeployment extends Deployment {
  static capabilities = [...capabilitiesOf('spread', { untested: ['encryption', 'clockChanges'] }), 'onStream'];
  static features = {
    resets: 0.6,
    evictions: 0.6,
    lostMessages: 0.6,
    deployments: 0.5,
    alarms: 0.6,
    slowHandlers: 0.5,
    writingHandler: 0.3,
    encryptionKey: 0.15,
    checkpoints: 0.1,
    manyItems: 0.03,
  };

  maxInstances = 2;
  isConcurrent = true;
  canClose = false;
  #template = new Template(this.world);
  #handler = new StreamHandler(this.world);
  #alarm;
  #checkedDisks = new WeakSet();
  encryptionKey = this.world.has.encryptionKey && this.world.newKey();

  steps = {
    batchedCalls: { weight: 4, run: batchedCalls },
    crashAtStorageCall: { weight: 4, needs: 'resets', run: () => this.faults.add(this.faults.reset()) },
    resets: { weight: 3, needs: 'resets', run: () => this.faults.addForAWhile(this.faults.resets()) },
    fatalOutage: { ...STEPS.fatalOutage, run: (world) => this.#fatalOutage(world) },
    reset: { weight: 2, needs: 'resets', run: () => this.#reset([this.pickObject()]) },
    evictIdle: { weight: 3, needs: 'evictions', run: evictIdleEngines },
    evictBusy: { weight: 2, needs: 'evictions', run: () => this.faults.add(this.faults.eviction()) },
    closeDatabase: { weight: 1, needs: 'evictions', run: () => this.#closeDatabase() },
    loseMessages: { weight: 4, needs: 'lostMessages', run: () => this.faults.addForAWhile(this.faults.lossyNetwork()) },
    deploy: { weight: 2, needs: 'deployments', run: () => this.#deploy() },
    migrateLayout: { weight: 3, needs: 'layoutMigrations', run: () => this.#migrateLayout() },
    setAlarm: { weight: 5, needs: 'alarms', run: () => this.spawnIn(this.root, (_, instance) => this.#alarm.set(instance)) },
    // Around the recovery alarm, and the eviction of an idle object.
    pause: { weight: 4, run: ({ random }) => host.sleep(random.pick([1_000, 9_000, 15_000, 120_000])) },
  };

  constructor(world) {
    super(world);
    const { pick, next } = world.random;
    const config = Object.assign(world.config, {
      hasSqlite: world.chance(0.6) || world.has.quotas === true,
      idleMs: pick([10_000, 140_000]),
      networkMs: pick([1, 10, 40]),
      handlerFailures: pick([0, 0.2, 0.6]),
      stream: { batchSize: world.has.manyItems ? 500 : pick([1, 3, 100]), bisectBatchOnFunctionError: world.chance(0.5) },
    });
    const members = {
      template: this.#template.tables,
      stream: config.stream,
      storageLayout: world.has.layoutMigrations ? 'key-value' : undefined,
      onStream: (event, instance) => instance.busy(() => this.#handler.handle(event, instance)),
      onAlarm: () => this.#alarm.handle(this.root.instance),
    };
    this.namespace = new SimulatedNamespace(members, (object) => {
      Object.assign(object, { hasSqlite: config.hasSqlite, idleMs: config.idleMs, check: () => this.check(object) });
      if (world.has.smallSlices) object.checkpointLimits = { mergedBytes: 8_000, deletedBytes: 64_000 };
      if (!config.hasSqlite) object.latency = () => pick([0, 0, 3, 50]);
    });
    this.namespace.latencyMs = () => next() * config.networkMs;
    this.root = this.namespace.root;
    this.faults = new Faults(world, this.namespace);
    this.#alarm = new ApplicationAlarm(world, this.root);
  }

  async open(_instance, options) {
    this.namespace.members.options = { ...options, encryptionKey: this.encryptionKey };
    const db = this.namespace.connect();
    if (this.world.table(PRODUCTS) === undefined) await this.#template.register(db);
    return db;
  }

  pickObject() {
    return this.world.random.pick(this.namespace.stored);
  }

  /** Calls a method of the application's class in the background. It may fail only after a fault. */
  spawnIn(object, method) {
    const { world } = this;
    world.spawn(() =>
      object.callUntilReset(method).catch(({ message }) => world.check(world.isDisturbed, `${object.id} failed: ${message}`)),
    );
  }

  /** Calls a method of `this.db` by RPC, which keeps only the message of an error. */
  #callDatabase(method) {
    return this.root
      .callUntilReset(({ instance }) => instance.db[method]())
      .catch((cause) => {
        throw Object.assign(new Error(cause.message, { cause }), { name: 'InternalServerError' });
      });
  }

  flush() {
    return this.#callDatabase('flush');
  }

  compact() {
    return this.#callDatabase('compact');
  }

  verify() {
    return this.#callDatabase('verify');
  }

  storageStats() {
    return this.#callDatabase('storageStats');
  }

  /** A connection holds no resources. */
  close() {}

  release() {}

  /** The crash before the last audit includes the objects. */
  crash() {
    if (this.world.isCalm) for (const object of this.namespace.objects) object.reset();
  }

  inject(kind) {
    return this.faults.outage(kind === 'full' && this.world.quota ? 'down' : kind);
  }

  /** An object does not expect its limit to change while it runs. */
  limitSpace(freeBytes) {
    limitSpace(this.namespace.objects, freeBytes);
    this.#reset(this.namespace.objects);
  }

  storedValues() {
    return valuesOf(this.namespace.objects);
  }

  async passTime(ms) {
    await host.sleep(ms);
    return true;
  }

  pause(ms) {
    host.moveClock(ms);
    // A request may arrive before the overdue alarms.
    host.schedule(() => this.namespace.objects.forEach((object) => void object.followClock()), 1_000);
  }

  closeDatabase() {
    this.#reset(this.namespace.stored);
  }

  #reset(objects) {
    this.world.disturb();
    for (const object of objects) object.reset();
  }

  /** Whatever an object does in memory while its writes fail, none of it is ever stored. */
  async #fatalOutage(world) {
    const victim = this.pickObject();
    traffic(world);
    STEPS.ledgerTraffic.run(world);
    await host.sleep(world.random.next() * 3 * world.config.networkMs);
    const end = this.faults.add({
      storage: (operation, object) => (object === victim && operation === 'put' ? 'error' : undefined),
    });
    await host.sleep(world.random.next() * 8_000);
    victim.reset();
    end();
  }

  #closeDatabase() {
    this.world.disturb();
    this.spawnIn(this.pickObject(), ({ instance }) => instance.db.close());
  }

  /** The first step deploys a class that permits it. */
  #migrateLayout() {
    const { world, namespace } = this;
    if (!world.config.hasSqlite) return;
    if (namespace.members.storageLayout !== undefined) {
      namespace.members.storageLayout = undefined;
      return this.#reset(namespace.objects);
    }
    const fail = ({ message }) => world.check(world.isDisturbed || /full/.test(message), `migrateLayout() failed: ${message}`);
    world.spawn(() => namespace.db.migrateLayout().catch(fail));
  }

  /** A deployment is gradual: objects that keep running have the previous template. */
  #deploy() {
    const { world, namespace } = this;
    this.#template.addIndex();
    namespace.members.template = this.#template.tables;
    for (const object of namespace.objects) {
      const delayMs = world.random.pick([0, 0, 2_000]);
      world.spawn(() => host.sleep(delayMs).then(() => this.#reset([object])));
    }
  }

  /** Runs whenever an object yields to the event loop. */
  check(object) {
    // A call that is too deep is not sent, and the package may send it again.
    const excused = ['depth', 'storageBytes'];
    // If a read hangs while an object starts, the host resets it before the read's deadline.
    if ('hung reads' in this.world.coverage) excused.push('blockedMs');
    const limit = object.exceeded.find((name) => !excused.includes(name));
    if (limit !== undefined) this.world.report(`${object.id} has exceeded its limit ${limit}`);
    this.#alarm.check();
    if (!this.#checkedDisks.has(object.disk)) this.#checkOwed();
    this.#checkedDisks.add(object.disk);
  }

  #checkOwed() {
    if (this.namespace.objects.some(hasAlarm)) return;
    const owed = this.#alarm.owed ?? this.#handler.owed;
    if (owed !== undefined) this.world.report(`no alarm is stored, but work remains: ${owed}`);
  }

  async heal() {
    await this.faults.end();
    await this.world.joinTasks();
    // Background work may have to wait for space.
    await (this.world.quota ? host.sleep(60_000) : this.quiesce());
  }

  /** Sends no request: alarms must finish all work, and then end. While faults last, every retry may fail. */
  async quiesce({ hasFaults = false } = {}) {
    const isWorking = (object) => hasAlarm(object) || !object.isIdle || object.timers > 0;
    for (const start = host.elapsed; ; await host.sleep(5_000)) {
      const object = this.namespace.objects.find(isWorking);
      if (object === undefined) return this.#checkOwed();
      if (host.elapsed - start < BACKGROUND_MS_MAX) continue;
      if (hasFaults) return;
      const { id, disk, alarmRuns, timers } = object;
      this.world.fail(`${id} has ${timers} timers, and alarm ${alarmRuns + 1} in ${disk.alarm?.time - host.now} ms`);
    }
  }

  audit(instance) {
    return this.#template.audit(instance);
  }

  /** `destroy()` interrupts handlers and alarms, and leaves nothing. The next request finds a new database. */
  async finish(instance) {
    const { world, namespace } = this;
    await this.#checkHibernation();
    // A handler that writes afterwards would create a database.
    world.has.writingHandler = false;
    await this.#work();
    world.log('destroy');
    Object.assign(world, { tables: [], ledger: new Ledger(world), administrator: undefined });
    this.#alarm.waive();
    await this.destroy();
    await this.quiesce({ hasFaults: true });
    await this.heal();
    const left = namespace.objects.find(({ disk }) => disk.values.size > 0 || disk.alarm !== undefined);
    world.check(
      left === undefined,
      `destroy() has left [${[...(left?.disk.values.keys() ?? [])]}] and the alarm ${left?.disk.alarm?.time} in ${left?.id}`,
    );

    this.#handler = new StreamHandler(world);
    await this.#template.register(instance.db(world.config.regions[0]));
    await world.ledger.create(instance);
    await this.#work();
    await audit(world);
  }

  async #checkHibernation() {
    const { objects } = this.namespace;
    for (const object of objects) object.alarmRuns = 0;
    // PITR history expires after 35 days, and obsolete data is erased within another 30.
    await host.sleep(65 * 24 * HOUR_MS);
    // Each slice of a cleanup takes an alarm.
    const { smallSlices, smallSegments } = this.world.has;
    const runsMax = 20 * (smallSlices ? 10 : 1) * (smallSegments ? 10 : 1);
    const awake = objects.find(({ disk, instance, alarmRuns }) => disk.alarm || instance || alarmRuns > runsMax);
    this.world.check(awake === undefined, `${awake?.id} has no work, and does not rest: ${awake?.alarmRuns} alarms`);
  }

  async #work() {
    const { world } = this;
    world.isCalm = false;
    traffic(world);
    this.steps.setAlarm.run();
    await world.joinTasks();
    world.isCalm = true;
  }

  destroy() {
    return this.root.callUntilReset((object) => object.destroy());
  }

  stop() {
    for (const object of this.namespace.objects) object.restore({ values: [] });
    freeAllEngines();
    return this.root.settle();
  }
}
