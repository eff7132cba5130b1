// Loads a build, and plays one history on virtual time.

import { fileURLToPath } from 'node:url';
import { host } from '../../model/host.mjs';
import { intercept } from '../../model/run.mjs';
import { preload } from '../../support/preload.mjs';
import { World } from './world.mjs';

/** The steps of a tick take less than this, or they would decide when records expire. */
const HUNG_MS = 50 * 60_000;

/** `imports` are the dynamic imports that virtual time would not wait for. With `hasObjects`, the package takes the process for workerd. */
export async function loadCheckout(root, imports = [], hasObjects = true) {
  const folder = new URL('target/js/', root);
  const isolate = hasObjects ? await import('../../cloudflare/simulated-isolate.mjs') : host.installImmediates();
  const build = await isolate?.loadBuild(fileURLToPath(folder));
  const entry = await import(new URL('entries/node.js', folder));
  const { Folder } = await import(new URL('hosts/directory/folder.js', folder));
  for (const module of imports) await module;
  await preload(entry);
  return { ...build, Snowglobe: entry.Snowglobe, Folder };
}

/** Runs `steps(world)`, and returns the result that ../../model/runner.mjs expects. */
export async function playHistory(seed, deployment, steps) {
  let failure;
  let isDone = false;
  const report = (message, cause) => (failure ??= { message, cause, lines: world.trace.length });
  const world = new World(seed, deployment, report);
  const log = (line) =>
    line.includes('subscription has ended') ? report(line) : line.includes('a defect') || world.detail(line);
  const restore = intercept({ report, detail: log });
  steps(world)
    .catch((error) => report(error.message, error))
    .finally(() => (isDone = true));
  await host.run(() => isDone || Date.now() > world.now + HUNG_MS).catch((error) => report(`a timer threw ${error}`, error));
  if (!isDone) report('a step hangs');
  await host.until(Promise.resolve(deployment.stop(true)));
  restore();
  return { failure, config: [...new Set(world.steps)], trace: world.trace.slice(0, failure?.lines), coverage: world.coverage };
}
