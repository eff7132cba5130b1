// `Snowglobe.open()` on a `DurableObjectStorage`, in the application's own class. Its engine is evicted at any moment, while its clients, live
// queries and subscriptions stay valid.

import { scaled } from '../../../support/scale.mjs';
import { never } from '../../cloudflare/simulated-instance.mjs';
import { currentBuild } from '../../cloudflare/simulated-isolate.mjs';
import { SimulatedObject } from '../../cloudflare/simulated-object.mjs';
import { load } from '../../support/compiled.mjs';
import { capabilitiesOf } from '../config.mjs';
import { Deployment } from '../deployment.mjs';
import { evictBusyEngines, evictIdleEngines, freeAllEngines } from '../objects/engines.mjs';
import { limitSpace, valuesOf } from '../objects/storage.mjs';

const { DurableObjectStorage, Snowglobe } = await load('entries/node.js');

/** A class that does not extend `SnowglobeObject`. */
const build = { ...currentBuild, ObjectHost: { start() {} }, watchRemovals() {} };

export default class OwnClass extends Deployment {
  static seeds = scaled([0, 2, 3, 7], 8);
  /** 143 evicts the engine between the start of a journal write and that of a checkpoint. In 172, the reload for a TTL fails. */
  static regressionSeeds = [143, 172];
  /** In 479174, a session notifies its watchers before it has noticed the eviction of its engine. */
  static callOrderSeeds = [...scaled([0], [0, 1]), 479174];
  static capabilities = [
    ...capabilitiesOf('directory', {
      untested: ['outages', 'regions', 'cluster', 'backups', 'keyChanges', 'upgrades', 'clockChanges', 'snapshots'],
    }),
    'freshReads',
  ];
  static features = { relaxed: 0.5, observers: 0.9, crashes: 0.3, restarts: 0.3, checkpoints: 0.2, manyItems: 0.03 };

  #object = new SimulatedObject(() => ({}), { build, hasSqlite: this.world.chance(0.5) || this.world.has.quotas === true });
  /** So many of the next storage calls are followed by an eviction, at random. */
  #evictions = 0;
  #isDown = false;
  #name;

  steps = {
    evictIdle: { weight: 6, run: evictIdleEngines },
    evictBusy: { weight: 10, run: ({ random }) => (this.#evictions = 1 + random.below(4)) },
    migrateLayout: { weight: 2, needs: 'layoutMigrations', run: (world) => this.#migrateLayout(world) },
  };

  constructor(world) {
    super(world);
    world.config.hasSqlite = this.#object.hasSqlite;
    this.#object.fault = (operation) => {
      world.noteStorageCall(operation);
      if (world.chance(0.2) && this.#evictions-- > 0) void evictBusyEngines(world);
      return this.#isDown ? 'error' : undefined;
    };
  }

  open(_instance, options) {
    void this.#object.call(never);
    this.#name = options.name;
    return Snowglobe.open({ ...options, storage: new DurableObjectStorage(this.#object.instance.ctx.storage) });
  }

  /** It runs beside the requests, and a crash ends it. */
  #migrateLayout(world) {
    if (!this.#object.hasSqlite || this.#object.instance?.isAlive !== true) return;
    const migrated = new DurableObjectStorage(this.#object.instance.ctx.storage).migrateLayout(this.#name);
    migrated.catch(({ reason, message }) => reason === 'full' || world.report(`migrateLayout() failed: ${message}`));
  }

  /** The model sees responses before the output gate, so a crash must keep the writes that it would have waited for. */
  crash() {
    this.#object.reset('late crash');
  }

  /** For the record of background work, which needs only the kind `'down'`. */
  inject() {
    this.#isDown = true;
    return () => (this.#isDown = false);
  }

  /** An eviction can interrupt the last commit. */
  outcomeOf(error, instance, { what }) {
    return ['flush', 'close'].includes(what) && instance.isDisturbed && /evicted/.test(error.message)
      ? 'unknown'
      : super.outcomeOf(error, instance);
  }

  /** An object does not expect its limit to change while it runs. */
  limitSpace(freeBytes) {
    limitSpace([this.#object], freeBytes);
    this.world.crashAll();
  }

  storedValues() {
    return valuesOf([this.#object]);
  }

  stop() {
    freeAllEngines();
  }
}
