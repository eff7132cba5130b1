// Bursts, retries that outlast a process, and readers beside the writer.

import { recover } from '../audit.mjs';
import { readTable, sameItems } from '../contents.mjs';
import { host } from '../host.mjs';
import { tick } from '../register.mjs';
import { clientOf, MB, STEPS, traffic } from '../steps.mjs';

const BURST_ITEM_BYTES = 380_000;

/** More concurrent writes than fit in a commit batch, or in the queue. Each waits or is rejected, and the next write needs no restart. */
export async function burst(world) {
  const [table, { random }] = [world.table('Blobs'), world];
  const ids = Array.from({ length: (random.pick([6, 24]) * MB) / BURST_ITEM_BYTES }, (_, at) => `b${at % 12}`);
  const client = clientOf(world, await recover(world), table);
  world.log(`a burst of ${ids.length} writes`);
  world.isOverloaded = true;
  const writes = ids.map((id) => client.put(id, BURST_ITEM_BYTES));
  traffic(world);
  const hasCrashed = world.chance(0.3);
  if (hasCrashed) {
    world.isCalm = false;
    await random.pick(writes);
    world.crashAll();
  }
  await Promise.all(writes);
  const instance = await recover(world);
  // The requests of a Durable Object that was reset count against its isolate for five seconds.
  if (hasCrashed && 'hasSqlite' in world.config) await host.sleep(5_001);
  world.isOverloaded = false;
  const next = clientOf(world, instance, table);
  await next.put(ids[0], BURST_ITEM_BYTES);
  for (const { id } of await readTable(instance, table)) await next.delete(id);
}

/** A token has to be found in a segment, or by another process. */
async function retryLater(world, instance) {
  const table = world.table('Orders');
  await clientOf(world, instance, table)?.transactWithToken();
  if (world.can.compact && instance.isReady) STEPS.compact.run(world, instance);
  await host.sleep(world.random.pick([10, 2_000]));
  if (world.chance(0.6)) world.crashAll();
  if (world.instances.length === 0) await world.open();
  for (let count = 0; count < 3; count += 1) await clientOf(world, world.pickInstance(), table)?.retryTransaction();
}

/** The options that open the database through an adapter which must not be written to. */
function sourceOf(world) {
  const storage = world.deployment.newAdapter();
  for (const method of ['put', 'delete', 'batch', 'append', 'create'].filter((name) => name in storage)) {
    storage[method] = () => world.fail(`a reader has called ${method}()`);
  }
  return { storage, name: 'db', region: world.config.regions[0], ...(world.keys[0] && { encryptionKey: world.keys }) };
}

async function scanOrders(db) {
  const items = [];
  let ExclusiveStartKey;
  do {
    const page = await db.documentClient().scan({ TableName: 'Orders', ConsistentRead: true, ExclusiveStartKey });
    items.push(...page.Items);
    ExclusiveStartKey = page.LastEvaluatedKey;
  } while (ExclusiveStartKey !== undefined);
  return items;
}

/** A read-only database has every write that preceded its opening, and keeps that state or fails with `taken`. */
async function readBesideWriter(world) {
  const { Snowglobe } = world.deployment.constructor.entry;
  const instance = await recover(world);
  const work = () => {
    traffic(world);
    STEPS.compact.run(world, instance);
  };
  const start = tick();
  work();
  await host.sleep(world.random.below(30));
  let reader;
  try {
    reader = await Snowglobe.open({ ...sourceOf(world), readOnly: true, cacheBytes: 0 });
    const items = await scanOrders(reader);
    world.table('Orders').checkSnapshot('a read-only database', items, start);
    world.count('read-only scans');
    await world.joinTasks();
    work();
    await world.joinTasks();
    sameItems(world, 'a read-only database has changed', await scanOrders(reader), items);
  } catch (error) {
    if ((error.reason ?? error.cause?.reason) !== 'taken') throw error;
  } finally {
    await reader?.close();
  }
}

/** Whatever a crash leaves is undamaged, so its copy loses nothing. */
async function salvage(world) {
  const { MemoryStorage, Snowglobe } = world.deployment.constructor.entry;
  const instance = await recover(world);
  const start = tick();
  traffic(world);
  STEPS.compact.run(world, instance);
  await host.sleep(world.random.below(100));
  world.crashAll();
  await world.endFaults();
  const [source, storage] = [sourceOf(world), new MemoryStorage()];
  const { losses, skipped, damagedJournal } = await Snowglobe.salvage(source, { storage });
  const damage = [...losses, ...skipped, damagedJournal ?? []].flat();
  world.check(damage.length === 0, `salvage finds damage: ${JSON.stringify(damage)}`);
  const copy = await Snowglobe.open({ ...source, storage });
  world.table('Orders').checkSnapshot('a salvaged database', await scanOrders(copy), start);
  world.count('salvages');
  await copy.close();
}

export const UNATTENDED_STEPS = {
  retryLater: { weight: 5, needs: 'transactions', run: retryLater },
  readBesideWriter: { weight: 6, needs: 'readers', once: true, run: readBesideWriter },
  salvage: { weight: 4, needs: 'salvage', once: true, run: salvage },
};
