// Processes or Lambda environments that share a database in S3, R2, Deno KV, a custom storage or a chained store.

import { scaled } from '../../../support/scale.mjs';
import { ID_TABLE } from '../../../support/storage.mjs';
import { Lambda, Process } from '../../shared/hosts/compute.mjs';
import { BUDGET_COVERAGE, Budgets } from '../budgets/workload.mjs';
import { capabilitiesOf } from '../config.mjs';
import { host } from '../host.mjs';
import { raceHandlers, raceUpgrades } from '../leases.mjs';
import { switches } from '../patches.mjs';
import { SharedDeployment } from '../shared-deployment.mjs';

// patches.mjs does not change another build.
if (process.env.MODEL_BUILD) host.installImmediates();

/** The limit of the log, which patches.mjs divides. */
const LOG_SLOTS = 128;
const DIVISOR = 32;
/** Twice the limit and a root, for each of the two checkpoints whose slots are retained. */
const SLOTS_MAX = 2 * ((2 * LOG_SLOTS) / DIVISOR + 1);

export default class Shared extends SharedDeployment {
  static seeds = scaled([0, 2, 3, 7], 24);
  static capabilities = capabilitiesOf('shared', {
    untested: ['regions', 'cluster', 'upgrades', 'clockChanges', 'namedSubscriptions'],
  });
  static features = { ...SharedDeployment.features, singleOwner: 0.3, lambda: 0.25, observers: 0.4, leases: 0.25 };
  static optInFeatures = [
    'failedCleanups',
    'slowSnapshots',
    'onlyRollbacks',
    'sameServer',
    'budgets',
    'onlyCleanup',
    'onlyBulkWrites',
  ];
  /** In 305197, a background step is due while a write's checkpoint runs. */
  static budgetSeeds = scaled([2, 4, 5, 27, 305197], 16);
  static budgetCoverage = BUDGET_COVERAGE;

  #budgets;

  constructor(world) {
    const { has } = world;
    has.singleOwner &&= !has.lambda;
    has.observers &&= !has.lambda;
    has.readers = has.salvage = true;
    super(world, { services: has.lambda ? ['s3'] : ['s3', 'r2', 'kv', 'custom'], stallMs: 20_000 });
    this.worksOnlyInRequests = has.lambda;
  }

  newHost() {
    return this.world.has.lambda ? new Lambda() : new Process();
  }

  playBudgets() {
    this.#budgets = new Budgets(this.world);
    return this.#budgets.play();
  }

  stop() {
    return this.#budgets && host.until(this.#budgets.stop());
  }

  async finish(instance) {
    await super.finish(instance);
    // Another build may lack these features.
    if (process.env.MODEL_BUILD) return;
    this.world.has.transientErrors = false;
    if (this.world.has.leases) await this.world.random.pick([raceUpgrades, raceHandlers])(this.world);
    if (this.world.has.lambda) await this.#writeFromShortLivedInstances();
  }

  async #writeFromShortLivedInstances() {
    switches.journalDivisor = DIVISOR;
    for (let id = 0; id < SLOTS_MAX + 10; id += 1) {
      const { connection, open } = this.connect(`short-lived ${id}`);
      const lambda = new Lambda({ isShortLived: true, hasCallBudget: id > 0 && this.store.pageSize > LOG_SLOTS });
      const db = await lambda.invoke(async () => {
        const opened = await open({ name: 'rare', template: ID_TABLE });
        await opened.documentClient().put({ TableName: ID_TABLE.TableName, Item: { id } });
        return opened;
      });
      connection.isDead = true;
      lambda.stop();
      await db.close();
    }
    const { length } = this.store.keys('rare/slot/');
    this.world.check(length <= SLOTS_MAX, `short-lived instances have left ${length} slots`);
  }
}
