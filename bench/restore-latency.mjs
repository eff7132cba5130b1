// A restore of many short logs from a bucket with latency, as after a day of occasional writes.

import { execFileSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { serialize } from 'node:v8';
import { item } from './documents.mjs';
import { inTemporaryFolder } from './large.mjs';
import { duration, printTable, printTarget } from './report.mjs';
import { TABLE, TABLE_DEFINITION } from './snowglobe-subject.mjs';

const LOGS = 2_000;
const LATENCY_MS = 30;
/** A quarter of the time with three reads in flight, as 16f3d10e has. */
const TARGET_MS = (LOGS * LATENCY_MS) / 3 / 4;

async function archivedValues(entry, directory) {
  const [{ Snowglobe }, { Store }] = await Promise.all([import(entry), import('../tests/js/shared/store.mjs')]);
  const store = new Store();
  const db = await Snowglobe.open({
    storage: { directory },
    template: TABLE_DEFINITION,
    archive: { storage: store.adapter() },
  });
  for (let n = 0; n < LOGS; n += 1) {
    await db.documentClient().put({ TableName: TABLE, Item: item(n) });
    await db.flushArchive();
  }
  await db.close();
  return store.values;
}

/** @param {{baseline?: string}} plan `baseline` is another build of the package. It writes the archive, so that both can read it. */
export function measureRestoreLatency({ baseline }) {
  return inTemporaryFolder(async (folder) => {
    const entries = {
      ...(baseline && { baseline: pathToFileURL(`${baseline}/dist/entries/node.js`).href }),
      snowglobe: 'snowglobe',
    };
    const file = join(folder, 'bucket');
    writeFileSync(file, serialize(await archivedValues(entries.baseline ?? entries.snowglobe, join(folder, 'data'))));
    const program = join(import.meta.dirname, 'restore-latency-process.mjs');
    const results = Object.entries(entries).map(([name, entry]) => ({
      name,
      ...JSON.parse(execFileSync(process.execPath, [program, entry, file, String(LATENCY_MS)])),
    }));
    printTable('Restore from a slow bucket', [
      [`${LOGS.toLocaleString('en')} logs, ${LATENCY_MS} ms per call`, 'Time', 'Calls', 'Process memory'],
      ...results.map(({ name, elapsedMs, calls, peakBytes }) => [
        name,
        duration(elapsedMs * 1000),
        calls.toLocaleString('en'),
        `${(peakBytes / 2 ** 20).toFixed(0)} MB`,
      ]),
    ]);
    const { elapsedMs, items } = results.at(-1);
    printTarget(items === LOGS && elapsedMs <= TARGET_MS, `${items} items, target ${duration(TARGET_MS * 1000)}`);
  });
}
