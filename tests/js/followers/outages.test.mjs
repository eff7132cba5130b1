// Failovers while the storage fails.
import assert from 'node:assert/strict';
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { join } from 'node:path';
import { describe, test } from 'node:test';
import { add, read, TableName } from './counters.mjs';
import { sharedDirectory, until } from './support.mjs';

/** Error codes by path. */
const faults = new Map();
const { openSync } = fs;
fs.openSync = (path, flags, mode) => {
  if (flags === 'wx' && faults.has(path)) throw Object.assign(new Error('simulated'), { code: faults.get(path) });
  return openSync(path, flags, mode);
};
let failsSegments = false;
const { rename } = fs.promises;
fs.promises.rename = async (from, to) =>
  failsSegments && to.includes('segment') ? assert.fail('simulated') : rename(from, to);
syncBuiltinESMExports();

async function followersWithoutOwner(t, code) {
  const { open, directory } = sharedDirectory(t);
  const [owner, ...followers] = [await open(), await open(), await open()];
  for (const db of followers) db.on('storage', () => {});
  await add(owner);
  const path = join(directory, 'LOCK');
  faults.set(path, code);
  await owner.close();
  return { followers, repair: () => faults.delete(path) };
}

const isReady = async (db) => (await db.fetch('http://localhost/ready')).ok;

describe('followers that cannot create the lock', { concurrency: true }, () => {
  test('they are not ready until the storage recovers, without any other request', async (t) => {
    const { followers, repair } = await followersWithoutOwner(t, 'EIO');
    await Promise.all(followers.map((db) => until(async () => !(await isReady(db)))));
    repair();
    await Promise.all(followers.map((db) => until(() => isReady(db))));
    assert.deepEqual([await add(followers[0]), await add(followers[1])], [2, 3]);
  });

  test('status() reports a full disk before any write has failed', async (t) => {
    const { followers, repair } = await followersWithoutOwner(t, 'ENOSPC');
    const codes = async (db) => (await db.status()).problems.map(({ code }) => code);
    assert.deepEqual(await Promise.all(followers.map((db) => read(db))), [1, 1]);
    for (const db of followers) assert.deepEqual(await codes(db), ['spaceLow']);
    repair();
    for (const db of followers) await until(async () => (await codes(db)).length === 0);
    assert.deepEqual([await add(followers[0]), await add(followers[1])], [2, 3]);
  });

  async function afterFullDisk(t) {
    const { followers, repair } = await followersWithoutOwner(t, 'ENOSPC');
    assert.deepEqual(await Promise.all(followers.map((db) => read(db))), [1, 1]);
    repair();
    return followers;
  }

  test('after a full disk, a read sees the write of the handle that got the lock', async (t) => {
    const [writer, reader] = await afterFullDisk(t);
    assert.deepEqual([await add(writer), await read(reader)], [2, 2]);
  });

  test('after a full disk, the live query of an idle handle continues', async (t) => {
    const [writer, reader] = await afterFullDisk(t);
    let seen;
    reader.documentClient().live({ TableName, Key: { id: 'n' } }, ({ Item }) => (seen = Item.n));
    await until(() => seen === 1);
    assert.equal(await add(writer), 2);
    await until(() => seen === 2);
  });

  test('after a full disk, concurrent writes apply once each', async (t) => {
    const followers = await afterFullDisk(t);
    assert.deepEqual((await Promise.all(followers.map((db) => add(db)))).sort(), [2, 3]);
  });
});

test('a failover ends the warning about the checkpoints of the former owner', async (t) => {
  const { open } = sharedDirectory(t);
  const all = [await open(), await open(), await open()];
  const [owner, ...followers] = all;
  const states = new Map();
  for (const db of all) db.on('storage', ({ state }) => states.set(db, state));
  const untilAll = (state) => until(() => followers.every((db) => states.get(db) === state));
  await add(owner);
  failsSegments = true;
  await assert.rejects(owner.compact());
  await untilAll('growing');
  await owner.close();
  failsSegments = false;
  await untilAll('saved');
  for (const db of followers) assert.equal((await db.status()).state, 'ok');
});

test('a new owner inherits the failure of checkpoints, although the journal is short', async (t) => {
  const { open } = sharedDirectory(t);
  const [owner, ...followers] = [await open(), await open(), await open()];
  for (const db of [owner, ...followers]) db.on('storage', () => {});
  await add(owner);
  failsSegments = true;
  t.after(() => (failsSegments = false));
  await assert.rejects(owner.compact());
  const codesOf = async (db) => (await db.status()).problems.map(({ code }) => code);
  for (const db of followers) assert.deepEqual(await codesOf(db), ['checkpointFailing']);
  await owner.close();
  for (const db of followers) assert.deepEqual(await codesOf(db), ['checkpointFailing']);
  failsSegments = false;
  await followers[0].compact();
  for (const db of followers) assert.deepEqual(await codesOf(db), []);
});
