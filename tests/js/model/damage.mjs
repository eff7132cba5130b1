// A workload of its own, on a disk with a flipped bit that stays until the last checks. Processes crash at random times.

import { isDeepStrictEqual } from 'node:util';
import { incompressibleString } from '../../support/incompressible.mjs';
import { host } from './host.mjs';

const IDS = Array.from({ length: 300 }, (_, id) => id);
const STEP_COUNT = 12;
const TIMEOUT_MS = 60_000;
const TableName = 'Items';
const KeySchema = [{ AttributeName: 'id', KeyType: 'HASH' }];
const TABLE = {
  TableName,
  KeySchema,
  BillingMode: 'PAY_PER_REQUEST',
  AttributeDefinitions: [{ AttributeName: 'id', AttributeType: 'N' }],
};
const INDEXED = {
  ...TABLE,
  GlobalSecondaryIndexes: [{ IndexName: 'ById', KeySchema, Projection: { ProjectionType: 'KEYS_ONLY' } }],
};

export class Damage {
  #world;
  #Snowglobe;
  #db;
  #connection;
  #template = TABLE;
  /** The acknowledged text of each item. */
  #texts = new Map();
  /** The ids that were unreadable directly after the flip. */
  #affected = new Set();

  constructor(world) {
    this.#world = world;
    this.#Snowglobe = world.deployment.constructor.entry.Snowglobe;
    world.config.maxValueBytes &&= 60_000;
  }

  async play() {
    const world = this.#world;
    await this.#reopen();
    await this.#write(IDS, 0);
    await this.#compact();
    if (world.chance(0.5)) await this.#write(this.#someIds(), 0.5);
    await this.#settled('close()', this.#db.close());
    const flip = await this.#chooseBit();
    await flip();
    await this.#reopen();
    this.#affected = new Set(IDS);
    this.#affected = await this.#read();
    for (let step = 0; step < STEP_COUNT; step += 1) await this.#step();
    await this.#compact();
    this.#template = INDEXED;
    await this.#reopen();
    const unreadable = await this.#read();
    world.check(unreadable.size === 0 || (await this.#codes()).includes('dataDamaged'), 'status() does not report the damage');
    if (unreadable.size > 0) world.count('damaged blocks');
    await this.#settled('close()', this.#db.close());
    await this.#recover(flip, unreadable);
  }

  async #step() {
    const world = this.#world;
    await this.#write(this.#someIds(), 0.4);
    if (world.chance(0.2)) await this.#compact();
    if (world.chance(0.7)) return;
    this.#db.compact().catch(() => {});
    await host.sleep(world.random.next() * 20 * world.config.storageMs);
    await this.#reopen();
    await this.#read();
  }

  /** Either the damage was transient and nothing is lost, or salvage makes its items writable. */
  async #recover(flip, unreadable) {
    const world = this.#world;
    const isTransient = world.chance(0.5);
    const options = { name: 'db', storage: world.deployment.newAdapter() };
    await this.#settled('the repair', isTransient ? flip() : this.#Snowglobe.salvage(options, { inPlace: true }));
    this.#affected = undefined;
    await this.#reopen();
    if (!isTransient) await this.#write([...unreadable], 0.5);
    await this.#compact();
    await this.#read();
    const { Count } = await this.#db.scan({ TableName, IndexName: 'ById' });
    const state = [Count, await this.#db.verify(), await this.#codes()];
    world.check(
      isDeepStrictEqual(state, [this.#texts.size, [], []]),
      `the database has not recovered: ${JSON.stringify(state)}`,
    );
    await this.#db.close();
  }

  /** Returns the function that flips a bit in the items of a segment. */
  async #chooseBit() {
    const { random, deployment } = this.#world;
    const storage = deployment.newAdapter();
    const keys = [];
    for (const key of await storage.list('db/segment/')) if ((await storage.get(key)).length > 5_000) keys.push(key);
    const [key, share] = [random.pick(keys), random.next()];
    return async () => {
      const value = await storage.get(key);
      if (value === undefined) return;
      value[Math.floor(share * value.length)] ^= 1;
      await storage.put(key, value);
    };
  }

  #someIds() {
    return IDS.filter(() => this.#world.chance(0.1));
  }

  async #codes() {
    return (await this.#db.status()).problems.map(({ code }) => code);
  }

  #settled(what, promise) {
    this.#world.log(what);
    const timeout = host.sleep(TIMEOUT_MS).then(() => Promise.reject(new Error('it stays pending')));
    return Promise.race([promise, timeout]).catch((error) => this.#world.fail(`${what} does not succeed: ${error.message}`));
  }

  async #reopen() {
    const { deployment, random, seed } = this.#world;
    this.#connection?.kill();
    this.#db?.close().catch(() => {});
    this.#connection = deployment.disk.connect('the owner');
    const options = { name: 'db', seed, template: this.#template, cacheBytes: random.pick([0, 30_000, 2 ** 24]) };
    this.#db = await this.#settled(
      'open()',
      this.#Snowglobe.open({ ...options, storage: deployment.adapterOf(this.#connection) }),
    );
  }

  async #compact() {
    await this.#settled('compact()', this.#db.compact());
    const { jobs = [] } = await this.#db.storageStats();
    this.#world.check(!jobs.some(({ kind }) => kind === 'merge'), 'compact() has left a merge');
  }

  /** Returns the ids whose requests have failed. An absent one may be a false positive of the damaged segment's filter. */
  async #forEach(ids, request) {
    const failed = new Set();
    const attempt = (id) =>
      request(this.#db.documentClient(), id).catch((error) => {
        const mayFail = this.#affected && (this.#affected.has(id) || !this.#texts.has(id));
        if (error.cause?.reason !== 'damaged' || !mayFail) throw error;
        failed.add(id);
      });
    await this.#settled('a request', Promise.all(ids.map(attempt)));
    return failed;
  }

  #write(ids, deletedShare) {
    const world = this.#world;
    return this.#forEach(ids, (doc, id) => {
      if (world.chance(deletedShare)) return doc.delete({ TableName, Key: { id } }).then(() => this.#texts.delete(id));
      const text = incompressibleString(600, world.random.below(1e6));
      return doc.put({ TableName, Item: { id, text } }).then(() => this.#texts.set(id, text));
    });
  }

  #read() {
    return this.#forEach(IDS, async (doc, id) => {
      const { Item } = await doc.get({ TableName, Key: { id } });
      this.#world.check(Item?.text === this.#texts.get(id), `item ${id} differs from its last acknowledged write`);
    });
  }
}
