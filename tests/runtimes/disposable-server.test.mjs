// `snowglobe serve --restore-if-empty` on a real S3 server, with encryption. Each round loses the directory.

import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { DynamoDB } from '@aws-sdk/client-dynamodb';
import { DynamoDBDocument } from '@aws-sdk/lib-dynamodb';
import { AwsClient } from 'aws4fetch';
import { S3Storage, Snowglobe } from 'snowglobe';
import { findProgram } from '../../scripts/setup/conda.mjs';
import { accountOf, audit, readBooks, TEMPLATE, transferOf } from '../support/ledger.mjs';
import { CREDENTIALS, startS3 } from '../support/s3-server.mjs';
import { scaled } from '../support/scale.mjs';
import { startServer, startSuccessor } from '../support/server.mjs';

/** Three rounds cover SIGTERM with both intervals, and SIGKILL. */
const ROUNDS = scaled(3, 20);
const [ACCOUNTS, CLIENTS, TRANSFERS] = [12, 3, 30];
const DAY_MS = 86_400_000;
const KEY = Buffer.alloc(32, 1);
const TableName = 'Ledger';
const STREAM = { StreamEnabled: true, StreamViewType: 'NEW_IMAGE' };

const weed = await findProgram('weed');
const aws = new AwsClient({ ...CREDENTIALS, retries: 0 });
const signedFetch = (url, init) => aws.fetch(url, init);

async function createBank(client, doc) {
  for (const table of TEMPLATE.Tables)
    await client.createTable({ ...table, StreamSpecification: STREAM, DeletionProtectionEnabled: true });
  await client.updateTimeToLive({ TableName, TimeToLiveSpecification: { Enabled: true, AttributeName: 'ttl' } });
  for (let id = 0; id < ACCOUNTS; id += 1) await doc.put({ TableName: 'Accounts', Item: accountOf(id) });
}

/** Stops the server under load. Returns the acknowledged ids, and for each id those that were acknowledged before it was sent. */
async function loadAndStop(server, doc, firstId, signal) {
  const [acknowledged, predecessors] = [[], new Map()];
  let stopped;
  const transfer = async (client) => {
    const account = (number) => (number * CLIENTS + client) % ACCOUNTS;
    for (;;) {
      const id = firstId + predecessors.size;
      predecessors.set(id, [...acknowledged]);
      await doc.transactWrite(transferOf({ id, from: account(id), to: account(id + 1), amount: 1 + (id % 9) }));
      if (acknowledged.push(id) === TRANSFERS) stopped = server.stop(signal);
    }
  };
  await Promise.all(
    Array.from({ length: CLIENTS }, (_, client) => transfer(client).catch((error) => stopped ?? Promise.reject(error))),
  );
  assert.equal((await stopped).code, signal === 'SIGTERM' ? 0 : null, server.complaints());
  return { acknowledged, predecessors };
}

const OPTIONS = { timeout: 600_000, skip: weed === undefined && 'SeaweedFS needs micromamba' };

test(`the server of the Compose example survives ${ROUNDS} losses of its directory`, OPTIONS, async (t) => {
  const [folder, s3] = await Promise.all([mkdtemp(join(tmpdir(), 'snowglobe-')), startS3(weed, signedFetch)]);
  let server;
  t.after(async () => {
    await server?.stop('SIGKILL');
    await Promise.all([s3.stop(), rm(folder, { recursive: true, force: true })]);
  });
  for (const name of Object.keys(process.env)) if (name.startsWith('AWS_')) delete process.env[name];
  Object.assign(process.env, {
    AWS_ENDPOINT_URL_S3: new URL(s3.url).origin,
    AWS_ACCESS_KEY_ID: CREDENTIALS.accessKeyId,
    AWS_SECRET_ACCESS_KEY: CREDENTIALS.secretAccessKey,
    SNOWGLOBE_ENCRYPTION_KEY: KEY.toString('hex'),
  });
  const directory = join(folder, 'data');
  const example = await readFile(new URL('../../examples/compose/disposable.yaml', import.meta.url), 'utf8');
  const flags = JSON.parse(/command: (.*)/.exec(example)[1]).map((flag) =>
    flag.replace(/^\/data$/, directory).replace(/^\$\{ARCHIVE.*/, 's3://shop'),
  );
  const serve = async (...more) => {
    server = await startSuccessor(...flags, ...more);
  };

  await assert.rejects(serve(), /ended with 1.*no database "snowglobe".*start once without/s);
  const first = await startServer(...flags.filter((flag) => flag !== '--restore-if-empty'));
  assert.equal((await first.stop('SIGTERM')).code, 0);
  await rm(directory, { recursive: true });

  let [required, predecessors] = [[], new Map()];
  const checkBooks = async (doc) => {
    const books = await readBooks(doc);
    audit(books, ACCOUNTS);
    const ids = books.ledger.map(({ id }) => id);
    const missing = [...required, ...ids.flatMap((id) => predecessors.get(id) ?? [])].filter((id) => !ids.includes(id));
    assert.deepEqual(missing, []);
    required = ids;
  };
  for (let round = 0; round < ROUNDS; round += 1) {
    const signal = round % 2 === 0 ? 'SIGTERM' : 'SIGKILL';
    await serve('--archive-interval-ms', round % 4 === 0 ? '60000' : '20');
    const client = new DynamoDB({
      endpoint: server.endpoint,
      region: 'local-1',
      credentials: { ...CREDENTIALS },
      maxAttempts: 1,
    });
    const doc = DynamoDBDocument.from(client);
    if (round === 0) await createBank(client, doc);
    await checkBooks(doc);
    const { Table } = await client.describeTable({ TableName });
    const { TimeToLiveStatus } = (await client.describeTimeToLive({ TableName })).TimeToLiveDescription;
    assert.deepEqual([Table.StreamSpecification, Table.DeletionProtectionEnabled, TimeToLiveStatus], [STREAM, true, 'ENABLED']);

    const load = await loadAndStop(server, doc, round * 10_000, signal);
    predecessors = load.predecessors;
    if (signal === 'SIGTERM') required.push(...load.acknowledged);
    assert.match(server.complaints(), /unhandled stream records are lost/);
    assert.equal(/has the lease/.test(server.complaints()), round > 0 && signal === 'SIGTERM', 'only a crash delays a start');
    await rm(directory, { recursive: true });
  }

  await writeFile(join(folder, 'wrong'), Buffer.alloc(32, 2));
  await assert.rejects(serve('--key-file', join(folder, 'wrong')), /ended with 1.*different key/s);
  await assert.rejects(serve('--archive', 's3://missing', '--read-timeout-ms', '2000'), /ended with 1.*cannot be restored/s);
  assert.equal(existsSync(directory), false);

  // The database itself expires the earlier copies.
  const bucket = new S3Storage({ url: s3.url, fetch: signedFetch });
  const options = { storage: { directory }, encryptionKey: KEY, archive: { storage: bucket, restoreIfEmpty: true } };
  const copies = async () =>
    new Set((await bucket.list('snowglobe/')).flatMap((key) => /^snowglobe\/([^/]+)\/0\//.exec(key)?.[1] ?? [])).size;
  assert.equal(await copies(), ROUNDS + 1);
  const { now } = Date;
  let day;
  // Signatures use `new Date()`, which stays correct.
  t.mock.method(Date, 'now', () => now() + day * DAY_MS);
  for (day of [0, 37, 39]) {
    const db = await Snowglobe.open(options);
    await checkBooks(db.documentClient());
    await db.flushArchive();
    assert.deepEqual((await db.status()).problems, []);
    // Closing would limit the time of retention.
    while (day > 0 && (await copies()) > 3) await sleep(500, undefined, { signal: t.signal });
    await db.close();
    await rm(directory, { recursive: true });
  }
  assert.ok((await copies()) <= 3, `${await copies()} copies`);
});
