// A storage without a lock: processes take the database from each other.

import { scaled } from '../../../support/scale.mjs';
import { DiskDeployment } from '../disk-deployment.mjs';

export default class Fenced extends DiskDeployment {
  static seeds = scaled([0, 2, 3, 4, 7], 70);
  static upgradeSeeds = [7, 8];
  static features = { ...DiskDeployment.features, regions: 0.3, relaxed: 0.1, interruptions: 0.7 };
  static optInFeatures = ['lateWrites', 'damage'];
  lacksLock = true;

  constructor(world) {
    super(world, { hasLock: false });
  }
}
