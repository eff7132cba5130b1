// A directory with the option `archive`.

import { scaled } from '../../../support/scale.mjs';
import { ArchiveModel } from '../archive.mjs';
import { capabilitiesOf } from '../config.mjs';
import Directory from './directory.mjs';

export default class Archived extends Directory {
  static seeds = scaled([2, 3], 8);
  static upgradeSeeds = [3, 4];
  /** An owner starts a chain in a full storage and crashes. Its successor writes a checkpoint before it uploads. */
  static regressionSeeds = [353959];
  static callOrderSeeds = 0;
  static scenarioCoverage = ['rejections for space', 'restores', 'restores during faults'];
  /** Deleted items stay in the directory until they are uploaded. */
  static optInScenarios = ['longSleeps', 'hotRows'];
  static capabilities = capabilitiesOf('directory', { untested: ['regions', 'backups'] });
  static features = { ...Directory.features, regions: 0, takeovers: 0.3, observers: 0.1, smallHold: 0.15, rewrites: 0.3 };

  static async load() {
    await Directory.load();
    await ArchiveModel.load();
  }

  #archive = new ArchiveModel(this.world);
  steps = { ...this.steps, ...this.#archive.steps };

  open(instance, options) {
    return super.open(instance, { ...options, archive: this.#archive.optionFor(instance) });
  }

  inject(kind) {
    this.#archive.noteOutage(kind);
    return super.inject(kind);
  }

  audit(instance) {
    return this.#archive.audit(instance);
  }

  finish(instance) {
    return this.#archive.audit(instance, true);
  }
}
