// The fixed costs of a Durable Object, against `storage.sql`: both kinds of wake, a cold start, and the billed rows after a wake.

import { mkdtempSync } from 'node:fs';
import { join } from 'node:path';
import { bundle, bundleWithCopy } from '../../tests/runtimes/connect/workers.mjs';
import { entriesOf } from '../edge-workerd.mjs';
import { inTemporaryFolder } from '../large.mjs';
import { duration, printTable, printTarget, ratio } from '../report.mjs';
import { rotated, summary } from '../rounds.mjs';
import { startProcess } from './process.mjs';

/** One HTTP request wakes them all, so that its own cost hardly counts. */
const OBJECTS = 8;
/** With the default rounds, the counted writes span at least one checkpoint. */
const WRITES_PER_ROUND = 32;
const COLD_START_MAX = 15;

/** A round is a list of wakes: the operation, the isolate, and whether it is measured. */
const KINDS = [
  {
    suffix: '',
    targets: { get: 4.2, put: 4, rows: 1.4 },
    writerOf: () => 0,
    round: (own) => [
      ['put', own, true],
      ['get', own, true],
    ],
  },
  {
    suffix: ', after another isolate has written',
    targets: { get: 8.5, put: 8 },
    writerOf: (round) => round & 1,
    // The last put outdates the engine that the get has loaded.
    round: (own) => [
      ['put', own, true],
      ['get', 1 - own, true],
      ['put', own, false],
    ],
  },
];

async function subjectOf(name, className, coldEntry, alias) {
  const modules = await bundleWithCopy(join(import.meta.dirname, 'worker.mjs'), { alias });
  const coldModules = await bundle({ entryPoints: [join(import.meta.dirname, '..', coldEntry)], alias });
  return { name, className, modules, coldModules };
}

/** Calls `use` with a new process for each subject. */
const withProcesses = (subjects, use) =>
  inTemporaryFolder(async (folder) => {
    const started = [];
    try {
      for (const { modules, className } of subjects)
        started.push(await startProcess(modules, className, mkdtempSync(join(folder, 'objects-'))));
      return await use(started);
    } finally {
      await Promise.all(started.map(({ stop }) => stop()));
    }
  });

/** The mean CPU times of each subject. A median would omit the checkpoints. */
const wakeTimes = (subjects, kind, { rounds, count }) =>
  withProcesses(subjects, async (processes) => {
    const means = subjects.map(() => ({ get: 0, put: 0 }));
    for (const [at, { send }] of processes.entries()) await send('create', subjects[at].className, { objects: OBJECTS, count });
    for (let round = -rounds; round < rounds; round += 1) {
      for (const [at, { send, cpuSinceStart }] of rotated([...processes.entries()], round)) {
        for (const [operation, isolate, isMeasured] of kind.round(kind.writerOf(round))) {
          await send('evict');
          const before = cpuSinceStart();
          await send('wake', operation, isolate);
          if (isMeasured && round >= 0) means[at][operation] += (cpuSinceStart() - before) / OBJECTS / rounds;
        }
      }
    }
    return means;
  });

/** The mean rows of a wake and a put. */
const billedRows = (subject, kind, { rounds, count }) =>
  withProcesses([subject], async ([{ send }]) => {
    // The rows of SQL do not depend on earlier calls.
    const writes = subject.className === 'SqlOrders' ? 2 : rounds * WRITES_PER_ROUND;
    await send('create', subject.className, { objects: 1, count, isMetered: true });
    const before = await send('rowsWritten');
    let read = 0;
    for (let write = 1; write <= writes; write += 1) {
      await send('evict');
      read += await send('wake', 'put', kind.writerOf(write));
    }
    return { read: read / writes, written: ((await send('rowsWritten')) - before) / writes };
  });

/** The median CPU time of each subject's whole process. */
async function coldStarts(subjects, rounds) {
  const times = subjects.map(() => []);
  const firstPut = ([{ send, cpuSinceStart }]) => send().then(cpuSinceStart);
  for (let round = 0; round < rounds; round += 1) {
    for (const [at, { coldModules }] of subjects.entries())
      times[at].push(await withProcesses([{ modules: coldModules, className: 'Orders' }], firstPut));
  }
  return times.map((all) => summary(all).median);
}

function timeRow(title, [sql, ...others], limit) {
  const cells = others.flatMap((time) => [`${duration(time)} (${ratio(time / sql)})`, duration(time - sql)]);
  return { cells: [title, duration(sql), ...cells], value: others[0] / sql, limit };
}

function countRow(title, [sql, ...others], limit) {
  return { cells: [title, sql.toFixed(2), ...others.flatMap((rows) => [rows.toFixed(2), ''])], value: others[0], limit };
}

export async function measureWakes({ baseline, ...plan }) {
  const subjects = await Promise.all([
    subjectOf('storage.sql', 'SqlOrders', 'start-up-sql-worker.mjs'),
    subjectOf('snowglobe', 'Orders', 'start-up-worker.mjs'),
    ...(baseline ? [subjectOf(baseline.name, 'Orders', 'start-up-worker.mjs', entriesOf(baseline.directory))] : []),
  ]);
  const rows = [];
  for (const kind of KINDS) {
    const means = await wakeTimes(subjects, kind, plan);
    for (const operation of ['get', 'put'])
      rows.push(
        timeRow(
          `Wake and ${operation}${kind.suffix}`,
          means.map((mean) => mean[operation]),
          kind.targets[operation],
        ),
      );
  }
  rows.push(timeRow('Cold start to a first put', await coldStarts(subjects, plan.rounds / 3), COLD_START_MAX));
  for (const kind of KINDS) {
    const counts = [];
    for (const subject of subjects) counts.push(await billedRows(subject, kind, plan));
    for (const [use, limit] of [['written', kind.targets.rows], ['read']])
      rows.push(
        countRow(
          `Rows ${use} by a wake and put${kind.suffix}`,
          counts.map((one) => one[use]),
          limit,
        ),
      );
  }
  const header = ['', subjects[0].name, ...subjects.slice(1).flatMap(({ name }) => [name, 'Added'])];
  printTable('Wakes and cold starts', [header, ...rows.map(({ cells }) => cells)]);
  for (const { cells, value, limit } of rows)
    if (limit !== undefined) printTarget(value <= limit, `${cells[0]}: ${value.toFixed(2)}, target ${limit}`);
}
