// A Worker may have only 50 subrequests, so its merges take fewer backups at once.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { incompressibleString } from '../../support/incompressible.mjs';

// The package detects workerd when it loads.
globalThis.WebSocketPair = class {};
const { Store } = await import('./store.mjs');
const { ID_TABLE } = await import('../../support/storage.mjs');
const { clientOf, range, TableName, withDatabase } = await import('../support/layouts.mjs');

const textOf = (id, version = 0) => incompressibleString(10_000, `${id} ${version}`);
const put = (db, id) => clientOf(db).put({ TableName, Item: { id, text: textOf(id) } });

test('a checkpoint of a Worker writes a bounded number of segments for many backups', async () => {
  const store = new Store();
  await withDatabase({ storage: store.adapter(), template: ID_TABLE }, async (db) => {
    await Promise.all(range(100).map((id) => put(db, id)));
    await db.compact();
    for (const at of range(31)) {
      await clientOf(db).put({ TableName, Item: { id: at % 3, text: textOf(at, 1).slice(0, 2_000) } });
      await put(db, 100 + at);
      await db.createBackup({ TableName, BackupName: `backup-${at}` });
    }
    const earlier = new Set(store.keys('segment'));
    await db.compact();
    const segments = new Map();
    for (const key of store.keys('segment').filter((key) => !earlier.has(key))) {
      const [, checkpoint, name] = /segment\/(\w+)-(\w+-\w+)/.exec(key);
      segments.set(checkpoint, (segments.get(checkpoint) ?? new Set()).add(name));
    }
    const largest = Math.max(...[...segments.values()].map(({ size }) => size));
    assert.ok(largest > 10 && largest <= 45, `${largest} segments`);
  });
});
