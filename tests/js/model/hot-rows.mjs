// Keeps a few rows in the row cache while checkpoints, other instances, forks and restores change them. Scans bypass that cache, so all
// checks read by key.

import { recover } from './audit.mjs';
import { readTable, sameItems } from './contents.mjs';
import { host } from './host.mjs';
import { KEYS } from './requests.mjs';
import { clientOf, STEPS } from './steps.mjs';

const COLD_KEYS = Array.from({ length: 25 }, (_, at) => `cold${at}`);
const COLD_ITEM_BYTES = 6_000;
/** Room for the hot rows, but not for a segment of cold ones. */
const SMALL_CACHE_BYTES = 50_000;
/** From no row to the whole table. */
export const CACHE_SIZES = [0, 4_000, 20_000, SMALL_CACHE_BYTES, SMALL_CACHE_BYTES, 120_000, 400_000];

export class HotRows {
  #world;
  #table;

  steps = {
    changeHotRows: { weight: 40, run: (world, instance) => world.spawn(() => this.#changeDuringFaults(instance)) },
    copyHotRows: { weight: 6, once: true, run: () => this.#checkCopies() },
  };

  /** The first opening has a size at which the rows certainly stay cached. */
  constructor(world) {
    this.#world = world;
    world.options = { cacheBytes: SMALL_CACHE_BYTES };
  }

  /** Makes the table larger than the cache. Its creator has fenced any other single owner. */
  async prepare(creator) {
    const world = this.#world;
    const picked = world.pickInstance();
    const instance = world.deployment.isConcurrent ? picked : creator;
    this.#table = world.table('Blobs');
    const client = clientOf(world, instance, this.#table);
    await client.batch(COLD_KEYS, COLD_ITEM_BYTES);
    await client.batch(KEYS, 100);
    await world.deployment.quiesce();
    await this.#compact(instance);
    await this.#countSurvivors(client);
    await this.#checkCopies();
    world.options = {};
  }

  /** A compaction replaces every block, so only cached rows can serve a read without a miss. */
  async #countSurvivors(client) {
    const [world, { instance }] = [this.#world, client];
    const stats = () => instance.must('storageStats', () => world.deployment.storageStats(instance.db(client.region)));
    await readAll(client);
    await client.batch(KEYS, 100);
    await this.#compact(instance);
    const before = await stats();
    await readAll(client);
    const after = await stats();
    if (after.cacheHits > before.cacheHits && after.cacheMisses === before.cacheMisses) world.count('refreshed row caches');
  }

  #compact(instance) {
    return instance.must('compact', () => this.#world.deployment.compact(instance.db(this.#table.home), instance));
  }

  async #changeDuringFaults(instance) {
    const world = this.#world;
    const { pick } = world.random;
    const table = pick([this.#table, pick(world.tables)]);
    // A small table's rows are cached only after an eviction.
    if (table !== this.#table) await readAll(clientOf(world, instance, this.#table), COLD_KEYS.slice(0, 10));
    const reader = clientOf(world, instance, table);
    await readAll(reader);
    const writer = clientOf(world, pick([instance, world.pickInstance()]), table);
    if (writer?.isConnected) await writer.batch();
    if (writer?.isConnected) STEPS.compact.run(world, writer.instance);
    // This write is not in the checkpoint.
    if (writer?.isConnected) await writer[pick(['put', 'update', 'delete'])]();
    await host.sleep(pick([0, 50, 1_000]));
    await readAll(reader);
  }

  /** A copy begins on the segments of its origin. Neither may see the later writes of the other. */
  async #checkCopies() {
    const [world, table] = [this.#world, this.#table];
    const instance = await recover(world);
    const [db, client] = [instance.db(table.home), clientOf(world, instance, table)];
    const items = (await readTable(instance, table)).filter(({ id }) => KEYS.includes(id));
    await readAll(client);
    const fork = world.can.snapshots && (await instance.must('fork', () => db.fork()));
    const restored = world.can.backups && (await this.#restore(instance));
    const copies = [fork && [fork, table.name], restored && [db, restored]].filter(Boolean);
    const checkAll = async (expected) => {
      for (const [copy, TableName] of copies) {
        const input = { RequestItems: { [TableName]: { Keys: KEYS.map((id) => ({ id })), ConsistentRead: true } } };
        const { Responses } = await instance.must(`read a copy in ${TableName}`, () => copy.documentClient().batchGet(input));
        sameItems(world, `the copy in ${TableName}`, Responses[TableName], expected);
      }
      await readAll(client);
    };
    await checkAll(items);
    await client.batch(KEYS);
    const Item = client.item(client.key());
    for (const [copy, TableName] of copies)
      await instance.must(`change a copy in ${TableName}`, () => copy.documentClient().put({ TableName, Item }));
    await this.#compact(instance);
    await checkAll([Item, ...items.filter(({ id }) => id !== Item.id)]);
    if (fork) await instance.must('close the fork', () => fork.close());
    if (restored) await instance.must(`drop ${restored}`, () => db.deleteTable({ TableName: restored }));
  }

  /** Returns the name of the new table. */
  async #restore(instance) {
    const [db, name] = [instance.db(this.#table.home), `Hot-${this.#world.label()}`];
    const call = (method, input) => instance.must(`${method} ${name}`, () => db[method](input));
    const { BackupArn } = (await call('createBackup', { TableName: this.#table.name, BackupName: name })).BackupDetails;
    await call('restoreTableFromBackup', { BackupArn, TargetTableName: name });
    await host.sleep(1_000);
    await call('deleteBackup', { BackupArn });
    return name;
  }
}

async function readAll(client, ids = KEYS) {
  if (client?.isConnected) await Promise.all(ids.map((id) => client.get(true, id)));
}
