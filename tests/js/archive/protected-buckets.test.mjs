// Buckets with S3 Object Lock or an R2 bucket lock, and role credentials. All services are mocks on loopback.

import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { mkdir, readFile, symlink } from 'node:fs/promises';
import { createServer } from 'node:http';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { test } from 'node:test';
import { promisify } from 'node:util';
import { R2Storage, S3Storage, Snowglobe } from 'snowglobe';
import { inRoot } from '../../../scripts/lib/paths.mjs';
import { cli } from '../../support/package.mjs';
import { ID_TABLE } from '../../support/storage.mjs';
import { range, TableName, temporaryDirectory } from '../support/layouts.mjs';

const BYTE = new Uint8Array(1);
const s3Error = (status, code) => [status, `<Error><Code>${code}</Code></Error>`];

/** `respond` returns a status and a body. */
async function serve(t, respond) {
  const server = createServer(async (request, response) => {
    const [status, body] = respond(request, await buffer(request));
    response.writeHead(status).end(body);
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  t.after(() => server.close().closeAllConnections());
  return `http://127.0.0.1:${server.address().port}`;
}

/** The bucket `shop`, with a default retention period and without permission to delete. `intercept` may respond first. */
async function lockedBucket(t, intercept) {
  const values = new Map();
  const put = (key, headers, body) => {
    // S3, "PutObject", Content-MD5.
    if (headers['content-md5'] === undefined) return s3Error(400, 'InvalidRequest');
    if (headers['content-md5'] !== createHash('md5').update(body).digest('base64')) return s3Error(400, 'BadDigest');
    if (headers['if-none-match'] === '*' && values.has(key)) return s3Error(412, 'PreconditionFailed');
    values.set(key, body);
    return [200];
  };
  const respond = ({ method, url, headers }, body) => {
    const [key, query] = url.slice('/shop/'.length).split('?');
    if (method === 'PUT') return put(key, headers, body);
    if (method !== 'GET') return s3Error(403, 'AccessDenied');
    if (key !== '') return values.has(key) ? [200, values.get(key)] : s3Error(404, 'NoSuchKey');
    const keys = [...values.keys()].filter((name) => name.startsWith(new URLSearchParams(query).get('prefix'))).sort();
    const contents = keys.map((name) => `<Contents><Key>${name}</Key></Contents>`).join('');
    return [200, `<ListBucketResult><IsTruncated>false</IsTruncated>${contents}</ListBucketResult>`];
  };
  const endpoint = await serve(t, (request, body) => intercept?.(request, body) ?? respond(request, body));
  return { endpoint, values, storage: new S3Storage({ url: `${endpoint}/shop` }) };
}

async function archiveItem(t, storage) {
  const db = await Snowglobe.open({
    storage: { directory: await temporaryDirectory(t) },
    template: ID_TABLE,
    archive: { storage },
  });
  try {
    await db.flushArchive();
    await db.documentClient().put({ TableName, Item: { id: 1 } });
    await db.flushArchive();
    await db.createBackup({ TableName, BackupName: 'first' });
    assert.deepEqual((await db.status()).problems, []);
  } finally {
    await db.close();
  }
}

test('an upload of any length and alignment has its MD5', async (t) => {
  const { storage, values } = await lockedBucket(t);
  const bytes = new Uint8Array(300_000).map((_, at) => at * 131 + (at >> 8));
  for (const length of [...range(130), 299_999]) {
    const value = bytes.subarray(1, 1 + length);
    await storage[length % 2 ? 'put' : 'create'](`k${length}`, value);
    assert.ok(values.get(`k${length}`).equals(value));
  }
  assert.equal(await storage.create('k1', BYTE), false);
});

test('an upload that is corrupted in transit is retried', async (t) => {
  let attempts = 0;
  const { storage, values } = await lockedBucket(t, (_, body) => {
    if (++attempts === 1) body[0] ^= 1;
  });
  await storage.put('a', BYTE);
  assert.deepEqual([attempts, ...values.get('a')], [2, 0]);
});

test('a database is archived to a bucket with Object Lock, and restored from it', async (t) => {
  const { storage } = await lockedBucket(t);
  await archiveItem(t, storage);
  const db = await Snowglobe.restore({ archive: storage }, { storage: 'memory' });
  t.after(() => db.close());
  assert.deepEqual((await db.documentClient().scan({ TableName })).Items, [{ id: 1 }]);
});

test('create() finds that an object under an R2 bucket lock exists, and put() is denied', async (t) => {
  const put = () => Promise.reject(new Error('put: The object is locked. (10069)'));
  const { storage } = await lockedBucket(t, () => s3Error(403, 'ObjectLockedByBucketPolicy'));
  for (const adapter of [storage, new R2Storage({ put, head: async () => ({ size: 1 }) })]) {
    assert.equal(await adapter.create('a', BYTE), false);
    await assert.rejects(adapter.put('a', BYTE), { reason: 'denied' });
  }
});

test('the Docker image has the version of the AWS SDK that is tested', async () => {
  const versionIn = async (folder) =>
    JSON.parse(await readFile(inRoot(folder, 'package-lock.json'))).packages['node_modules/@aws-sdk/client-dynamodb'].version;
  assert.equal(await versionIn('docker'), await versionIn('.'));
});

test("in the Docker image's layout, the command signs with a container's role, and renews its credentials", async (t) => {
  const signers = [];
  const { endpoint, storage } = await lockedBucket(t, ({ headers }) => {
    if (headers.authorization)
      signers.push(`${/Credential=(\w+)/.exec(headers.authorization)[1]} ${headers['x-amz-security-token']}`);
  });
  await archiveItem(t, storage);
  let issued = 0;
  const role = await serve(t, () => {
    issued += 1;
    // The first credentials expire at once.
    const Expiration = new Date(Date.now() + (issued - 1) * 3_600_000);
    return [
      200,
      JSON.stringify({ AccessKeyId: `key${issued}`, SecretAccessKey: 'secret', Token: `token${issued}`, Expiration }),
    ];
  });
  const root = await temporaryDirectory(t);
  const stage = (await readFile(inRoot('Dockerfile'), 'utf8')).split(/^FROM .*$/m).at(-1);
  const [modules, cwd] = [/^COPY --from=sdk \S+ (\S+)/m, /^WORKDIR (\S+)/m].map((pattern) =>
    join(root, pattern.exec(stage)[1]),
  );
  await mkdir(cwd, { recursive: true });
  await symlink(inRoot('node_modules'), modules, 'junction');
  const env = {
    HOME: cwd,
    USERPROFILE: cwd,
    AWS_EC2_METADATA_DISABLED: 'true',
    AWS_ENDPOINT_URL: endpoint,
    AWS_CONTAINER_CREDENTIALS_FULL_URI: role,
  };
  await promisify(execFile)(process.execPath, [cli, 'archive', 'verify', '--archive', 's3://shop'], { cwd, env });
  assert.deepEqual([...new Set(signers)], ['key1 token1', 'key2 token2']);
});
