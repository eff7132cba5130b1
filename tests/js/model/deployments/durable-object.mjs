// A `SnowglobeObject` without `spread`.

import { scaled } from '../../../support/scale.mjs';
import { capabilitiesOf } from '../config.mjs';
import { host } from '../host.mjs';
import { ObjectDeployment } from '../objects/object-deployment.mjs';
import { PRODUCTS } from '../objects/template.mjs';
import { Wakes } from '../objects/wakes.mjs';
import { switches } from '../patches.mjs';
import { clientOf } from '../steps.mjs';

export default class DurableObject extends ObjectDeployment {
  static seeds = scaled([0, 5, 7], 15);
  /** A checkpoint meets a lasting read fault. A reload fails while `onStream()` waits for it. A transaction is rolled back between a check and its write. */
  static regressionSeeds = [126, 1009, 2004];
  /** In 4000921, the read of a TTL sweep hangs through two alarms. */
  static smallSegmentRegressionSeeds = [4000921];
  static capabilities = [
    ...super.capabilities,
    ...capabilitiesOf('object', {
      untested: ['cluster', 'encryption', 'keyChanges', 'upgrades', 'clockChanges', 'snapshots', 'liveScans', 'subscriptions'],
    }),
    'freshReads',
  ];
  static features = { ...super.features, rollbacks: 0.6, history: 0 };
  static scenarioCoverage = [...super.scenarioCoverage, 'continued engines'];

  steps = {
    ...this.steps,
    ...new Wakes(this.world, this.root).steps,
    rollBack: { weight: 4, needs: 'rollbacks', run: (world, instance) => this.#rollBack(world, instance) },
  };

  /** With a seed, every wake loads. */
  open(instance, options) {
    return super.open(instance, this.world.has.keptEngines ? { ...options, seed: undefined } : options);
  }

  /** The network reorders the requests of a connection, so call order holds only for `this.db`. */
  withDatabase(_instance, use) {
    return this.root.callUntilReset(({ instance }) => use(instance.db));
  }

  /** Writes in a `ctx.storage.transaction()` that fails. Nothing may ever show that write. */
  #rollBack(world, instance) {
    if (!this.root.isIdle) return;
    const client = clientOf(world, instance, world.table(PRODUCTS));
    const Item = client.item(client.key());
    world.detail(`${Item.id}=${Item.label} is rolled back`);
    // A write that fails has an unknown outcome, and may be stored after the transaction.
    const put = ({ doc }) =>
      doc.put({ TableName: PRODUCTS, Item }).catch(() => client.table.begin(client.region, Item.id, Item));
    this.spawnIn(this.root, (host, object) => object.rollBack(() => put(host.instance)));
  }

  check(object) {
    super.check(object);
    // A read in flight has a deadline, and may belong to a checkpoint or to `onStream()` instead of a request.
    if (host.elapsed - Math.max(this.faults.storageFaultMs, this.world.faultyReadsEndMs) <= 250) return;
    // Injected delays of reads and aborts use the object's timers.
    if (this.world.has.callOrder || this.world.hasReadFaults) return;
    // A write that hangs has a deadline.
    if (switches.writeFaults !== undefined) return;
    if (object.isIdle && object.timers > 0) this.world.report('an idle object has a timer, and cannot hibernate');
  }
}
