// Processes on a shared store.

import { scaled } from '../../../support/scale.mjs';
import { ObjectStore } from '../../shared/hosts/object-store.mjs';
import { customAdapter } from '../../shared/hosts/services.mjs';
import { generator } from '../../support/random.mjs';
import { ProcessDeployment } from '../process-deployment.mjs';

export default class Shared extends ProcessDeployment {
  static seeds = scaled([0, 174], 40);
  isConcurrent = true;
  isShared = true;
  #store;

  constructor(api, seed) {
    super(api);
    this.#store = new ObjectStore(generator(seed));
  }

  spawn(name) {
    const connection = this.#store.connect();
    const storage = customAdapter(connection, { supportsGetRange: true });
    return { options: { name, storage }, run: (work) => work(), kill: () => (connection.isDead = true) };
  }
}
