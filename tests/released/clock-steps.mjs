// A database and its archive after two backward steps of the clock: one in a checkpoint, and one in the journal.
// `node tests/released/clock-steps.mjs` wrote clock-steps.json, and with `window`, `readings` or `records` the file of that name. None is written again.

import { mkdtemp, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { Store } from '../js/shared/store.mjs';
import { LAYOUTS, TableName, withDatabase } from '../js/support/layouts.mjs';
import { ID_TABLE } from '../support/storage.mjs';
import { writeFixture } from './shared.mjs';

export const CLOCK_STEPS = fileURLToPath(new URL('clock-steps.json', import.meta.url));
export const CLOCK_WINDOW = fileURLToPath(new URL('clock-window.json', import.meta.url));
export const CLOCK_READINGS = fileURLToPath(new URL('clock-readings.json', import.meta.url));
export const CLOCK_RECORDS = fileURLToPath(new URL('clock-records.json', import.meta.url));
export const STREAM_TABLE = { ...ID_TABLE, StreamSpecification: { StreamEnabled: true, StreamViewType: 'KEYS_ONLY' } };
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

/** Two corrections that a read has noticed: one in a log header, and one in a marker. `primary/archive` is the shipping state. */
async function writeReadings(directory, storage) {
  let value = 0;
  Date.now = () => minute(value);
  await withDatabase({ storage: { directory }, archive: { storage }, template: ID_TABLE }, async (db) => {
    for (value of [1, 62, 3, 10, 72, 13]) {
      if (value === 3 || value === 13) await db.scan({ TableName });
      else await db.documentClient().put({ TableName, Item: { id: 0, value } });
    }
    await db.flushArchive();
  });
  await storage.put('primary/archive', new Uint8Array(await readFile(join(directory, 'entries/snowglobe/archive'))));
}

/** Stream records around two steps: one in a checkpoint, and one in the journal. Each key is its minute. */
async function writeRecords(storage) {
  let id = 0;
  Date.now = () => minute(id);
  await withDatabase({ storage, template: STREAM_TABLE }, async (db) => {
    for (id of [1, -2880, -5760]) {
      await db.documentClient().put({ TableName, Item: { id } });
      if (id === -2880) await db.compact();
    }
  });
}

if (process.argv[1] === fileURLToPath(import.meta.url)) {
  const [store, directory] = [new Store(), await mkdtemp(join(tmpdir(), 'snowglobe-'))];
  const kind = process.argv[2];
  if (kind === 'window') await writeWindow(directory, store.adapter());
  else if (kind === 'readings') await writeReadings(directory, store.adapter());
  else if (kind === 'records') await writeRecords(LAYOUTS.fenced(store));
  else {
    await write({ storage: LAYOUTS.fenced(store) });
    await write({ name: 'archived', storage: { directory }, archive: { storage: store.adapter() } });
  }
  await rm(directory, { recursive: true });
  await writeFixture({ window: CLOCK_WINDOW, readings: CLOCK_READINGS, records: CLOCK_RECORDS }[kind] ?? CLOCK_STEPS, store);
}
