// 0.8.0 copies a table with daily backups again and again.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Store } from '../js/shared/store.mjs';
import { LAYOUTS } from '../js/support/layouts.mjs';
import { DailyBackups } from '../support/daily-backups.mjs';
import { importRelease } from './releases.mjs';

test('a database that old has bloated shrinks as its backups expire, and old reads the result', async () => {
  const [{ Snowglobe: old }, { Snowglobe: current }] = await Promise.all(['old', 'new'].map(importRelease));
  const store = new Store();
  const app = new DailyBackups({ storage: LAYOUTS.locked(store) }, 2_000, 10_000);
  const ratio = () => store.bytes / app.distinctBytes;
  while (app.day < 35) await app.liveADay(old);
  const bloated = ratio();
  assert.ok(bloated > 3, `${bloated}`);
  while (app.day < 66) {
    await app.liveADay(current);
    assert.ok(ratio() < bloated + 0.3, `day ${app.day}: ${ratio()}`);
  }
  assert.ok(ratio() < 2, `${ratio()}`);
  await app.liveADay(old);
  await app.visit(old, (db) => db.compact());
  for (const release of [old, current]) {
    for (const age of [0, 14, 29]) assert.deepEqual(await app.wrongItems(release, age), []);
    assert.deepEqual(await app.visit(release, (db) => db.verify()), []);
  }
});
