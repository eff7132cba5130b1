// Worker isolates that share a database in R2 or S3. Each call is a request of its own, which may be cancelled at any time.

import { scaled } from '../../../support/scale.mjs';
import { Isolate } from '../../shared/hosts/compute.mjs';
import { capabilitiesOf } from '../config.mjs';
import { SharedDeployment } from '../shared-deployment.mjs';

await Isolate.install();

export default class Worker extends SharedDeployment {
  static seeds = scaled([0, 1, 2, 7], 10);
  static capabilities = capabilitiesOf('worker', { untested: ['regions', 'cluster', 'upgrades', 'clockChanges'] });
  static features = { ...SharedDeployment.features, cancellations: 0.8, observers: 0 };
  /** Waiting requests poll, which makes these expensive. */
  static optInScenarios = ['quotas', 'bursts'];
  static scenarioCoverage = super.scenarioCoverage.filter((situation) => situation !== 'rejections for space');

  /** docs/preview/shared-stores.md has this limit. */
  awaitedCalls = ['fork', 'snapshot'];
  worksOnlyInRequests = true;
  isRequestScoped = true;

  constructor(world) {
    // Waiting requests poll, which makes long stalls expensive.
    super(world, { services: ['r2', 'r2', 's3'], stallMs: 2_000 });
  }

  newHost() {
    const { config, has } = this.world;
    // The free plan's 50 calls to S3 do not cover scans, compactions and retries. A small segment is a 64th of a real one.
    return new Isolate({ isFreePlan: config.service === 'r2', subrequestFactor: has.smallSegments ? 64 : 1 });
  }

  cancellation() {
    const { has, random } = this.world;
    return has.cancellations && this.strikes(0.12) ? random.below(random.pick([4, 16, 100])) : undefined;
  }
}
