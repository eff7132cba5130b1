// The isolate in which simulated Durable Objects run: its timers, and a build of the package. Importing it replaces the process's clocks and
// timers, before the package captures them.

import { AsyncLocalStorage } from 'node:async_hooks';
import { createHash } from 'node:crypto';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { host } from '../model/host.mjs';
import { load } from '../support/compiled.mjs';
import { preloadPlatform } from '../support/platform.mjs';

const outside = { setTimeout, clearTimeout };

/** The instance of an object whose code is running. */
export const running = new AsyncLocalStorage();

/** The pending timers of all objects, with their alarms and evictions. */
export const timers = new Set();

/** The timer of an `owner` runs as that instance, and ends with it. */
export function setTimer(call, ms, owner) {
  const fire = () => {
    clearTimer(timer);
    running.run(owner, call);
  };
  const timer = Object.assign(host.schedule(fire, Math.max(ms, 0)), { owner, at: host.now + ms });
  timers.add(timer);
  if (owner?.isAlive === false) clearTimer(timer);
  return timer;
}

export function clearTimer(timer) {
  outside.clearTimeout(timer);
  if (timers.delete(timer)) timer.owner?.yieldSoon();
}

globalThis.setTimeout = (call, ms = 0) => {
  const owner = running.getStore();
  return owner === undefined ? outside.setTimeout(call, ms) : setTimer(call, ms, owner);
};
globalThis.clearTimeout = clearTimer;
// The real one runs in the thread pool, which simulated time would not wait for.
crypto.subtle.digest = async (_, bytes) => createHash('sha256').update(bytes).digest();

/** The objects that run one build share an isolate. After this, nothing waits for real I/O. */
async function buildOf(importModule) {
  // The package detects workerd by this class, and then applies its memory budget.
  globalThis.WebSocketPair = class {};
  await importModule('base/workerd.js').finally(() => delete globalThis.WebSocketPair);
  await importModule('entries/node.js');
  const { engineModule } = await importModule('database/engine/engine.js');
  // 0.8.0 has no platform.
  const { lazyModule } = await importModule('api/lazy-modules.js').catch(() => ({}));
  const parts = ['storing', 'template', 'encryption', 'archive', 'lifeCycle', 'tabs', 'unowned'];
  await Promise.all([engineModule(), ...(lazyModule ? parts.map(lazyModule) : [preloadPlatform(importModule)])]);
  return { ...(await importModule('integrations/cloudflare/cloudflare.js')), engineModule };
}

/** Loads the `target/js` directory of another checkout. */
export const loadBuild = (directory) => buildOf((path) => import(pathToFileURL(join(directory, path)).href));

export const currentBuild = await buildOf(load);
/** An earlier release, as `MODEL_BUILD`, lacks it. */
export const { pausesOf } = await load('hosts/durable-object/pauses.js').catch(() => ({}));
