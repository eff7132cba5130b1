// The workers of one site on OPFS, in the fake browser. A frozen leader keeps the file, unless its page has notified it in time.

import { scaled } from '../../../support/scale.mjs';
import { capabilitiesOf } from '../config.mjs';
import { host } from '../host.mjs';
import Tabs from './tabs.mjs';

export default class Opfs extends Tabs {
  static seeds = scaled([0, 3, 4], 12);
  static upgradeSeeds = [3, 7];
  /** In 525451, a full storage has room for only one of the large items that a merge copies. */
  static regressionSeeds = [525451];
  static capabilities = capabilitiesOf('opfs', { untested: ['regions', 'cluster', 'keyChanges', 'clockChanges'] });
  static features = { ...Tabs.features, webLocks: 1 };
  static optInFeatures = [];
  /** The free blocks of the file keep deleted bytes until they are reused. */
  static optInScenarios = ['longSleeps'];
  static scenarioCoverage = Tabs.scenarioCoverage.filter((situation) => situation !== 'erasures');

  location = { name: 'db', storage: 'opfs' };

  constructor(world) {
    super(world);
    // A worker notices the end of WebKit's network process only through IndexedDB.
    world.has.networkKills = false;
    // Only a transaction of IndexedDB stalls other tabs that way.
    world.has.stalls = false;
  }

  get site() {
    return this.scheduler.files;
  }

  get stored() {
    return this.site.get('db');
  }

  /** Each tab also listens for deletions, and the leader for later openings. */
  channelCount(tabs) {
    return super.channelCount(tabs) + tabs + 1;
  }

  loseConnection(tab) {
    // Relaxed writes would be lost, which the model expects only at the end of an instance.
    if (this.stored?.owner !== tab || this.world.has.relaxed) return;
    this.world.disturb();
    this.stored.handle.close();
  }

  async pauseTab(instance, how) {
    const [{ world }, tab] = [this, this.tabOf(instance)];
    // A blocked worker gets no notice. That of a cached page may come too late.
    if (world.chance(0.7) || how === 'hide') {
      tab.run(() => this.withDatabase(instance, (db) => db.opened.setFrozen(true)));
      await host.sleep(world.random.pick([0, 150, 150]));
    }
    await super.pauseTab(instance, how);
    // Requests may fail only if it has kept the file for long.
    void host.sleep(9_500).then(() => tab.isFrozen && !tab.isGone && this.stored?.owner === tab && world.disturb());
  }

  /** It has to wait for a frozen leader. */
  deleteDatabase() {
    return super.deleteDatabase().catch((error) => (error.reason === 'busy' ? this.deleteDatabase() : Promise.reject(error)));
  }
}
