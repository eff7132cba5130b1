// The CPU time of child processes. Node does not report it, but Linux adds it to a total of the parent when a child has exited.
// If CPU_LOG names a file, each process is also recorded there, with its group of budgets.mjs.

import { AsyncLocalStorage } from 'node:async_hooks';
import { appendFileSync, existsSync, readFileSync } from 'node:fs';

const STAT = '/proc/self/stat';
const TICK_MS = 10;

const { CPU_LOG } = process.env;
// Tests run these scripts too, and their time must count only once.
delete process.env.CPU_LOG;

const meters = new AsyncLocalStorage();
const groups = new AsyncLocalStorage();
let chargedMs = 0;

/** The fields `cutime` and `cstime` of proc(5). The process name before them may contain spaces. */
function childrenMs() {
  const [user, system] = readFileSync(STAT, 'utf8').split(') ').at(-1).split(' ').slice(13).map(Number);
  return (user + system) * TICK_MS;
}

function log(group, startMs, cpuMs) {
  if (CPU_LOG) appendFileSync(CPU_LOG, `${JSON.stringify({ group, startMs, endMs: Date.now(), cpuMs })}\n`);
}

process.on('exit', () => {
  const { user, system } = process.cpuUsage();
  log('setup', Date.now(), (user + system) / 1000);
});

/** Charges the processes that `work` starts to a group. The innermost call decides, and the default is 'setup'. */
export const inGroup = (group, work) => groups.run(group, work);

/** Charges a child, with the descendants that it waits for, to its group and to the calls of `measure()` in which it was started. */
export function chargeOnExit(child) {
  const [active, group, startMs] = [meters.getStore() ?? [], groups.getStore() ?? 'setup', Date.now()];
  if (!existsSync(STAT)) return child;
  return child.on('exit', () => {
    const ms = childrenMs() - chargedMs;
    chargedMs += ms;
    for (const meter of active) meter.cpuMs = (meter.cpuMs ?? 0) + ms;
    log(group, startMs, ms);
  });
}

/** Returns `{ value, elapsedMs, cpuMs }`, the last only on Linux. Calls may nest and overlap. */
export async function measure(work) {
  const [meter, start] = [{}, performance.now()];
  const value = await meters.run([...(meters.getStore() ?? []), meter], work);
  return { value, elapsedMs: performance.now() - start, ...meter };
}
