// The application's own Durable Object with the option `archive`. It has no alarm, and its engine is evicted during uploads.

import { scaled } from '../../../support/scale.mjs';
import { ArchiveModel } from '../archive.mjs';
import OwnClass from './durable-object-storage.mjs';

export default class ArchivedObject extends OwnClass {
  static seeds = scaled(1, 2);
  /** A full storage leaves a gap, with strict and with relaxed durability. */
  static regressionSeeds = [497784, 497792];
  static callOrderSeeds = 0;
  static scenarioCoverage = ['restores'];
  static optInScenarios = ['longSleeps', 'hotRows'];
  static features = { ...OwnClass.features, smallHold: 0.15 };

  static async load() {
    await OwnClass.load();
    await ArchiveModel.load();
  }

  #archive = new ArchiveModel(this.world);
  steps = { ...this.steps, ...this.#archive.steps };

  open(instance, options) {
    return super.open(instance, { ...options, archive: this.#archive.optionFor(instance) });
  }

  noteFullStorage() {
    this.#archive.noteOutage('full');
  }

  audit(instance) {
    return this.#archive.audit(instance);
  }

  finish(instance) {
    return this.#archive.audit(instance, true);
  }
}
