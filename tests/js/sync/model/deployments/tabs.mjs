// Each replica is an IndexedDB database of the fake browser, shared by several tabs. adapter.mjs has the same interface.

import { browserOf, install } from '../../../../support/fake-browser.mjs';
import { scaled } from '../../../../support/scale.mjs';
import { host } from '../../../model/host.mjs';

install();

export default class Tabs {
  static seeds = scaled([0, 5, 7, 12, 15, 17, 29, 53], 18);
  static features = { tabs: 1, freezes: 0.5, crashes: 0.9 };
  static coverage = [
    'openTab',
    'freeze',
    'failovers during a round',
    'failovers during an installation',
    'failovers during a load',
    'sign-outs',
    'applied writes sent again',
    'live results',
    'addDevice',
    'NotLoadedException',
  ];

  hasTabs = true;
  #outages = new Set();

  constructor(world) {
    const isOut = (kind) => [...this.#outages].some((outage) => outage.kind === kind);
    this.scheduler = Object.assign(browserOf(world.seed), {
      isFull: () => isOut('full'),
      isStorageDown: () => isOut('down') || (isOut('flaky') && world.chance(0.3)),
      onTransaction: (tab) => tab.onStorageCall(),
    });
    Object.defineProperty(this.scheduler, 'isStorageBusy', { get: () => isOut('slow') });
    // Only a tab has timers.
    const server = this.scheduler.tab('server');
    this.run = (call) => server.run(call);
  }

  device(name) {
    const tabs = [];
    const isFrozen = () => tabs.some((tab) => tab.isFrozen && !tab.isGone);
    return {
      start: (tabName, onStorageCall) => {
        tabs.push(Object.assign(this.scheduler.tab(tabName), { onStorageCall }));
        return this.#processOf(tabs.at(-1), name);
      },
      // It hits all replicas.
      inject: (kind) => {
        const outage = { kind };
        this.#outages.add(outage);
        return () => this.#outages.delete(outage);
      },
      isHealthy: () => this.#outages.size === 0 && !isFrozen(),
      // The requests of a killed tab may still be on their way to the owner, and those of another tab could overtake them.
      async drain() {
        while (!this.isHealthy()) await host.sleep(500);
        await host.sleep(200);
      },
    };
  }

  #processOf(tab, name) {
    return {
      options: { name, storage: 'indexeddb' },
      tab,
      run: (call) => tab.run(call),
      whenRunning: () => new Promise((resolve) => this.scheduler.timer(tab, resolve, 0)),
      isFrozen: () => tab.isFrozen,
      isOwner: () => this.scheduler.databases.get(`snowglobe:${name}`)?.owner === tab,
      kill: () => tab.kill(),
    };
  }
}
