// Uses each capability through requests, methods and options, and compares the rejections with the package's table.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MemoryStorage } from 'snowglobe';
import { CAPABILITIES } from '../../../target/js/base/capabilities.js';
import { NOTES, PITR, POLICY, VECTOR_INDEX } from '../core/support.mjs';

const { TableName } = NOTES;
const TableArn = `arn:aws:dynamodb:local-1:000000000000:table/${TableName}`;
const StreamArn = 'arn:aws:kinesis:local-1:000000000000:stream/changes';
const OTHER = { ...NOTES, TableName: 'Other' };

function firstResult(db, query) {
  let stop;
  return new Promise((resolve, reject) => {
    stop = db.live(query, resolve, reject);
  }).finally(() => stop?.());
}

/** The engine rejects these. */
const REQUESTS = {
  backups: [
    (db) => db.createBackup({ TableName, BackupName: 'backup' }),
    (db) => db.updateContinuousBackups({ TableName, ...PITR }),
    (db) =>
      db.restoreTableToPointInTime({ SourceTableName: TableName, TargetTableName: 'Past', UseLatestRestorableTime: true }),
  ],
  live: [(db) => firstResult(db, { TableName, Key: { id: { S: 'a' } } })],
  liveScans: [(db) => firstResult(db, { TableName })],
  partiql: [(db) => db.executeStatement({ Statement: `SELECT * FROM ${TableName}` })],
  vectors: [(db) => db.createTable({ ...OTHER, VectorIndexes: [VECTOR_INDEX] })],
  access: [(db) => db.putResourcePolicy({ ResourceArn: TableArn, Policy: POLICY })],
  transfers: [
    (db) => db.exportTableToPointInTime({ TableArn, S3Bucket: 'bucket' }),
    (db) => db.importTable({ S3BucketSource: { S3Bucket: 'bucket' }, InputFormat: 'CSV', TableCreationParameters: OTHER }),
  ],
  regions: [(db) => db.updateTable({ TableName, ReplicaUpdates: [{ Create: { RegionName: 'eu-west-1' } }] })],
  kinesis: [(db) => db.enableKinesisStreamingDestination({ TableName, StreamArn })],
  metrics: [(db) => db.updateContributorInsights({ TableName, ContributorInsightsAction: 'ENABLE' })],
  autoscaling: [(db) => db.updateTableReplicaAutoScaling({ TableName })],
};

const OPTIONS = {
  history: { history: 1 },
  archive: { archive: { storage: Object.assign(new MemoryStorage(), { create: async () => true }) } },
  credentials: { credentials: { AKIA: 'secret' } },
  buckets: { buckets: {} },
  clock: { clock: 'virtual' },
  'cluster.network': { cluster: { network: {} } },
  'cluster.throttling': { cluster: { throttling: true } },
  'cluster.transientStates': { cluster: { transientStates: true } },
  'cluster.thresholds': { cluster: { thresholds: {} } },
};

/** The paths of the method at `path`, or of all methods of the object there. */
const methodsAt = (db, path) =>
  typeof db[path] === 'object' ? Object.keys(db[path]).map((name) => `${path}.${name}`) : [path];

async function call(db, path) {
  const [first, second] = path.split('.');
  const result = await (second === undefined ? db[first]() : db[first][second]());
  // A fork or a stream.
  await (result?.close?.() ?? result?.cancel?.());
}

/**
 * `open(options, use)` calls `use` with a new database that has the table `NOTES`. `rejection` matches the deployment's messages, and
 * `tolerated` lists the members and options of missing capabilities that it does not reject.
 */
export function testCapabilities(deployment, { open, rejection, tolerated, skip }) {
  for (const [name, { missingIn, methods = [], options = [] }] of Object.entries(CAPABILITIES)) {
    const requests = REQUESTS[name] ?? [];
    if (requests.length + methods.length + options.length === 0) continue;
    const isMissing = missingIn.includes(deployment);
    const isProbed = (path) => !tolerated.includes(path);

    test(`${deployment} ${isMissing ? 'rejects' : 'has'} ${name}`, { skip }, async () => {
      const check = (result, error, what) =>
        isMissing ? assert.rejects(result, { ...error, message: rejection }, what) : result;
      await open({}, async (db) => {
        for (const send of requests) await check(send(db), { name: 'ValidationException' }, `${send}`);
        for (const path of methods.flatMap((path) => methodsAt(db, path)).filter(isProbed)) {
          // A method that exists may reject its missing arguments.
          const result = call(db, path).catch((error) => error.name === 'TypeError' || Promise.reject(error));
          await check(result, {}, path);
        }
      });
      for (const path of options) {
        const result = open(OPTIONS[path] ?? assert.fail(`no value for ${path}`), (db) => db.listTables());
        await (isProbed(path) ? check(result, {}, path) : result);
      }
    });
  }
}
