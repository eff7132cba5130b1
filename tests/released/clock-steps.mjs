// A database and its archive after two backward steps of the clock: one in a checkpoint, and one in the journal.
// `node tests/released/clock-steps.mjs` wrote clock-steps.json, which is never written again.

import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { Store } from '../js/shared/store.mjs';
import { LAYOUTS, TableName, withDatabase } from '../js/support/layouts.mjs';
import { ID_TABLE } from '../support/storage.mjs';
import { writeFixture } from './shared.mjs';

export const CLOCK_STEPS = fileURLToPath(new URL('clock-steps.json', import.meta.url));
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

if (process.argv[1] === fileURLToPath(import.meta.url)) {
  const [store, directory] = [new Store(), await mkdtemp(join(tmpdir(), 'snowglobe-'))];
  await write({ storage: LAYOUTS.fenced(store) });
  await write({ name: 'archived', storage: { directory }, archive: { storage: store.adapter() } });
  await rm(directory, { recursive: true });
  await writeFixture(CLOCK_STEPS, store);
}
