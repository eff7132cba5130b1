// The cost of the option `archive`, from a directory to a directory.

import { mkdtempSync, readdirSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Snowglobe } from 'snowglobe';
import { item } from './documents.mjs';
import { duration, printTable, printTarget, ratio } from './report.mjs';
import { rotated } from './rounds.mjs';
import { TABLE, TABLE_DEFINITION } from './snowglobe-subject.mjs';

const CPU_TIMES_MAX = 1.05;
const UPLOAD_TIMES_MAX = 2.5;
const ITEMS = 50_000;
/** The concurrent puts, and those of a round. */
const LOADS = [
  [1, 5_000],
  [50, 40_000],
];

async function subject(folder, isArchived) {
  const archive = isArchived ? { storage: { directory: join(folder, 'bucket') } } : undefined;
  const db = await Snowglobe.open({
    storage: { directory: join(folder, `${isArchived}`) },
    template: TABLE_DEFINITION,
    archive,
  });
  const doc = db.documentClient();
  const times = [];
  let sent = 0;
  /** It includes its uploads and checkpoints, which would otherwise run in the other subject's turn. */
  async function round(concurrency, puts) {
    const [start, end] = [process.cpuUsage(), sent + puts];
    const write = async () => {
      while (sent < end) await doc.put({ TableName: TABLE, Item: { ...item(sent % ITEMS), version: sent++ } });
    };
    await Promise.all(Array.from({ length: concurrency }, write));
    if (isArchived) await db.flushArchive();
    await new Promise((resolve) => setTimeout(resolve, 1_000));
    const { user, system } = process.cpuUsage(start);
    times.push((user + system) / puts);
  }
  return { db, times, round };
}

/** Counts the bytes that a database writes to its journal. */
function journalMeter(db) {
  const { engine } = db.session;
  const [poll, meter] = [engine.poll.bind(engine), { bytes: 0 }];
  engine.poll = (decoder) => {
    const output = poll(decoder);
    meter.bytes += output?.[1]?.batches?.value?.length ?? 0;
    return output;
  };
  return meter;
}

const bytesIn = (folder) =>
  readdirSync(folder, { recursive: true })
    .map((name) => statSync(join(folder, name)))
    .reduce((sum, entry) => sum + (entry.isFile() ? entry.size : 0), 0);

async function measureLoad(folder, rounds, concurrency, puts) {
  const subjects = [await subject(folder, false), await subject(folder, true)];
  const [, journal] = subjects.map(({ db }) => journalMeter(db));
  for (let round = 0; round <= rounds; round += 1)
    for (const one of rotated(subjects, round)) await one.round(concurrency, puts);
  for (const { db } of subjects) await db.close();
  // A median would leave out the rounds that upload a base.
  const [plain, archived] = subjects.map(({ times }) => times.slice(1).reduce((sum, time) => sum + time) / rounds);
  return { concurrency, plain, archived, cpu: archived / plain, uploads: bytesIn(join(folder, 'bucket')) / journal.bytes };
}

export async function measureArchive({ rounds }) {
  const results = [];
  for (const load of LOADS) {
    const folder = mkdtempSync(join(tmpdir(), 'snowglobe-bench-'));
    results.push(await measureLoad(folder, rounds, ...load).finally(() => rmSync(folder, { recursive: true })));
  }
  printTable('Shipping', [
    ['Concurrent puts', 'CPU time per put', 'With the archive', 'Ratio', 'Uploads to journal'],
    ...results.map((row) => [
      `${row.concurrency}`,
      duration(row.plain),
      duration(row.archived),
      ratio(row.cpu),
      ratio(row.uploads),
    ]),
  ]);
  printTarget(
    results.every(({ cpu }) => cpu <= CPU_TIMES_MAX),
    `CPU time: target ${CPU_TIMES_MAX}×`,
  );
  printTarget(
    results.every(({ uploads }) => uploads <= UPLOAD_TIMES_MAX),
    `uploads: target ${UPLOAD_TIMES_MAX}×`,
  );
}
