// The groups of CI's work, and the CPU time that each may take.

import { readFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { root } from './paths.mjs';
import { SIMULATED } from './test-schedule.mjs';

/**
 * In CPU minutes of a cold run. Together they keep it at about an hour on two slow cores. Exceeding one fails nothing, but a change that does so
 * makes room in its group.
 */
export const BUDGETS = {
  node: { title: 'Node tests', minutes: 20 },
  compile: { title: 'Other Rust compilations, lint', minutes: 21 },
  browsers: { title: 'Suites in browsers', minutes: 12 },
  models: { title: 'Models', minutes: 8 },
  console: { title: 'Console', minutes: 8 },
  tools: { title: 'Packaging, site, Python, libraries', minutes: 7 },
  hosts: { title: 'workerd, Deno, Bun, servers', minutes: 12 },
  release: { title: 'Release modules and package', minutes: 11 },
  native: { title: 'Native tests and simulators', minutes: 4 },
  foreign: { title: 'Quick tests on a foreign machine', minutes: 5 },
  setup: { title: 'Set-up', minutes: 12 },
};

/** The group of a Node test file. */
export function groupOf(file) {
  if (SIMULATED.includes(file)) return 'models';
  const suite = file.split('/')[1];
  if (suite === 'console') return 'console';
  if (['packaging', 'python', 'libraries'].includes(suite)) return 'tools';
  if (suite !== 'runtimes') return 'node';
  return /support\/(browsers|chromium)\.mjs/.test(readFileSync(resolve(root, file), 'utf8')) ? 'browsers' : 'hosts';
}

/** The time during which at least one of the processes was running. */
function elapsedMs(processes) {
  let [total, covered] = [0, 0];
  for (const { startMs, endMs } of processes.toSorted((a, b) => a.startMs - b.startMs)) {
    total += Math.max(0, endMs - Math.max(startMs, covered));
    covered = Math.max(covered, endMs);
  }
  return total;
}

/** The lines of a table, from the records of cpu-time.mjs. */
export function budgetTable(processes) {
  const minutes = (ms) => (ms / 60_000).toFixed(1);
  const line = (title, ...cells) => title.padEnd(36) + cells.map((cell) => String(cell).padStart(9)).join('');
  const row = (title, budget, own) => {
    const cpu = minutes(own.reduce((sum, { cpuMs }) => sum + cpuMs, 0));
    return line(title, cpu, budget, minutes(elapsedMs(own))) + (Number(cpu) > budget ? '  over budget' : '');
  };
  const processesOf = (name) => processes.filter(({ group }) => group === name);
  const total = Object.values(BUDGETS).reduce((sum, budget) => sum + budget.minutes, 0);
  return [
    line('Minutes', 'CPU', 'Budget', 'Elapsed'),
    ...Object.entries(BUDGETS).map(([name, budget]) => row(budget.title, budget.minutes, processesOf(name))),
    row('Total', total, processes),
  ];
}
