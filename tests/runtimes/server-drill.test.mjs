// The drill of docs/guide/backup.md for `snowglobe serve --archive`, with encryption, on a real S3 server.

import assert from 'node:assert/strict';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { DynamoDB } from '@aws-sdk/client-dynamodb';
import { DynamoDBDocument } from '@aws-sdk/lib-dynamodb';
import { AwsClient } from 'aws4fetch';
import { S3Storage, Snowglobe } from 'snowglobe';
import { findProgram } from '../../scripts/setup/conda.mjs';
import { runCommand } from '../support/command.mjs';
import { accountOf, audit, readBooks, TEMPLATE, transferOf } from '../support/ledger.mjs';
import { CREDENTIALS, startS3 } from '../support/s3-server.mjs';
import { startServer } from '../support/server.mjs';

const [ACCOUNTS, CLIENTS] = [40, 4];
const ARCHIVE = ['--archive', 's3://shop/backups/bank'];
const [OLD_KEY, NEW_KEY] = [1, 2].map((byte) => Buffer.alloc(32, byte));

const weed = await findProgram('weed');
const aws = new AwsClient({ ...CREDENTIALS, retries: 0 });
const signedFetch = (url, init) => aws.fetch(url, init);

async function output(...args) {
  const { code, stdout, stderr } = await runCommand([...args, ...ARCHIVE]);
  assert.equal(code, 0, stderr);
  return stdout;
}

/** Runs until the server is killed. Each client has its own accounts, so no transfer conflicts. */
async function transfer({ doc, server }, client, transfers) {
  const account = (number) => (number * CLIENTS + client) % ACCOUNTS;
  try {
    for (;;) {
      const id = transfers.length;
      transfers.push({ sentAt: Date.now() });
      await doc.transactWrite(transferOf({ id, from: account(id), to: account(id + 3), amount: 1 + (id % 9) }));
      transfers[id].acknowledgedAt = Date.now();
      await sleep(30);
    }
  } catch (error) {
    if (!server.process.killed) throw error;
  }
}

const OPTIONS = { timeout: 300_000, skip: weed === undefined && 'SeaweedFS needs micromamba' };

test('a killed server is restored from the bucket alone', OPTIONS, async (t) => {
  const [folder, s3] = await Promise.all([mkdtemp(join(tmpdir(), 'snowglobe-')), startS3(weed, signedFetch)]);
  let running;
  t.after(async () => {
    await running?.server.stop('SIGKILL');
    await Promise.all([s3.stop(), rm(folder, { recursive: true, force: true })]);
  });
  for (const name of Object.keys(process.env)) if (name.startsWith('AWS_')) delete process.env[name];
  Object.assign(process.env, {
    AWS_ENDPOINT_URL_S3: new URL(s3.url).origin,
    AWS_ACCESS_KEY_ID: CREDENTIALS.accessKeyId,
    AWS_SECRET_ACCESS_KEY: CREDENTIALS.secretAccessKey,
  });
  const keyFile = join(folder, 'keys');
  const setKeys = (...keys) =>
    writeFile(
      keyFile,
      keys.map((key) => `${key.toString('hex')}\n`),
    );
  const place = (name) => ['--data', join(folder, name), '--key-file', keyFile];
  const serve = async (name) => {
    const server = await startServer(...place(name), ...ARCHIVE, '--archive-interval-ms', '200');
    const client = new DynamoDB({
      endpoint: server.endpoint,
      region: 'local-1',
      credentials: { ...CREDENTIALS },
      maxAttempts: 1,
    });
    running = { server, doc: DynamoDBDocument.from(client) };
  };
  const restore = async (name, ...args) => {
    const [, time] = /^Restored snowglobe as of (\S+)/.exec(await output('restore', ...place(name), ...args));
    const db = await Snowglobe.open({ storage: { directory: join(folder, name) }, encryptionKey: NEW_KEY });
    return { time: Date.parse(time), ...(await readBooks(db.documentClient()).finally(() => db.close())) };
  };
  const transfers = [];
  const killedAfter = async (work) => {
    const clients = Array.from({ length: CLIENTS }, (_, client) => transfer(running, client, transfers));
    await Promise.all([...clients, work().finally(() => running.server.stop('SIGKILL'))]);
  };
  const until = async (condition) => {
    while (!(await condition())) await sleep(100, undefined, { signal: t.signal });
  };
  const assertTransfersAt = (time, { ledger }) => {
    const ids = new Set(ledger.map(({ id }) => id));
    const wrong = transfers.filter(({ sentAt, acknowledgedAt }, id) => (ids.has(id) ? sentAt > time : acknowledgedAt < time));
    assert.deepEqual(wrong, [], `at ${time}`);
  };

  // The accounts are older than the archive, so they reach it in a base.
  const db = await Snowglobe.open({ storage: { directory: join(folder, 'data') }, encryptionKey: OLD_KEY, template: TEMPLATE });
  for (let id = 0; id < ACCOUNTS; id += 1) await db.documentClient().put({ TableName: 'Accounts', Item: accountOf(id) });
  await db.compact();
  await db.close();
  const untilArchived = (time) =>
    until(async () => Date.parse(JSON.parse((await output('archive', 'list', '--json')) || '{}').latest) > time);
  await setKeys(OLD_KEY);
  await serve('data');
  await killedAfter(() => untilArchived(Date.now()));

  await setKeys(NEW_KEY, OLD_KEY);
  await serve('data');
  let badAt;
  await killedAfter(async () => {
    const [start, count] = [Date.now(), transfers.length];
    await until(() => Date.now() > start + 1_500 && transfers.length > count + 50);
    badAt = Date.now();
    await running.doc.put({ TableName: 'Accounts', Item: accountOf(ACCOUNTS) });
    await untilArchived(Date.now());
  });
  await rm(join(folder, 'data'), { recursive: true });
  await setKeys(NEW_KEY);

  assert.match(await output('archive', 'verify', '--key-file', keyFile), /No problems found/);
  // The server does not start on its empty disk, and its error has the command that restores it.
  const { message } = await serve('latest').then(assert.fail, (error) => error);
  const [, command] = /^ {2}(?:npx )?snowglobe restore (.+)$/m.exec(message);
  assert.ok(!message.includes(CREDENTIALS.secretAccessKey) && command.startsWith(ARCHIVE.join(' ')), message);
  const wrongSecret = { AWS_SECRET_ACCESS_KEY: 'wrong' };
  const refused = await runCommand(['serve', '--port', '0', ...place('denied'), '--name', 'new', ...ARCHIVE], wrongSecret);
  assert.match(`${refused.code} ${refused.stderr}`, /^1 .*was not created.*403/s);
  const latest = await restore('latest', ...command.split(' '));
  audit(latest, ACCOUNTS + 1);
  assertTransfersAt(latest.time, latest);
  const earlier = await restore('earlier', '--from', 'snowglobe', '--at', new Date(badAt - 1_000).toISOString());
  audit(earlier, ACCOUNTS);
  assertTransfersAt(badAt - 1_000, earlier);

  // The restored database goes into service with the same archive, and is what the next restore returns.
  await serve('earlier');
  await running.doc.transactWrite(transferOf({ id: -1, from: 0, to: 1, amount: 5 }));
  assert.equal((await running.server.stop()).code, 0, running.server.complaints());
  const next = await restore('next');
  audit(next, ACCOUNTS);
  assert.deepEqual(next.ledger.slice(1), earlier.ledger);

  const bucket = new S3Storage({ url: s3.url, fetch: signedFetch });
  for (const key of (await bucket.list('')).filter((name) => name !== 'ready')) {
    assert.match(key, /^backups\/bank\//);
    assert.doesNotMatch(
      key + Buffer.from(await bucket.get(key)).toString('latin1'),
      /Confidential|Accounts|Ledger|balance/,
      key,
    );
  }
  const denied = await runCommand(['archive', 'list', ...ARCHIVE], { AWS_SECRET_ACCESS_KEY: 'wrong' });
  assert.match(denied.stderr, /^snowglobe: the S3 bucket responded with HTTP 403/);
});
