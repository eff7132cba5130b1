// The CPU time of child processes. Node does not report it, but Linux adds it to a total of the parent when a child has exited.

import { AsyncLocalStorage } from 'node:async_hooks';
import { existsSync, readFileSync } from 'node:fs';

const STAT = '/proc/self/stat';
const TICK_MS = 10;

const meters = new AsyncLocalStorage();
let chargedMs = 0;

/** The fields `cutime` and `cstime` of proc(5). The process name before them may contain spaces. */
function childrenMs() {
  const [user, system] = readFileSync(STAT, 'utf8').split(') ').at(-1).split(' ').slice(13).map(Number);
  return (user + system) * TICK_MS;
}

/** Charges a child, with the descendants that it waits for, to the calls of `measure()` in which it was started. */
export function chargeOnExit(child) {
  const active = meters.getStore() ?? [];
  if (!existsSync(STAT)) return child;
  return child.on('exit', () => {
    const ms = childrenMs() - chargedMs;
    chargedMs += ms;
    for (const meter of active) meter.cpuMs = (meter.cpuMs ?? 0) + ms;
  });
}

/** Returns `{ value, elapsedMs, cpuMs }`, the last only on Linux. Calls may nest and overlap. */
export async function measure(work) {
  const [meter, start] = [{}, performance.now()];
  const value = await meters.run([...(meters.getStore() ?? []), meter], work);
  return { value, elapsedMs: performance.now() - start, ...meter };
}
