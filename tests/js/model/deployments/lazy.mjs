// Handles of `Snowglobe.lazy()`. With `queues`, the workload starts while the database is still opening.

import { scaled } from '../../../support/scale.mjs';
import { DiskDeployment } from '../disk-deployment.mjs';

export default class Lazy extends DiskDeployment {
  static seeds = scaled([0, 1, 2], 12);
  /** `db.cluster` is synchronous, and needs an open database. */
  static capabilities = DiskDeployment.capabilities.filter((name) => name !== 'regions' && name !== 'cluster');
  static features = { ...super.features, queues: 0.8 };
  static scenarioCoverage = ['queued requests'];
  /** In 3800449, a root is stored during an outage, while a new live query waits for blocks. */
  static smallSegmentRegressionSeeds = [3800449];

  #latest;

  constructor(world) {
    super(world, { hasLock: true });
  }

  openDatabase(options, instance) {
    const db = this.constructor.entry.Snowglobe.lazy(options);
    // The model takes an upgrade for complete, and a key for valid or rotated, when the opening has resolved.
    if (!this.world.has.queues || this.world.has.upgrades || this.world.keys.length > 1) return db.ready();
    const opening = db.ready().catch((error) => {
      if (!instance.isAlive || instance.isClosing) return;
      if (!instance.isDisturbed) this.world.report(`the opening failed with ${error.name}: ${error.message}`, error);
      instance.needsReopening = true;
    });
    instance.opening = opening.then(() => {
      instance.opening = undefined;
    });
    this.#latest = instance;
    return db;
  }

  send(instance, call) {
    if (instance.opening) this.world.count('queued requests');
    return call();
  }

  async heal() {
    await super.heal();
    if (this.#latest?.isAlive) await this.#latest.opening;
  }
}
