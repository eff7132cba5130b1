// A database in a simulated directory, with a bucket in memory.

import { Machine } from '../../support/fake-machine.mjs';
import { Volume } from '../../support/fake-volume.mjs';
import { ID_TABLE } from '../../support/storage.mjs';
import { Store } from '../shared/store.mjs';
import { load } from '../support/compiled.mjs';
import { put, range, TableName } from '../support/layouts.mjs';

export const { Snowglobe } = await load('entries/node.js');
const { Folder } = await load('hosts/directory/folder.js');

export const DAY_MS = 86_400_000;
export const never = () => new Promise(() => {});
export const down = () => Promise.reject(new Error('the bucket is down'));

export class Site {
  volume = new Volume();
  store = new Store();
  bucket = this.store.adapter();
  now = Date.UTC(2031, 0, 1);
  /** The number of items that were put. */
  count = 0;
  logged = [];
  #machine = new Machine(this.volume, { name: 'a', wait() {} });

  constructor(t) {
    this.t = t;
    for (const level of ['warn', 'error']) t.mock.method(console, level, (line) => this.logged.push(line));
  }

  async mount() {
    this.process = this.#machine.spawn();
    this.folder = await Folder.open('/data', true, this.process);
    return this.folder;
  }

  /** By default, no interval ends during a test. */
  async open({ intervalMs = DAY_MS, days, replaces, ...options } = {}) {
    const archive = { storage: this.bucket, intervalMs, days, replaces };
    const db = await Snowglobe.open({
      storage: await this.mount(),
      clock: () => this.now,
      template: ID_TABLE,
      archive,
      ...options,
    });
    this.t.after(() => db.close().catch(() => {}));
    this.db = db;
    return this;
  }

  async reopen(options) {
    await this.db.close();
    return this.open(options);
  }

  async crash() {
    this.process.kill();
    await this.db.session.persistence.abandon(new Error('crashed'));
  }

  /** Crashes in the write of a root that commits a batch. */
  async commitInDoubt({ isStored }) {
    const { folder, db } = this;
    const [put, crashed] = [folder.put.bind(folder), Promise.withResolvers()];
    folder.put = async (key, value) => {
      if (!key.includes('/manifest')) return put(key, value);
      if (isStored) await put(key, value);
      crashed.resolve(this.crash());
      throw new Error('crashed');
    };
    this.now += 2_000;
    db.session.persistence.storeAll().catch(() => {});
    await crashed.promise;
  }

  get shipper() {
    return this.db.session.persistence.shipper;
  }

  /** Puts new items of 1 KB in a second of their own. Returns that time, and the number of items. */
  async write(count = 1, rest = {}) {
    this.now += 2_000;
    await Promise.all(range(count).map((id) => put(this.db, this.count + id, rest)));
    this.count += count;
    return { at: this.now, count: this.count };
  }

  async storedBytes(kind) {
    const values = await Promise.all((await this.folder.list(`snowglobe/${kind}/`)).map((key) => this.folder.get(key)));
    // A journal file ends in preallocated zeros.
    return values.reduce((sum, value) => sum + (value?.findLastIndex(Boolean) ?? -1) + 1, 0);
  }

  /** The number of items in a table of a restored copy. */
  async restored({ at, table = TableName } = {}, options = {}) {
    const db = await Snowglobe.restore({ archive: { storage: this.store.adapter() }, at }, { storage: 'memory', ...options });
    let [count, page] = [0, {}];
    do {
      page = await db.scan({ TableName: table, Select: 'COUNT', ExclusiveStartKey: page.LastEvaluatedKey });
      count += page.Count;
    } while (page.LastEvaluatedKey);
    await db.close();
    return count;
  }
}
