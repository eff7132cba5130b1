// The longest task of a page's main thread in each workload. It is CPU time from a trace, which excludes waits for a busy machine.

import { once } from 'node:events';
import { withChromiumPage } from './chromium.mjs';
import { printTable, printTarget } from './report.mjs';

const TASK_MS_MAX = 50;
export const STORAGE_TITLES = { indexeddb: 'IndexedDB', memory: 'Memory' };

export async function measureLongTasks({ storages = Object.keys(STORAGE_TITLES) } = {}) {
  const columns = [];
  for (const storage of storages) {
    const column = await longestTasksOf('long-tasks-page.mjs', storage);
    if (column === undefined) return;
    columns.push(column);
  }
  const cell = (ms) => (ms === undefined ? '' : `${ms.toFixed(0)} ms`);
  const workloads = [...columns[0].keys()];
  printTable('Longest tasks', [
    ['30,000 items of 900 bytes', ...storages.map((storage) => STORAGE_TITLES[storage])],
    ...workloads.map((name) => [name, ...columns.map((column) => cell(column.get(name)))]),
  ]);
  const missed = workloads.filter((name) => columns.some((column) => column.get(name) > TASK_MS_MAX));
  printTarget(missed.length === 0, [`longest task: target ${TASK_MS_MAX} ms`, ...missed].join('; '));
}

/** The milliseconds by workload for `run(plan)` of a module in this folder; undefined without Chromium. */
export const longestTasksOf = (module, plan) => withChromiumPage((page) => trace(page, module, plan).then(longestTasks));

async function trace(page, module, plan) {
  const session = await page.context().newCDPSession(page);
  const chunks = [];
  session.on('Tracing.dataCollected', ({ value }) => chunks.push(value));
  const includedCategories = ['disabled-by-default-devtools.timeline', 'blink.user_timing'];
  await session.send('Tracing.start', { traceConfig: { includedCategories, excludedCategories: ['*'] } });
  await page.evaluate(async ([url, given]) => (await import(url)).run(given), [`/bench/${module}`, plan]);
  const [[{ dataLossOccurred }]] = await Promise.all([once(session, 'Tracing.tracingComplete'), session.send('Tracing.end')]);
  if (dataLossOccurred) throw new Error('The trace is incomplete');
  return chunks.flat();
}

/** A workload lasts from its mark to the next one, so it includes the background work that it causes. */
function longestTasks(events) {
  const marks = events.filter(({ name }) => name.startsWith('workload:')).sort((a, b) => a.ts - b.ts);
  const longest = new Map(marks.map((mark) => [mark, 0]));
  for (const { name, pid, tid, ts, dur, tdur = 0 } of events) {
    if (name !== 'RunTask' || pid !== marks[0].pid || tid !== marks[0].tid) continue;
    const mark = marks.findLast((candidate) => candidate.ts <= ts + dur);
    if (mark !== undefined) longest.set(mark, Math.max(longest.get(mark), tdur / 1000));
  }
  if ([...longest.values()].includes(0)) throw new Error('The trace has no CPU times');
  return new Map([...longest].map(([{ name }, ms]) => [name.slice('workload:'.length), ms]));
}
