// Buckets and table readers for the tests of DynamoDB's operations on the archive.

import assert from 'node:assert/strict';
import { gunzipSync } from 'node:zlib';

export const pitr = (PointInTimeRecoveryEnabled, more) => ({
  PointInTimeRecoverySpecification: { PointInTimeRecoveryEnabled, ...more },
});

/** A storage adapter. `before` runs ahead of each call, and may throw or wait. */
export function mapBucket(values = new Map()) {
  const calls = {
    get: (key) => values.get(key)?.slice(),
    put: (key, value) => void values.set(key, value.slice()),
    create: (key, value) => !values.has(key) && Boolean(values.set(key, value.slice())),
    delete: (key) => void values.delete(key),
    list: (prefix) => [...values.keys()].filter((key) => key.startsWith(prefix)),
    batch(changes) {
      for (const { key, value } of changes) calls[value === undefined ? 'delete' : 'put'](key, value);
    },
  };
  const bucket = { values, before() {} };
  for (const [name, call] of Object.entries(calls)) {
    bucket[name] = async (...args) => {
      await bucket.before(name, args[0]);
      return call(...args);
    };
  }
  return bucket;
}

async function poll(shop, request, isDone) {
  for (let attempt = 0; attempt < 100; attempt += 1) {
    const response = await shop.wait(request());
    if (isDone(response)) return response;
    await shop.root.advance(5_000);
  }
  assert.fail('the job has not ended');
}

export async function restoredItems(shop, TableName, input) {
  await poll(
    shop,
    () => shop.db.describeTable({ TableName }),
    ({ Table }) => Table.TableStatus === 'ACTIVE',
  );
  return shop.items({ TableName, ...input });
}

export async function endedExport(shop, { ExportDescription: { ExportArn } }) {
  const hasEnded = ({ ExportDescription }) => ExportDescription.ExportStatus !== 'IN_PROGRESS';
  return (await poll(shop, () => shop.db.describeExport({ ExportArn }), hasEnded)).ExportDescription;
}

export function exportedLines({ values }, { ExportManifest, FailureMessage }) {
  assert.equal(FailureMessage, undefined);
  const lines = (bytes) => Buffer.from(bytes).toString().split('\n').filter(Boolean);
  const files = lines(values.get(JSON.parse(lines(values.get(ExportManifest))).manifestFilesS3Key));
  return files.flatMap((file) => lines(gunzipSync(values.get(JSON.parse(file).dataFileS3Key)))).sort();
}
