// A fault that lasts for the rest of a process. Every call must settle, and the requests that do not need the storage's failing part succeed.

import { incompressibleString } from '../../support/incompressible.mjs';
import { host } from './host.mjs';
import { switches } from './patches.mjs';
import { ReadFaults } from './read-faults.mjs';
import { traffic } from './steps.mjs';
import { WriteFaults } from './write-faults.mjs';

const TIMEOUT_MS = 4_000;
/** A call may need several storage calls, and shards retry their messages. */
const SETTLE_MS = 300_000;
const COMMITS = /\/(journal|slot)\//;
/** Each also matches the deletions of those keys. */
const KEYS = [/./, COMMITS, COMMITS, /\/segment\//, /\/reserve\//, /\/(manifest|head)\//];

/** To be called after an audit. It ends with a crash, so the next audit shows that the fault has lost and damaged nothing. */
export async function checkLastingFault(world) {
  const { options } = world;
  world.crashAll();
  world.options = { ...options, readTimeoutMs: TIMEOUT_MS };
  const instance = await world.open();
  // Also lets the regions and shards find each other.
  await world.ledger.append(instance);
  await host.sleep(15_000);
  world.disturb();
  const settle = (what, work) =>
    Promise.race([work.then(() => true), host.sleep(SETTLE_MS)]).then((isSettled) =>
      world.check(isSettled, `a promise stays pending during a lasting fault: ${what}`),
    );
  await (world.chance(0.8) ? breakWrites : breakReads)(world, instance, settle);
  await settle('requests', world.joinTasks());
  await settle('flush', world.flush(instance));
  await settle('close', world.close(instance));
  switches.writeFaults = switches.readFaults = undefined;
  world.options = options;
}

async function breakWrites(world, instance, settle) {
  const { config, deployment, ledger, random } = world;
  const [db, doc] = [instance.db(config.regions[0]), instance.doc(config.regions[0])];
  const plan = { keys: random.pick(KEYS), fails: world.chance(0.2), applies: world.chance(0.5), once: world.chance(0.5) };
  plan.once &&= !plan.fails;
  world.log(`writes of ${plan.keys} break for good: ${JSON.stringify(plan)}`);
  const faults = new WriteFaults(plan);
  switches.writeFaults = faults;
  traffic(world);
  const Item = { id: -1, text: incompressibleString(100_000, 'lasting fault') };
  await settle(
    'put',
    Promise.all([ledger.append(instance), instance.request('put', () => doc.put({ TableName: 'Ledger', Item }))]),
  );
  if (faults.hits === 0 && world.can.compact)
    await settle(
      'compact',
      instance.request('compact', () => deployment.compact(db, instance)),
    );
  if (faults.hits === 0) return;
  world.count(plan.fails ? 'lasting write failures' : 'hung writes');
  for (const pauseMs of [1.5 * TIMEOUT_MS, 20_000]) {
    await host.sleep(pauseMs);
    await settle('a write', ledger.append(instance));
    const read = async () => {
      const isRead = (await ledger.read(instance)) && (await instance.request('list tables', () => db.listTables({}))).isDone;
      world.check(isRead || !deployment.readsDuringOutages, 'a read fails although only writes are broken');
    };
    await settle('a read', read());
  }
}

async function breakReads(world, instance, settle) {
  const db = instance.db(world.config.regions[0]);
  world.log('reads of segments hang or fail for good');
  switches.readFaults = new ReadFaults(world, { delayMs: 0, hangs: world.random.pick([0, 1]), failures: 1 });
  traffic(world);
  await settle('requests', world.joinTasks());
  const listed = instance.request('list tables', () => db.listTables({}));
  await settle('list tables', listed);
  // Shared stores and objects may have to load a new engine, whose catalog is a segment.
  const needsSegments = world.deployment.isConcurrent || world.config.hasSqlite !== undefined;
  world.check(needsSegments || (await listed).isDone, 'ListTables fails although only segments are unreadable');
  world.count('lasting read faults');
}
