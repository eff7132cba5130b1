// Runs the Worker of the edge benchmark in workerd processes, with SQLite-backed objects on disk, and reads their CPU time.

import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { bundleWorker } from '../tests/support/workerd.mjs';

const CLASSES = ['Orders', 'ReloadingOrders', 'IndexedOrders', 'StreamedOrders', 'KvOrders', 'SqlOrders', 'IndexedSqlOrders'];
const RUNTIMES = new URL('../tests/runtimes/', import.meta.url);
const CHILDREN = `/proc/self/task/${process.pid}/children`;

/** Why workerd cannot be measured on this machine, if it cannot. */
export function obstacle() {
  if (!existsSync(CHILDREN)) return "it reads CPU time from Linux's /proc";
  return existsSync(new URL('node_modules/miniflare', RUNTIMES)) ? undefined : 'Miniflare is not installed';
}

const children = () => readFileSync(CHILDREN, 'utf8').split(' ');

/** User and system time of all threads, including those of the compiler and the garbage collector. */
export function cpuMicroseconds(pid) {
  const nanoseconds = (thread) => Number.parseInt(readFileSync(`/proc/${pid}/task/${thread}/schedstat`, 'utf8'), 10);
  return readdirSync(`/proc/${pid}/task`).reduce((sum, thread) => sum + nanoseconds(thread), 0) / 1000;
}

export const entriesOf = (build) => ({
  snowglobe: join(build, 'dist/entries/workerd.js'),
  'snowglobe/cloudflare': join(build, 'dist/entries/cloudflare.js'),
});

/** Calls `use` with a function that starts a process, and stops all of them afterwards. `build` is the directory of another package. */
export async function withWorkerd(use, { entry = 'edge-worker.mjs', classes = CLASSES, buckets } = {}) {
  const { Miniflare } = await import('../tests/runtimes/miniflare.mjs');
  const folder = mkdtempSync(join(tmpdir(), 'snowglobe-bench-'));
  const started = [];
  try {
    return await use(async ({ isMetered = false, bindings, build } = {}) => {
      const project = join(folder, `worker-${started.length}`);
      const modules = await bundleWorker(fileURLToPath(new URL(entry, import.meta.url)), project, build && entriesOf(build));
      const others = children();
      const miniflare = new Miniflare({
        modules,
        compatibilityDate: '2026-12-08',
        cf: false,
        bindings: { IS_METERED: isMetered, ...bindings },
        durableObjects: Object.fromEntries(classes.map((className) => [className, { className, useSQLite: true }])),
        resourcePersistencePath: join(folder, `state-${started.length}`),
        ...(buckets && { r2Buckets: buckets }),
      });
      started.push(miniflare);
      await miniflare.ready;
      const pid = children().find((child) => !others.includes(child));
      const send = async (...command) => {
        const response = await miniflare.dispatchFetch('http://worker/', { method: 'POST', body: JSON.stringify(command) });
        if (!response.ok) throw new Error(await response.text());
        return response.json();
      };
      const cpuOf = async (...command) => {
        const before = cpuMicroseconds(pid);
        await send(...command);
        return cpuMicroseconds(pid) - before;
      };
      return { send, cpuOf, cpuSinceStart: () => cpuMicroseconds(pid) };
    });
  } finally {
    await Promise.all(started.map((miniflare) => miniflare.dispose()));
    rmSync(folder, { recursive: true, force: true });
  }
}
