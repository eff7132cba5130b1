// Each scenario leaves a database with background work, and then sends no request. Its last phases show what was left for requests.

import assert from 'node:assert/strict';
import { incompressibleString } from '../../../support/incompressible.mjs';
import { host } from '../../model/host.mjs';
import { switches } from '../../model/patches.mjs';
import { definitionOf } from '../../model/schema.mjs';
import { WriteFaults } from '../../model/write-faults.mjs';

const TableName = 'Notes';
const ITEMS = 8;
const DAY_MS = 86_400_000;
/** These end between the ticks of periodic timers. */
const OUTAGE_MS = 97_300;
const RECOVERY_MS = 131_300;
const WAKE_MS = 661_300;
const PAUSE_MS = 17_300;

const WITH_ARCHIVE = { needsArchive: true, deployments: ['archived', 'archived-object', 'durable-object', 'spread'] };

const textOf = (id, bytes = 8_000) => incompressibleString(bytes, id);
const put = (id, bytes) => (_, doc) => doc.put({ TableName, Item: { id, text: textOf(id, bytes) } });
const get = (id) => async (_, doc) =>
  (await doc.get({ TableName, Key: { id }, ConsistentRead: true })).Item ? 'found' : 'absent';
const status = async (db) => [...new Set((await db.status()).problems.map(({ code }) => code))].join(', ') || 'ok';

/** Stores enough to split a spread database. */
async function prepare(run) {
  await run.send((db) => db.createTable(definitionOf(TableName, {})));
  for (let n = 0; n < ITEMS; n += 1) await run.send(put(`item ${n}`));
  await host.sleep(PAUSE_MS);
}

async function failedCommit(run) {
  await prepare(run);
  await run.request('put', put('first', 100));
  const heal = run.failStorage();
  await run.request('the storage fails, put', put('second', 100));
  await run.idle('still failing', OUTAGE_MS);
  heal();
  await run.idle('repaired', RECOVERY_MS);
  await run.request('status', status);
  await run.request('get', get('second'));
  await run.send(put('third', 100));
  const healAgain = run.failStorage();
  await assert.rejects(run.send(put('third', 200)));
  healAgain();
  await run.request('a brief failure, status', status);
}

async function failedReads(run) {
  const scan = (_, doc) => doc.scan({ TableName });
  await prepare(run);
  await run.send((db) => run.deployment.compact(db));
  await run.restart();
  await host.sleep(PAUSE_MS);
  await run.send(get('absent'));
  const heal = run.failReads();
  await run.request('reads fail, scan', scan);
  await run.idle('still failing', OUTAGE_MS);
  heal();
  await run.idle('repaired', RECOVERY_MS);
  await run.request('status', status);
  await run.request('scan', scan);
}

async function failedCheckpoint(run) {
  await prepare(run);
  switches.writeFaults = new WriteFaults({ keys: /\/segment\//, fails: true });
  await run.request('segments fail, compact', (db) => run.deployment.compact(db));
  await run.idle('still failing', OUTAGE_MS);
  switches.writeFaults = undefined;
  await run.idle('repaired', RECOVERY_MS);
  await run.request('status', status);
}

async function fullStorage(run) {
  await prepare(run);
  run.deployment.prepareQuota();
  // Only a database of this size has a reserve.
  for (let n = 0; n < 8; n += 1) await run.send(put(`large ${n}`, 60_000));
  await host.sleep(PAUSE_MS);
  await run.limitSpace(0);
  await assert.rejects(async () => {
    for (let n = 0; n < 100; n += 1) await run.send(put(`filler ${n}`, 60_000));
  });
  await run.request('full, status', status);
  await run.idle('still full', OUTAGE_MS);
  await run.limitSpace(Number.POSITIVE_INFINITY);
  await run.idle('the quota is lifted', RECOVERY_MS);
  await run.request('status', status);
  await run.request('put', put('last', 100));
}

async function dueCleanup(run) {
  const { deployment } = run;
  const state = () => (deployment.contains(textOf('item 0').slice(20, 50)) ? 'still stored' : 'erased');
  await prepare(run);
  await run.request('delete an item', (_, doc) => doc.delete({ TableName, Key: { id: 'item 0' } }));
  await host.sleep(PAUSE_MS);
  assert.equal(state(), 'still stored');
  await run.phase('30 days pass', async () => {
    if (!(await deployment.passTime(30 * DAY_MS))) await host.sleep(WAKE_MS);
    return state();
  });
  await run.phase('five gets', async () => {
    for (let n = 0; n < 5; n += 1) await run.send(get('item 1')).then(() => host.sleep(2_100));
    return state();
  });
}

async function failedUpload(run) {
  await prepare(run);
  await run.send((db) => db.flushArchive());
  run.isBucketDown = true;
  await run.request('the bucket fails, put', put('unshipped', 100));
  await run.idle('still failing', 3 * OUTAGE_MS);
  run.isBucketDown = false;
  await run.idle('repaired', WAKE_MS);
  await run.request('status', status);
  await run.request('flushArchive', (db) => db.flushArchive());
}

async function interruptedRestore(run) {
  await prepare(run);
  const { BackupArn } = (await run.send((db) => db.createBackup({ TableName, BackupName: 'backup' }))).BackupDetails;
  // Otherwise so small a restore would end within its request.
  run.bucketLatencyMs = 2_000;
  const { TableDescription } = await run.send((db) => db.restoreTableFromBackup({ BackupArn, TargetTableName: 'Copy' }));
  assert.equal(TableDescription.TableStatus, 'CREATING');
  Object.assign(run, { isBucketDown: true, bucketLatencyMs: 1 });
  await run.idle('the bucket fails', OUTAGE_MS);
  await run.restart();
  await run.idle('restarted', OUTAGE_MS);
  run.isBucketDown = false;
  await run.idle('repaired', WAKE_MS);
  await run.request('scan the copy', async (_, doc) => `${(await doc.scan({ TableName: 'Copy' })).Count} of ${ITEMS} items`);
  await run.request('status', status);
}

/** `features` are those of the model, and `options` those of the database. Without `deployments`, a scenario runs on all. */
export const SCENARIOS = {
  'a failed commit': { play: failedCommit },
  'failed reads': { play: failedReads, options: { cacheBytes: 0 } },
  'a failed checkpoint': { play: failedCheckpoint },
  'a full storage that gains space': { play: fullStorage, features: { quotas: true } },
  'a due cleanup': { play: dueCleanup },
  'a failed upload': { play: failedUpload, ...WITH_ARCHIVE },
  'an interrupted restore': { play: interruptedRestore, ...WITH_ARCHIVE },
};
