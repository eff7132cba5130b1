// A database and its archive after two backward steps of the clock: one in a checkpoint, and one in the journal.
// `node tests/released/clock-steps.mjs` wrote clock-steps.json, and with the argument `window` clock-window.json. Neither is written again.

import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { Store } from '../js/shared/store.mjs';
import { LAYOUTS, TableName, withDatabase } from '../js/support/layouts.mjs';
import { ID_TABLE } from '../support/storage.mjs';
import { writeFixture } from './shared.mjs';

export const CLOCK_STEPS = fileURLToPath(new URL('clock-steps.json', import.meta.url));
export const CLOCK_WINDOW = fileURLToPath(new URL('clock-window.json', import.meta.url));
export const minute = (count) => Date.UTC(2029, 0, 1) + count * 60_000;

/** Each write stores its minute. */
async function write(options) {
  let now = minute(0);
  Date.now = () => now;
  await withDatabase({ ...options, template: ID_TABLE, history: 35 }, async (db) => {
    for (const value of [1, 600, 10, 20, 30, 40, 21, 31, 50]) {
      now = minute(value);
      await db.documentClient().put({ TableName, Item: { id: 0, value } });
      if (value === 20) await db.compact();
    }
    if (options.archive) await db.flushArchive();
  });
}

/** An archive whose window began on day 301, and begins on day 1 after a correction. Each write stores its day. */
async function writeWindow(directory, storage) {
  let day = 300;
  Date.now = () => minute(day * 1440);
  await withDatabase({ storage: { directory }, archive: { storage }, template: ID_TABLE }, async (db) => {
    for (day of [301, 340, 0, 1, 37]) {
      await db.documentClient().put({ TableName, Item: { id: 0, value: day } });
      // The second one prunes.
      await db.flushArchive();
      await db.flushArchive();
    }
  });
}

if (process.argv[1] === fileURLToPath(import.meta.url)) {
  const [store, directory] = [new Store(), await mkdtemp(join(tmpdir(), 'snowglobe-'))];
  const isWindow = process.argv[2] === 'window';
  if (isWindow) await writeWindow(directory, store.adapter());
  else {
    await write({ storage: LAYOUTS.fenced(store) });
    await write({ name: 'archived', storage: { directory }, archive: { storage: store.adapter() } });
  }
  await rm(directory, { recursive: true });
  await writeFixture(isWindow ? CLOCK_WINDOW : CLOCK_STEPS, store);
}
