// The published bundle of `snowglobe/core`, on a storage with or without a lock.

import { scaled } from '../../../support/scale.mjs';
import { ID_TABLE } from '../../../support/storage.mjs';
import { capabilitiesOf } from '../config.mjs';
import { DiskDeployment } from '../disk-deployment.mjs';
import { host } from '../host.mjs';
import { switches } from '../patches.mjs';

host.installImmediates();
const core = await import('snowglobe/core');

export default class Core extends DiskDeployment {
  static seeds = scaled([0, 3, 7], 10);
  static capabilities = capabilitiesOf('core');
  static entry = core;

  static async load() {
    const options = { storage: new core.MemoryStorage(), encryptionKey: new Uint8Array(32), template: ID_TABLE };
    // Reading stored data loads more of the module.
    for (let round = 0; round < 2; round += 1) await (await core.Snowglobe.open(options)).close();
  }

  hasPartiql = false;

  constructor(world) {
    super(world, { hasLock: world.chance(0.5) });
    world.has.salvage = false;
    this.lacksLock = !world.config.hasLock;
  }

  /** The bundle is not patched, so its storage faults are in the adapter. */
  adapterOf({ adapter }) {
    const get = (key) => switches.read(key, () => adapter.get(key));
    const faulty = { ...adapter, get };
    for (const method of ['put', 'append', 'delete', 'batch'].filter((name) => name in adapter))
      faulty[method] = (target, value) => switches.write(target[0]?.key ?? target, () => adapter[method](target, value));
    return super.adapterOf({ adapter: faulty });
  }
}
