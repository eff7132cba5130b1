// A storage with a lock, in a process whose other databases need more than its memory limit. Whatever happens to the model's database,
// none of their requests may fail.

import { scaled } from '../../../support/scale.mjs';
import { ID_TABLE } from '../../../support/storage.mjs';
import { load } from '../../support/compiled.mjs';
import { TenantStorage } from '../../support/tenant-storage.mjs';
import { SCENARIOS } from '../config.mjs';
import { DiskDeployment } from '../disk-deployment.mjs';
import { host } from '../host.mjs';
import { NEIGHBOUR } from '../read-faults.mjs';

const { engineModule } = await load('database/engine/engine.js');
const { TableName } = ID_TABLE;
const memoryLimitBytes = 64 * 2 ** 20;
const TENANTS = 100;
const ITEMS = 8;
const ITEM_BYTES = 100_000;
/** These stay below the size at which a database takes a checkpoint by itself. */
const WRITES = 4;

export default class Tenants extends DiskDeployment {
  static seeds = scaled([2], 3);
  /** In 3900161, a root keeps failing while a write waits for memory. */
  static smallSegmentRegressionSeeds = [3900161];
  static callOrderSeeds = 0;
  static optInScenarios = Object.keys(SCENARIOS);
  static scenarioCoverage = ['tenant requests'];
  /** Regions are resident, so they could fill the memory by themselves. */
  static capabilities = DiskDeployment.capabilities.filter((name) => name !== 'regions');
  /** A short journal would apply to the tenants too, and leave them no overlays. */
  static features = { ...super.features, shortJournal: 0, manyItems: 0, steadyWrites: 0, shortOpenings: 0 };

  #tenants = [];
  #opening;
  #memory;
  #traffic = Promise.resolve();

  constructor(world) {
    super(world, { hasLock: true });
    world.options.memoryLimitBytes = memoryLimitBytes;
    const start = (visit) => ({ weight: 12, once: true, run: () => this.#visitAll(visit) });
    this.steps.tenantReads = start((tenant) => this.#read(tenant));
    this.steps.tenantWrites = start((tenant) => world.chance(0.3) && this.#write(tenant));
    this.steps.tenantCompactions = start(({ db }) => world.chance(0.3) && db.compact());
  }

  async openDatabase(options) {
    this.#opening ??= this.#openTenants();
    await this.#opening;
    return super.openDatabase(options);
  }

  async #openTenants() {
    // Each seed gets a new wasm instance, because the state of the heap decides what is evicted.
    (await engineModule()).traps.noteTrap();
    this.#memory = (await engineModule()).memory;
    const open = async (storage) => ({
      db: await this.constructor.entry.Snowglobe.open({
        name: NEIGHBOUR,
        storage,
        template: ID_TABLE,
        memoryLimitBytes,
        seed: 1,
      }),
      items: Array(ITEMS).fill({ bytes: ITEM_BYTES, version: 0 }),
    });
    const storage = new TenantStorage();
    const first = await open(storage);
    await Promise.all(first.items.map((item, id) => put(first.db, id, item)));
    await first.db.compact();
    await first.db.close();
    const latency = () => host.sleep(this.world.random.below(3));
    this.#tenants = await Promise.all(Array.from({ length: TENANTS }, () => open(storage.copy({ latency }))));
    this.#visitAll((tenant) => this.#write(tenant));
  }

  /** Runs beside the following steps. */
  #visitAll(visit) {
    const { world } = this;
    const queue = [...this.#tenants];
    const work = async () => {
      while (queue.length > 0 && !world.isStopped) await visit(queue.pop());
    };
    this.#traffic = this.#traffic
      .then(() => Promise.all(Array.from({ length: world.random.pick([4, 30]) }, work)))
      .catch((error) => world.report(`a tenant has failed: ${error.message}`, error));
  }

  async #read({ db, items }) {
    for (const [id, { bytes, version }] of items.entries()) {
      const { data } = (await db.documentClient().get({ TableName, Key: { id } })).Item;
      this.world.check(data.length === bytes && data.at(-1) === version, `a tenant has lost version ${version} of item ${id}`);
      this.world.count('tenant requests');
    }
    this.#checkMemory();
  }

  #checkMemory() {
    const { byteLength } = this.#memory.buffer;
    this.world.check(byteLength <= memoryLimitBytes, `wasm memory exceeds the limit: ${byteLength} bytes`);
  }

  async #write({ db, items }) {
    for (let id = 0; id < WRITES; id += 1) {
      items[id] = { bytes: ITEM_BYTES + this.world.random.below(20_000), version: items[id].version + 1 };
      await put(db, id, items[id]);
    }
  }

  async finish() {
    this.#visitAll((tenant) => this.#read(tenant));
    await this.#traffic;
    this.#checkMemory();
  }

  stop() {
    return host.until(Promise.allSettled(this.#tenants.map(({ db }) => db.close())));
  }
}

const put = (db, id, { bytes, version }) =>
  db.documentClient().put({ TableName, Item: { id, data: new Uint8Array(bytes).fill(version) } });
