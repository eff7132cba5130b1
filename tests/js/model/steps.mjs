// The steps that a run is made of: traffic, faults, changes of definitions, and the life cycle of processes.

import { audit } from './audit.mjs';
import { host } from './host.mjs';
import { switches } from './patches.mjs';
import { READ_TIMEOUT_MS, ReadFaults } from './read-faults.mjs';
import { tick } from './register.mjs';
import { Client } from './requests.mjs';
import { addReplica, toggle } from './schema.mjs';

export const MB = 1024 * 1024;
/** `Blobs` has so many items of this size. */
export const BLOBS = 40;
export const BLOB_BYTES = 50_000;

const range = (count, first = 0) => Array.from({ length: count }, (_, at) => first + at);
const busyTables = (world) => world.tables.filter(({ name }) => name !== 'Blobs');

export function clientOf(world, instance, table) {
  const region = world.random.pick(table.regions.filter((name) => instance?.databases.has(name)));
  return region && new Client(world, instance, table, region);
}

/** Starts a few clients, which run while the next steps happen. */
export function traffic(world) {
  const { random, has } = world;
  for (let count = 1 + random.below(3); count > 0; count -= 1) {
    const table = random.pick(busyTables(world));
    const client = clientOf(world, world.pickInstance(), table);
    const methods = ['put', 'put', 'putIfAbsent', 'update', 'delete', 'batch', 'get', 'get', 'get', 'queryIndex'];
    if (has.transactions && table.kind === 'LOCAL') methods.push('transact', 'transactWithToken', 'retryTransaction');
    const pauseMs = random.pick([0, 5, 100]);
    world.spawn(async () => {
      for (let left = 2 + random.below(8); left > 0 && client?.isConnected; left -= 1) {
        await client[random.pick(methods)]();
        if (pauseMs > 0) await host.sleep(random.next() * pauseMs);
      }
    });
  }
}

function ledgerTraffic(world) {
  const { random, has, ledger } = world;
  const methods = ['append', 'append', 'read', ...(has.transactions ? ['transfer', 'transfer', 'total'] : [])];
  for (let count = 1 + random.below(3); count > 0; count -= 1) {
    const instance = world.pickInstance();
    world.spawn(async () => {
      for (let left = 2 + random.below(5); left > 0 && instance?.isReady; left -= 1) {
        await ledger[random.pick(methods)](instance);
        await host.sleep(random.next() * random.pick([0, 50]));
      }
    });
  }
}

/** Changes a table while clients use it, at growing intervals. They do not wait for each other, because a request may be stuck. */
export function administer(world) {
  const { administrator, random } = world;
  if (administrator.isBusy) return;
  administrator.start();
  world.spawn(async () => {
    for (let left = 4, waitMs = 20; left > 0 && !world.isCalm; waitMs = Math.min(2 * waitMs, 20_000)) {
      const client = clientOf(world, world.pickInstance(), administrator.table);
      if (client) world.spawn(() => client[random.pick(['put', 'batch', 'get'])]());
      await host.sleep(random.next() * waitMs);
      if (!administrator.isBusy) left -= 1;
    }
  });
}

/** Overwrites blobs without a pause. Returns false if a write fails. */
export async function writeBlobs(world, client, bytes, batchSize) {
  for (let at = world.random.below(BLOBS), left = bytes; left > 0; at += batchSize, left -= batchSize * BLOB_BYTES) {
    const ids = range(batchSize, at).map((number) => `b${number % BLOBS}`);
    if (!client?.isConnected || !(await client.batch(ids, BLOB_BYTES))) return false;
  }
  return true;
}

/** Changes what can only change between two processes, and opens the database. */
export async function reopen(world) {
  const { has, random, config } = world;
  if (has.clockChanges && world.chance(0.4)) moveClock(world);
  if (has.history && world.chance(0.4)) world.history = 35;
  // Encrypting a database rewrites it, which needs space.
  if (has.encryption && !world.quota && world.keys[0] === undefined && world.chance(0.4)) world.keys = [world.newKey()];
  const isPartial = has.partialOpenings && config.regions.length === 3 && world.chance(0.4);
  const absent = isPartial ? random.pick(config.regions) : undefined;
  if (await world.open(config.regions.filter((region) => region !== absent))) return;
  await host.sleep(1_000);
}

function moveClock(world) {
  const ms = world.random.pick([-3_600_000, -60_000, -5_000, -5_000, 5_000, 600_000]);
  // A retry that waits in a queue would outlive its token.
  if (ms >= 600_000 && world.retriesInFlight > 0) return;
  world.log(`the clock moves by ${ms} ms`);
  // A request in flight, such as a round of a STRONG table, times out if the clock jumps forward.
  if (ms > 0) for (const instance of world.instances) instance.isDisturbed ||= instance.overdue(-1) !== undefined;
  host.moveClock(ms);
}

/** Writes enough for a checkpoint, in the background. */
function fillJournal(world, instance) {
  const client = clientOf(world, instance, world.table('Blobs'));
  world.spawn(() => writeBlobs(world, client, 4.5 * MB, world.random.pick([5, 20])));
}

/** Once per run, writes more keys than the engine tracks before it begins to prune, and enough for a checkpoint. */
async function manyItems(world, instance) {
  const table = world.table('Carts') ?? world.table('Orders');
  if (table.items.has('m100')) return;
  const client = clientOf(world, instance, table);
  const [bytes, pauseMs] = [world.random.pick([20, 1_000, 1_000, 1_000]), world.random.pick([5, 40])];
  for (let first = 0; first < 2_200 && client?.isConnected; first += 25) {
    const ids = range(25, first).map((number) => `m${number}`);
    await client.batch(ids, bytes);
    await host.sleep(pauseMs);
  }
}

/** For a while, reads of segments are slow, fail or never settle. A compaction first moves the rows to segments. */
async function faultyReads(world, instance) {
  if (world.hasReadFaults) return;
  const { pick } = world.random;
  STEPS.compact.run(world, instance);
  await host.sleep(pick([0, 1_000]));
  const faults = new ReadFaults(world, { delayMs: pick([20, 1_000]), failures: pick([0, 0.5]), hangs: pick([0, 0.3, 0.8]) });
  world.disturb();
  world.hasReadFaults = true;
  switches.readFaults = faults;
  world.spawn(async () => {
    await host.sleep(pick([500, 8_000]));
    switches.readFaults = undefined;
    await host.sleep(faults.hung > 0 ? READ_TIMEOUT_MS : 1_000);
    world.hasReadFaults = false;
  });
  traffic(world);
}

/** A random partition of a table that has traffic. */
function partitionOf(world, instance) {
  const db = world.random.pick([...instance.databases.values()]);
  return { db, partition: world.random.pick(db.cluster.describe().partitions.filter(({ table }) => table !== 'Blobs')) };
}

/** Each step has a weight, may need a feature, and gets one of the processes. `once` limits an expensive step to one use per run. */
export const STEPS = {
  traffic: { weight: 24, run: traffic },
  ledgerTraffic: { weight: 6, run: ledgerTraffic },
  administer: { weight: 8, needs: 'tableChanges', run: administer },
  audit: { weight: 3, run: audit },
  flush: { weight: 2, run: (world, instance) => world.flush(instance) },
  wait: {
    weight: 2,
    async run(world, instance) {
      const start = tick();
      // After an hour, TTL can be disabled again. Observers that poll would make that expensive.
      const longMs = world.table('Drafts')?.expiresUntilMs > host.latest && !world.has.observers ? 3_610_000 : 310_000;
      await host.sleep(world.random.pick([6_000, 6_000, longMs]));
      // Relaxed durability stores a write within 0.1 seconds.
      if (instance.isAlive && !instance.isDisturbed) world.noteStored(start);
    },
  },
  restart: { weight: 4, needs: 'restarts', run: (world, instance) => world.close(instance) },
  crash: { weight: 3, needs: 'crashes', run: (world, instance) => world.crash(instance) },
  crashAtStorageCall: {
    weight: 4,
    needs: 'crashes',
    run(world) {
      world.callsUntilCrash = world.random.below(world.random.pick([4, 40]));
    },
  },
  outage: {
    weight: 5,
    needs: 'outages',
    run(world) {
      const end = world.beginOutage(['full', 'down', 'flaky', 'flaky', 'slow']);
      void host.sleep(world.random.pick([30, 500, 20_000])).then(end);
    },
  },
  // Whatever the process does in memory while its storage fails, none of it is ever stored.
  fatalOutage: {
    weight: 3,
    needs: 'fatalOutages',
    async run(world, instance) {
      const end = world.beginOutage(['full', 'down']);
      traffic(world);
      if (world.has.checkpoints && world.chance(0.5)) fillJournal(world, instance);
      if (world.has.manyItems) await manyItems(world, instance);
      await host.sleep(world.random.next() * 2_000);
      world.crash(instance);
      end();
    },
  },
  faultyReads: { weight: 8, needs: 'readFaults', run: faultyReads },
  anotherInstance: { weight: 4, run: (world) => world.instances.length < world.deployment.maxInstances && world.open() },
  changeKey: {
    weight: 3,
    needs: 'keyChanges',
    async run(world, instance) {
      if (world.keys[0] === undefined || instance.needsReopening) return;
      const key = world.newKey();
      world.keys = world.chance(0.5) ? [key, ...world.keys] : [...world.keys, key];
      const db = world.random.pick([...instance.databases.values()]);
      if ((await instance.request('changeKey', () => db.changeKey(key))).isDone) world.keys = [key];
    },
  },
  moveClock: { weight: 1, needs: 'clockChanges', run: moveClock },
  cut: {
    weight: 3,
    needs: 'cuts',
    run(world, { regions, databases }) {
      const names = [...databases.keys()];
      const alone = world.random.pick(names);
      world.log(`${alone} is cut off`);
      world.disturb();
      regions?.cut(
        [alone],
        names.filter((name) => name !== alone),
      );
    },
  },
  heal: { weight: 3, needs: 'cuts', run: (_, { regions }) => regions?.heal() },
  closeRegion: {
    weight: 1,
    needs: 'partialOpenings',
    async run(world, instance) {
      if (instance.databases.size < 2) return;
      const region = world.random.pick([...instance.databases.keys()]);
      await instance.closeRegion(region);
    },
  },
  failover: {
    weight: 3,
    needs: 'failovers',
    run(world, instance) {
      const { db, partition } = partitionOf(world, instance);
      if (!partition?.replicas.every(({ role }) => role !== 'down') || partition.leader === null) return;
      world.log(`the leader of partition ${partition.id} of ${partition.table} is killed`);
      world.disturb();
      db.cluster.kill(partition.leader);
      world.spawn(async () => {
        await host.sleep(world.random.pick([100, 8_000]));
        await instance.request('restart replicas', () => db.cluster.restart());
      });
    },
  },
  split: {
    weight: 4,
    needs: 'splits',
    run(world, instance) {
      const { db, partition } = partitionOf(world, instance);
      // A partition with a single partition key cannot be split.
      return (
        partition &&
        instance.request(`split ${partition.id} of ${partition.table}`, () => db.cluster.split(partition.id), ['TypeError'])
      );
    },
  },
  toggleIndex: {
    weight: 4,
    needs: 'indexChanges',
    run: (world, instance) =>
      toggle(world, instance, world.random.pick(busyTables(world).filter(({ isAdministered }) => !isAdministered)), 'index'),
  },
  toggleStream: {
    weight: 4,
    needs: 'streamChanges',
    run: (world, instance) => toggle(world, instance, world.table('Orders'), 'stream'),
  },
  togglePitr: {
    weight: 3,
    needs: 'backups',
    async run(world, instance) {
      const table = world.table('Orders');
      // Mostly leaves it enabled.
      await toggle(world, instance, table, 'pitr');
      if (table.settings.pitr.versions.at(-1).label === undefined && world.chance(0.8))
        await toggle(world, instance, table, 'pitr');
    },
  },
  restore: { weight: 4, needs: 'restores', run: (world, instance) => world.spawn(() => world.restores.restore(instance)) },
  addReplica: { weight: 2, needs: 'regions', run: (world, instance) => addReplica(world, instance, world.table('Carts')) },
  fillJournal: { weight: 4, needs: 'checkpoints', run: fillJournal },
  compact: {
    weight: 6,
    needs: 'compactions',
    run(world, instance) {
      const db = world.random.pick([...instance.databases.values()]);
      world.spawn(() =>
        instance.request('compact', () => world.deployment.compact(db, instance), ['StorageError', 'DatabaseClosedError']),
      );
    },
  },
  snapshot: {
    weight: 2,
    needs: 'snapshots',
    run(world, instance) {
      const db = world.random.pick([...instance.databases.values()]);
      const isCancelled = (error) => instance.isClosing && error.name === 'DatabaseClosedError';
      // Without a lock, an instance that has opened before another one created the tables still has none.
      const isStale = (error) => world.config.hasLock === false && /has never had a table/.test(error.message);
      const take = () => db.snapshot().catch((error) => isCancelled(error) || isStale(error) || Promise.reject(error));
      world.spawn(() => instance.request('snapshot', take));
    },
  },
  manyItems: { weight: 1, needs: 'manyItems', run: manyItems },
};
