// Databases that are stored: what a write costs until the disk has it, what opening costs, and how much is written for each change.

import { spawnSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { mkdtemp, open, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { Snowglobe } from 'snowglobe';
import { runInChromium } from './chromium.mjs';
import { countingStorage } from './counting-storage.mjs';
import { openPeers } from './peers.mjs';
import { duration, printComparison, printTable } from './report.mjs';
import { measure, summary } from './rounds.mjs';
import { load, snowglobeSubject, TABLE, TABLE_DEFINITION } from './snowglobe-subject.mjs';

const OPERATIONS = ['put', '25 puts'];
/** Short bursts and many rounds: a disk that is busy for a moment is then in a few figures only, and the median has none of them. */
const BURST = { put: 4, '25 puts': 2 };
const ROUNDS = 5;
const TARGETS = { put: { subject: 'snowglobe', limit: 1.2 } };

/** @param {{rounds: number, count: number, items: number}} plan `count` items are written to, `items` are in the database to be opened */
export async function measureStored({ rounds: sets, count, items }) {
  const rounds = sets * ROUNDS;
  const folder = await mkdtemp(join(tmpdir(), 'snowglobe-bench-'));
  try {
    const recordBytes = await bytesOfPut(join(folder, 'record'), count);
    console.log(`\nStored writes: a put adds ${recordBytes} bytes; "25 puts" is the time of all 25`);
    await inFolder(folder, { rounds, count, recordBytes });
    const plan = { rounds, count, recordBytes, operations: OPERATIONS, burst: BURST };
    const results = await runInChromium('stored-page.mjs', plan);
    if (results !== undefined) printComparison('In IndexedDB, in Chromium', results, OPERATIONS, Object.keys(results)[0]);
    await large(join(folder, 'large'), { items, runs: Math.min(sets, 9) });
  } finally {
    await rm(folder, { recursive: true, force: true });
  }
}

async function inFolder(folder, { rounds, count, recordBytes }) {
  const peers = await openPeers(count, folder);
  const subjects = [
    await fileSubject(join(folder, 'floor'), recordBytes),
    await snowglobeSubject(Snowglobe, count, { storage: { directory: join(folder, 'snowglobe') } }),
    await snowglobeSubject(Snowglobe, count, {
      name: 'snowglobe, encrypted',
      storage: { directory: join(folder, 'encrypted') },
      encryptionKey: randomBytes(32),
    }),
    // Others have one transaction for 25 items.
    ...peers.map(({ operations, ...peer }) => ({
      ...peer,
      operations: { put: operations.put, '25 puts': operations['batch write 25'] },
    })),
  ];
  const results = await measure(subjects, OPERATIONS, { rounds, burst: BURST });
  printComparison('In a directory, in Node', results, OPERATIONS, subjects[0].name, TARGETS);
  for (const subject of subjects) await subject.close();
}

/** The floor: as many bytes at the end of a file, until the disk has them. */
async function fileSubject(path, recordBytes) {
  const file = await open(path, 'a');
  const append = async (bytes) => {
    await file.write(bytes);
    await file.datasync();
  };
  const [one, many] = [1, 25].map((records) => new Uint8Array(records * recordBytes).fill(1));
  return {
    name: 'floor: append and fdatasync',
    operations: { put: () => append(one), '25 puts': () => append(many) },
    close: () => file.close(),
  };
}

/** How many bytes the storage gets for one put, at the median. */
async function bytesOfPut(directory, count) {
  const storage = await countingStorage(directory);
  const subject = await snowglobeSubject(Snowglobe, count, { storage });
  const lengths = [];
  for (let n = 0; n < 99; n += 1) {
    const before = storage.counted.written;
    await subject.operations.put();
    lengths.push(storage.counted.written - before);
  }
  await subject.close();
  return summary(lengths).median;
}

/** The time to open a large database. */
async function large(directory, { items, runs }) {
  const first = await Snowglobe.open({ storage: { directory } });
  await first.createTable(TABLE_DEFINITION);
  await load(first.documentClient(), items);
  await first.close();
  const opening = summary(Array.from({ length: runs }, () => openingMs(directory)));

  const db = await Snowglobe.open({ storage: { directory } });
  const { Table } = await db.describeTable({ TableName: TABLE });
  const rows = [
    [`${items.toLocaleString('en')} items, ${(Table.TableSizeBytes / 1e6).toFixed(0)} MB`, ''],
    ['Open in a new Node process', duration(opening.median * 1000)],
  ];
  printTable('A large stored database', rows);
  await db.close();
}

/** A new process each time: how long `open` takes there. */
function openingMs(directory) {
  const program = `
    const { Snowglobe } = await import('snowglobe');
    const began = performance.now();
    const db = await Snowglobe.open({ storage: { directory: ${JSON.stringify(directory)} } });
    console.log(performance.now() - began);
    await db.close();`;
  const { stdout } = spawnSync(process.execPath, ['--input-type=module', '-e', program], {
    cwd: fileURLToPath(new URL('.', import.meta.url)),
    encoding: 'utf8',
  });
  return Number(stdout);
}
