// Deleted data leaves the storage by its deadline, although the database gets no more writes.

import { incompressibleString } from '../../../support/incompressible.mjs';
import { host } from '../host.mjs';
import { definitionOf } from '../schema.mjs';

const HOUR_MS = 3_600_000;
const DAY_MS = 24 * HOUR_MS;
const CLEANUP_REQUESTS_MAX = 200;
/** Each of these tables has one item with a secret. */
const TABLES = ['Dropped', 'Deleted', 'Overwritten'];
const Key = { id: 'secret' };

const secretOf = (table) => incompressibleString(64, table);
/** The end of a stored value may cut one part in two, and compression may join either end of a secret to its surroundings. */
const partsOf = (secret) => [secret.slice(8, 32), secret.slice(32, 56)];

/** To be called after an audit. */
export async function checkErasure(world, instance) {
  const { deployment, random, config } = world;
  const [db, doc] = [instance.db(config.regions[0]), instance.doc(config.regions[0])];
  const isStored = (table) => partsOf(secretOf(table)).some((part) => deployment.contains(part));
  const expectErased = (table, when) => world.check(!isStored(table), `the secret of ${table} is still stored ${when}`);
  const put = (TableName, Item) => instance.must(`put into ${TableName}`, () => doc.put({ TableName, Item }));

  for (const table of TABLES) {
    await instance.must(`create ${table}`, () => db.createTable(definitionOf(table, { index: world.chance(0.5) })));
    await put(table, { ...Key, category: 'c0', text: secretOf(table) });
    await put(table, { id: 'kept', padding: world.compression.pad('', random.pick([0, 2_000])) });
  }
  if (world.can.compact && world.chance(0.6)) await instance.must('compact', () => deployment.compact(db, instance));
  await world.flush(instance);
  world.check(TABLES.every(isStored), 'the test cannot find its secrets in the storage');

  await instance.must('delete the secret', () => doc.delete({ TableName: 'Deleted', Key }));
  await put('Overwritten', Key);
  await instance.must('drop the table', () => db.deleteTable({ TableName: 'Dropped' }));
  await world.flush(instance);
  if (deployment.canClose && world.chance(0.3)) {
    await world.closeAll();
    expectErased('Dropped', 'after a clean close');
  }
  for (const table of world.tables) table.noteHistoryExpired();
  await sleep(world, random.below(20) * HOUR_MS, DAY_MS);
  await requestWhile(world, () => isStored('Dropped'));
  expectErased('Dropped', 'after a day');
  await sleep(world, random.below(28) * DAY_MS, random.pick([29, 29, 400]) * DAY_MS);
  await requestWhile(world, () => TABLES.some(isStored));
  for (const table of TABLES) expectErased(table, 'after 30 days');
  world.count('erasures');
  await world.closeAll();
}

/** Lets `totalMs` pass, in two parts. The database is open, closed or crashed meanwhile. */
async function sleep(world, firstMs, totalMs) {
  for (const ms of [firstMs, totalMs - firstMs]) {
    await world.interrupt();
    world.log(`${ms / HOUR_MS} hours pass`);
    const hasWorked = await world.deployment.passTime(ms);
    if (!hasWorked) await visit(world);
  }
}

/** In a Worker or in Lambda, a cleanup advances by a few storage calls in each request. */
async function requestWhile(world, isUnfinished) {
  if (!world.deployment.worksOnlyInRequests) return;
  for (let count = 0; count < CLEANUP_REQUESTS_MAX && isUnfinished(); count += 1) {
    for (const instance of world.instances) await world.ledger.read(instance);
    await host.sleep(2_000);
  }
}

/** A closed database catches up when it opens, and one on a machine that has slept at its next request. */
async function visit(world) {
  const instance = world.pickInstance() ?? (await world.open());
  // Without a lock, only a process that has written cleans up.
  if (world.deployment.lacksLock) {
    const doc = instance.doc(world.config.regions[0]);
    await instance.must('become the owner', () => doc.put({ TableName: 'Deleted', Item: { id: `${host.now}` } }));
  }
  for (let count = 0; count < 3; count += 1) {
    await world.ledger.read(instance);
    await host.sleep(10_000);
  }
}
