// The owner of a directory with followers deletes expired items at its opening, as a single owner does.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Snowglobe } from 'snowglobe';
import { kvTable, openKv } from 'snowglobe/kv';
import { sharedDirectory } from './support.mjs';

const { TableName } = kvTable;
const HOUR_MS = 3_600_000;

/** A command that sets five keys with a short life. Its clocks stand still, so no periodic sweep is ever due. */
function commands(t, followers) {
  const storage = { directory: sharedDirectory(t).directory, followers };
  let now = Date.UTC(2027, 0, 1) + 1;
  t.mock.method(Date, 'now', () => now);
  return async (options) => {
    now += HOUR_MS;
    const kv = openKv({ storage, clock: () => now, ...options });
    try {
      for (let n = 0; n < 5; n++) await kv.set(`${now}/${n}`, n, { ttlMs: 200 });
    } finally {
      await kv.close();
    }
    const db = await Snowglobe.open({ storage, readOnly: true });
    return (await db.scan({ TableName }).finally(() => db.close())).Count;
  };
}

for (const followers of [true, false]) {
  test(`a brief opening deletes the expired keys of earlier ones, with followers: ${followers}`, async (t) => {
    const run = commands(t, followers);
    assert.deepEqual([await run(), await run(), await run()], [5, 5, 5]);
  });

  test(`it deletes none while an upgrade is incomplete, with followers: ${followers}`, async (t) => {
    t.mock.method(console, 'warn', () => {});
    const run = commands(t, followers);
    await run();
    async function upgrade(db) {
      await openKv(db).set('migrated', true);
      throw new Error('the upgrade fails');
    }
    await assert.rejects(run({ version: 1, upgrade, atomicUpgrade: false }), /the upgrade fails/);
    assert.deepEqual([await run(), await run(), await run({ version: 1, upgrade() {} })], [11, 16, 6]);
  });
}
