// Each database is in the IndexedDB of the fake browser, and each instance is a tab.

import { browserOf, install } from '../../../support/fake-browser.mjs';
import { scaled } from '../../../support/scale.mjs';
import { host } from '../../model/host.mjs';
import { ProcessDeployment } from '../process-deployment.mjs';

install();

export default class Tabs extends ProcessDeployment {
  static seeds = scaled([47, 169, 360], 40);
  isConcurrent = true;
  #browser;
  #tabs = 0;

  constructor(api, seed) {
    super(api);
    this.#browser = browserOf(seed);
    host.use(this.#browser);
  }

  setClock(ms) {
    this.#browser.now = ms;
  }

  spawn(name) {
    const tab = this.#browser.tab(`tab ${++this.#tabs}`);
    return { options: { name, storage: 'indexeddb' }, run: (work) => tab.run(work), kill: () => tab.kill() };
  }
}
