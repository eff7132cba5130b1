// A spread database, whose objects split as its items grow. Each registers its own subscription, so `onStream()` is always there.

import { scaled } from '../../../../support/scale.mjs';
import { host } from '../../../model/host.mjs';
import DurableObject from './object.mjs';

/** A child asks its parent whether it may start once a minute, so each generation takes that long. */
const SETTLE_MS = 70_000;

export default class Spread extends DurableObject {
  static seeds = scaled(2, 50);
  /** The closed stream shard of a parent expires while `onGap` fails. */
  static regressionSeeds = [12047];
  without = ['remove', 'toggleSubscription', 'split', 'drop'];
  padding = 'x'.repeat(600);

  constructor(build) {
    super(build);
    this.namespace.members.splitBytes = 4_000;
  }

  get isSplit() {
    return this.namespace.objects.length > 1;
  }

  settle(healthy) {
    return host.sleep(SETTLE_MS * (healthy.length > 0 ? this.namespace.objects.length : 1));
  }
}
