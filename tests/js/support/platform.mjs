// The platform of Node's entry, for tests that import its modules from `target/js`.
import files from 'node:fs/promises';
import { syncBuiltinESMExports } from 'node:module';
import { load } from './compiled.mjs';

/** Imports every part, so that no later call waits for real I/O. */
export async function preloadPlatform(importModule = load) {
  const { deployments, features } = (await importModule('deployments/platform.js')).platform;
  await Promise.all([...Object.values(deployments), ...Object.values(features)].map((loadPart) => loadPart()));
}

/** Opens directories with followers by `open(openWithFollowers, settings, seed)`, which can pass a simulated process. */
export async function simulateFollowers(open) {
  // `status()` asks the real file system for the space of `{ directory }`, and simulated time would not wait for that.
  files.statfs = () => Promise.reject(new Error('a simulated volume has no known size'));
  // The `gradual` suite also measures 0.8.0, which imports that function, and has no platform.
  syncBuiltinESMExports();
  const { provideFollowers } = await load('api/lazy-modules.js').catch(() => ({}));
  if (provideFollowers) {
    const old = await load('api/followers.js');
    const withSteps = (steps) => (settings, seed, process) => old.openWithFollowers(settings, seed, steps, process);
    return provideFollowers(async () => ({
      openWithFollowers: (settings, seed, steps) => open(withSteps(steps), settings, seed),
    }));
  }
  const { followers, openWithFollowers } = await load('deployments/followers.js');
  followers.open = (settings, seed) => open(openWithFollowers, settings, seed);
}
