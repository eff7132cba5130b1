// A bucket that fails, and restores from it that are compared with the model.

import { load } from '../support/compiled.mjs';
import { sameItems, scan } from './contents.mjs';
import { Deployment } from './deployment.mjs';
import { host } from './host.mjs';
import { tick } from './register.mjs';
import { Client } from './requests.mjs';
import { traffic } from './steps.mjs';

/** The longest call that hangs, and the longest backoff. */
const RECOVERY_MS = 200_000;
const AHEAD_MS = 3_600_000;
const RETENTION_MS = 34 * 86_400_000;
/** From docs/reference/limits.md. */
const WAITING_BASES_MAX = 8;

const isLasting = (item) => item.expires === undefined;

export class ArchiveModel {
  static #limits;

  /** Not at import, because a simulated host has to replace its globals before the package loads. */
  static async load() {
    ArchiveModel.#limits = (await load('database/archive/shipper.js')).HELD_BYTES_MAX;
  }

  #world;
  #values = new Map();
  /** `'down'`, `'flaky'`, `'slow'` or `'hung'`. */
  #fault;
  /** Earlier contents: `{ ms, tables }`. */
  #points = [];
  #mayHaveGaps;
  #archivedBases = 0;

  steps = {
    bucketOutage: { weight: 8, run: () => this.#beginOutage() },
    flushArchive: { weight: 6, run: (_, instance) => this.#flush(instance) },
    commitByCheckpoint: { weight: 2, needs: 'rewrites', run: (world, instance) => this.#rewrite(world, instance) },
  };

  constructor(world) {
    const { has, config, random } = world;
    this.#world = world;
    config.intervalMs = random.pick([0, 100, 10_000]);
    ArchiveModel.#limits.directory = ArchiveModel.#limits.object = has.smallHold ? 5_000 : 2 ** 30;
    this.#mayHaveGaps = has.smallHold || has.quotas;
  }

  optionFor(instance) {
    return { storage: this.#adapter(instance), intervalMs: this.#world.config.intervalMs };
  }

  /** Without an instance, it never fails. */
  #adapter(instance) {
    const values = this.#values;
    const methods = {
      get: (key) => values.get(key)?.slice(),
      list: (prefix) => [...values.keys()].filter((key) => key.startsWith(prefix)),
      put: (key, value) => void values.set(key, value),
      create: (key, value) => !values.has(key) && Boolean(values.set(key, value)),
      delete: (key) => void values.delete(key),
      batch: (operations) => void operations.map(({ key }) => values.delete(key)),
    };
    const wrap = (name) => async (key, value) => {
      const apply = () => methods[name](key, value);
      return instance ? this.#call(instance, `bucket ${name} ${key}`, apply) : apply();
    };
    return Object.fromEntries(Object.keys(methods).map((name) => [name, wrap(name)]));
  }

  /** A call in flight takes effect even after a crash. */
  async #call(instance, what, apply) {
    const [world, fault] = [this.#world, this.#fault];
    const failIf = (fails) => fails && Promise.reject(new Error(`${what} has failed`));
    while (instance.isPaused && instance.isAlive) await host.sleep(100);
    await failIf(!instance.isAlive);
    world.noteStorageCall(what);
    if (fault === 'hung') await new Promise(() => {});
    await host.sleep(world.random.next() * (fault === 'slow' ? 2_000 : 10));
    await failIf(fault === 'down' || (fault === 'flaky' && world.chance(0.15)));
    world.detail(`${instance.name} ${what}`);
    const result = apply();
    await failIf(!instance.isAlive || (fault === 'flaky' && world.chance(0.15)));
    return result;
  }

  /** It does not disturb the world: no request may fail because of it. */
  #beginOutage() {
    const { random } = this.#world;
    this.#fault = random.pick(['down', 'down', 'flaky', 'flaky', 'slow', 'hung', undefined]);
    this.#world.log(`the bucket is ${this.#fault ?? 'healthy'}`);
  }

  /** A full storage drops the hold, and a failed checkpoint leaves a batch number unused. */
  noteOutage(kind) {
    this.#mayHaveGaps ||= kind === 'full' || this.#world.has.rewrites;
  }

  #db(instance) {
    return instance.db(this.#world.config.regions[0]);
  }

  #rewrite(world, instance) {
    traffic(world);
    return instance.request('rewrite', () => this.#db(instance).backend.session?.persistence.storeAll());
  }

  async #flush(instance) {
    const [world, start] = [this.#world, tick()];
    if (this.#fault === 'hung') return;
    const { isDone } = await instance.request('flushArchive', () => this.#db(instance).flushArchive(), [
      'StorageError',
      'Error',
    ]);
    if (!isDone || instance.needsReopening) return;
    const { Orders } = await this.#restore(['Orders']);
    world.table('Orders').checkSnapshot('the archive', Orders, start);
    world.count('restores during faults');
  }

  async #restore(names, at) {
    const { keys } = this.#world;
    const options = { name: 'db', ...(keys[0] && { encryptionKey: keys }) };
    const db = await Deployment.entry.Snowglobe.restore(
      { archive: { storage: this.#adapter() }, at },
      { storage: 'memory', ...options },
    );
    return this.#contents({ must: (_, call) => call() }, db, names).finally(() => db.close());
  }

  async #contents(instance, db, names) {
    const tables = {};
    for (const TableName of names ?? (await db.listTables()).TableNames) {
      tables[TableName] = await scan(instance, db.documentClient(), { TableName, ConsistentRead: true });
    }
    return tables;
  }

  /** Writes while the clock is ahead, and after its correction. The dates that it has skipped are not ambiguous. */
  async #runAhead(instance) {
    const world = this.#world;
    const client = new Client(world, instance, world.table('Orders'), world.config.regions[0]);
    world.log(`the clock is ${AHEAD_MS} ms ahead for one write`);
    host.moveClock(AHEAD_MS);
    const shownFrom = host.now;
    await client.put();
    host.moveClock(-AHEAD_MS, shownFrom);
    await client.put();
  }

  /** The bucket may stay down during an audit, so that its contents have to wait in the primary storage. */
  async audit(instance, isLast = false) {
    const [world, db] = [this.#world, this.#db(instance)];
    if (world.has.clockChanges && !isLast && world.chance(0.5)) await this.#runAhead(instance);
    const tables = await this.#contents(instance, db);
    await host.sleep(2_000);
    this.#points.push({ ms: host.now - 1_000, tables });
    if (!isLast && this.#fault !== undefined && world.chance(0.7)) return;
    this.#fault = undefined;
    const status = () => db.backend.session?.persistence.shipper.status();
    const isBehind = ({ unshippedSince, isKeyPending } = { unshippedSince: true }) => unshippedSince || isKeyPending;
    for (const end = host.elapsed + RECOVERY_MS; isBehind(status()); await host.sleep(1_000)) {
      world.check(host.elapsed < end, `the archive does not catch up: ${JSON.stringify(status())}`);
    }
    const bases = 1 + (world.upgrades?.completions ?? 0);
    this.#mayHaveGaps ||= bases - this.#archivedBases > WAITING_BASES_MAX;
    this.#archivedBases = bases;
    const mayHaveGaps = this.#mayHaveGaps || (world.keys[0] && !world.isAlwaysEncrypted);
    world.check(mayHaveGaps || status().gap === undefined, 'the archive has a gap');
    const earlier = this.#points.slice(0, -1).filter(({ ms }) => host.occurrences(ms) === 1 && ms > host.now - RETENTION_MS);
    for (const { ms, tables: expected } of [{ tables }, ...(isLast ? earlier : [])]) {
      const restored = await this.#restore(undefined, ms).catch((error) => {
        if (!(ms && mayHaveGaps && error.name === 'InvalidRestoreTimeException')) throw error;
      });
      world.count(restored ? 'restores' : 'restores in a gap');
      if (restored === undefined) continue;
      world.check(
        `${Object.keys(restored)}` === `${Object.keys(expected)}`,
        `the archive has the tables ${Object.keys(restored)}`,
      );
      // TTL may have deleted items since they were read.
      for (const [name, items] of Object.entries(expected))
        sameItems(
          world,
          `${name} in the archive at ${ms ?? 'its end'}`,
          restored[name].filter(isLasting),
          items.filter(isLasting),
        );
    }
  }
}
