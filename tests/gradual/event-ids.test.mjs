// Event IDs across an upgrade, a rollback and the return from it.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Store } from '../js/shared/store.mjs';
import { LAYOUTS } from '../js/support/layouts.mjs';
import { eventIds, streaming, write } from '../released/event-ids.mjs';
import { open } from './releases.mjs';

for (const [layout, adapterOf] of Object.entries(LAYOUTS)) {
  test(`${layout}: both agree on the IDs of an old stream, and those of a new one survive a rollback`, async (t) => {
    const store = new Store();
    const visit = async (release, template) => {
      const db = await open(t, release, { storage: adapterOf(store), template });
      const ids = {};
      for (const table of (await db.listTables()).TableNames) {
        await write(db, table, crypto.getRandomValues(new Uint32Array(1))[0]);
        ids[table] = await eventIds(db, table);
      }
      await db.compact();
      await db.close();
      return ids;
    };
    await visit('old', streaming('Old'));
    const upgraded = await visit('new', streaming('New'));
    const rolledBack = await visit('old');
    const returned = await visit('new');
    assert.deepEqual([rolledBack.Old.slice(0, 2), returned.Old.slice(0, 3)], [upgraded.Old, rolledBack.Old]);
    assert.deepEqual([returned.New.slice(0, 1), new Set(returned.New).size], [upgraded.New, 3]);
  });
}
