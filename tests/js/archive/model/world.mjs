// One run: the bucket, the running databases, and the calls that the operator and the oracle share.

import { host } from '../../model/host.mjs';
import { generator } from '../../support/random.mjs';
import { Bucket, FAULTS } from './bucket.mjs';

export const DAY_MS = 86_400_000;
/** A step that takes longer hangs. */
export const STEP_MS = 3_600_000;
/** It replaces the product's 35 days, so that a short run has periods below and above it. */
export const DEFAULT_DAYS = 2;
export const TENANT = 'tenant-acme';
export const TableName = 'Things';

/** The share of the seeds that have each. */
const FEATURES = { encryption: 0.4, removals: 0.45, copies: 0.5, faults: 0.6, latency: 0.2, checkpoints: 0.4 };

/** By id, the number of the write that has put it. */
export async function itemsOf(db, table = TableName) {
  const { Items } = await db.scan({ TableName: table, ConsistentRead: true });
  return Object.fromEntries(Items.map(({ id, write }) => [id.N, Number(write.N)]));
}

export class World {
  /** The running databases: `{ server, history, states, isStopped }`. */
  sites = [];
  histories = [];
  /** Copies of their storages: `{ files, history, states }`. */
  snapshots = [];
  /** The history of the last database that had no conflict, until another one begins. */
  current;
  /** All that were ever used, the newest first. */
  keys;
  writes = 0;
  trace = [];
  coverage = {};
  failure;
  deadline;
  #watchdog;
  /** A restore is repeated only after the bucket has changed. */
  #restored = new Map();

  constructor(product, Deployment, seed, forced) {
    this.product = product;
    this.random = generator(Math.imul(seed + 1, 0x9e3779b1));
    this.has = {
      ...Object.fromEntries(Object.entries(FEATURES).map(([name, share]) => [name, this.chance(share)])),
      rollouts: seed % 2 === 1,
      omissions: seed % 4 >= 2,
      ...forced,
    };
    this.config = { has: this.has, journalDivisor: this.has.checkpoints ? 256 : 1 };
    if (this.has.encryption) this.addKey();
    this.bucket = new Bucket(this);
    this.deployment = new Deployment(this);
  }

  chance(share) {
    return this.random.next() < share;
  }

  /** The option `days` of a server's next opening. It is often omitted where that must not change the period. */
  daysOf({ days, mayOmitDays }) {
    if (!this.has.omissions || !(days === DEFAULT_DAYS || (days > DEFAULT_DAYS && mayOmitDays)) || this.chance(0.3))
      return days;
    this.count('openings without days');
    return undefined;
  }

  addKey() {
    this.keys = [crypto.getRandomValues(new Uint8Array(32)), ...(this.keys ?? [])];
  }

  /** The histories of an ID, by default of the one that new databases get. */
  historiesOf(id = this.deployment.id) {
    return this.histories.filter((history) => history.id === id);
  }

  log(line) {
    if (this.failure) throw new Error('the run has ended');
    this.trace.push(`${Date.now()} ${line}`);
    this.#allow(STEP_MS);
  }

  #allow(ms) {
    this.deadline = Date.now() + ms;
    clearTimeout(this.#watchdog);
    this.#watchdog = setTimeout(() => {}, ms + 1);
  }

  passDays(days) {
    this.log(`  ${days} days`);
    this.#allow(days * DAY_MS + STEP_MS);
    return host.sleep(Math.round(days * DAY_MS));
  }

  detail(line) {
    this.trace.push(`${Date.now()}     ${line}`);
  }

  count(situation) {
    this.coverage[situation] = (this.coverage[situation] ?? 0) + 1;
  }

  report(message, cause) {
    this.failure ??= { message, cause };
  }

  /** What the product has logged since the trace had this length. */
  warningsSince(length) {
    return this.trace
      .slice(length)
      .filter((line) => line.includes(' log: '))
      .join();
  }

  /** Runs `snowglobe archive`, and returns its output. */
  async command(...args) {
    const [{ log }, lines] = [console, []];
    console.log = (line) => lines.push(line);
    await this.product.archiveCommand([...args, '--archive', 'bucket']).finally(() => (console.log = log));
    return lines;
  }

  /** Restores into memory. Returns `{ items, warnings }` or `{ error }`. */
  rehearse(point, keys = this.keys) {
    const query = JSON.stringify([
      point,
      keys?.length,
      keys?.[0],
      this.bucket.changes.findLastIndex((key) => key.includes(point.incarnation ?? '')),
    ]);
    if (!this.#restored.has(query)) this.#restored.set(query, this.#restore(point, keys));
    return this.#restored.get(query);
  }

  async #restore(point, encryptionKey) {
    const logged = this.trace.length;
    this.count('restores');
    try {
      const db = await this.product.Snowglobe.restore(
        { archive: this.bucket.adapter(), ...point },
        { storage: 'memory', encryptionKey },
      );
      const { TableNames } = await db.listTables({});
      const items = TableNames.includes(TableName) ? await itemsOf(db) : {};
      await db.close();
      return { items, warnings: this.warningsSince(logged) };
    } catch (error) {
      return { error };
    }
  }

  /** May run an action while the bucket fails, and crash the server at one of its calls. After a failure, it runs `retry`. */
  async withFaults(server, action, retry = action) {
    const { bucket, random } = this;
    if (!this.has.faults || this.chance(0.6)) return action();
    let calls = server && this.chance(0.6) ? random.below(random.pick([5, 30, 150])) : -1;
    bucket.fault = random.pick(FAULTS);
    bucket.onCall = () => {
      if (calls-- !== 0) return;
      this.detail('crash');
      this.count('crashes');
      server.crash();
    };
    this.log(`  the bucket is ${bucket.fault ?? 'up'}`);
    const [{ value, reason }] = await Promise.allSettled([action()]);
    await host.sleep(random.pick([0, 20_000]));
    bucket.fault = bucket.onCall = undefined;
    this.log(`  the faults end${reason ? `, after ${reason}` : ''}`);
    await host.sleep(3_000);
    await server?.recover();
    return reason === undefined ? value : retry();
  }

  /** Frees the memory of the databases. */
  async stop() {
    this.report('the run has ended');
    for (const { server } of this.sites) server.lose();
    await host.sleep(10_000);
  }
}
