// A storage with a lock: one process at a time.

import { scaled } from '../../../support/scale.mjs';
import { DiskDeployment } from '../disk-deployment.mjs';

export default class Locked extends DiskDeployment {
  static seeds = scaled([0, 2, 3, 4, 12, 15], 64);
  static upgradeSeeds = [7, 8];
  static optInFeatures = ['damage'];
  static callOrderSeeds = scaled(3, 12);
  static coverage = [...super.coverage, 'failed writes', 'timeouts', 'dropped writes', 'crashes that lost writes'];

  constructor(world) {
    super(world, { hasLock: true });
  }
}
