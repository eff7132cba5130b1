// A page with a replica in IndexedDB, which is loaded each day and frozen between the visits. Its sync server restarts at each deployment.
// The costs are those of the page.

import { browserOf, install } from '../../../../support/fake-browser.mjs';
import { host } from '../../../model/host.mjs';
import { replicaOptions } from '../replica.mjs';
import { drainAll, FREEZE_MS, SimulatedDeployment } from '../simulated.mjs';
import { SYNC_OPTIONS, TEMPLATE, USER } from '../tables.mjs';
import { HOUR_MS } from '../time.mjs';

install();
const { MemoryStorage } = await import('snowglobe/core');
const { drainSync } = await import('../../../sync/support.mjs');
const { openReplica } = await import('snowglobe/sync');
const { createSyncServer, syncTable } = await import('snowglobe/sync/server');

const TAB_LIFETIME_MS = 12 * HOUR_MS;

export default class Page extends SimulatedDeployment {
  #browser = browserOf(1);
  /** Only a tab has timers. */
  #serverProcess = this.#browser.tab('server');
  #serverStorage = new MemoryStorage();
  #server;
  #page;
  #counted = new WeakSet();

  constructor(...args) {
    super(...args);
    host.use(this.#browser);
    this.#browser.onTransaction = () => {
      this.costs.calls += 1;
      this.#countNewValues();
    };
  }

  get #pageValues() {
    return [...this.#browser.databases.values()].flatMap((entries) => [...entries.values()]);
  }

  #countNewValues() {
    for (const value of this.#pageValues.filter((value) => !this.#counted.has(value))) {
      this.#counted.add(value);
      this.costs.writtenBytes += value.byteLength;
    }
  }

  passTime(until) {
    this.#countNewValues();
    this.#browser.now = until;
  }

  #onServer(work) {
    return this.#serverProcess.run(work);
  }

  deploy() {
    this.#page?.tab.kill();
    return this.#onServer(async () => {
      await this.#server?.db.close();
      const db = await this.Snowglobe.open({ storage: this.#serverStorage, template: [...TEMPLATE, syncTable] });
      const sync = createSyncServer({ ...SYNC_OPTIONS, db });
      // The server of 0.8.0, which `gradual` compares, does not follow its tables itself.
      const following = db[Symbol.for('snowglobe.syncSubscriptions')]
        ? { drained: () => drainSync(db) }
        : db.streams.subscribe('Tasks', (event) => sync.onStream(event), { name: 'sync', onGap: sync.onGap });
      const subscriptions = [following, ...this.subscribe(db)];
      this.#server = { db, sync, subscriptions };
    });
  }

  async #load(auto) {
    this.#page?.tab.kill();
    const tab = this.#browser.tab('page');
    const send = (text) => this.#onServer(() => this.#server.sync.handle(text, USER));
    const replica = await tab.run(() => openReplica({ ...replicaOptions(this, send), storage: 'indexeddb', auto }));
    this.#page = { tab, replica, auto, loadedAt: this.now };
  }

  /** A poll is a request, whose time the replica stores. */
  async idle() {
    if (this.#page.auto) await this.#load(false);
    await super.idle();
  }

  async visit(work) {
    if (!(this.now < this.#page?.loadedAt + TAB_LIFETIME_MS)) await this.#load(true);
    const [{ db, subscriptions }, { tab, replica }] = [this.#server, this.#page];
    const client = db.documentClient();
    const call = (method) => [method, (input) => this.#onServer(() => client[method](input))];
    const doc = Object.fromEntries(['put', 'delete', 'query'].map(call));
    const databases = [replica, { status: () => this.#onServer(() => db.status()) }];
    await tab.run(() => work({ doc, replica, databases, drain: () => this.#onServer(() => drainAll(subscriptions)) }));
    await host.sleep(FREEZE_MS);
  }

  async storedValues() {
    const keys = await this.#serverStorage.list('');
    return [...this.#pageValues, ...(await Promise.all(keys.map((key) => this.#serverStorage.get(key))))];
  }
}
