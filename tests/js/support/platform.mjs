// The platform of Node's entry, for tests that import its modules from `target/js`.
import { load } from './compiled.mjs';

/** Imports every part, so that no later call waits for real I/O. */
export async function preloadPlatform(importModule = load) {
  const { deployments, features } = (await importModule('deployments/platform.js')).platform;
  await Promise.all([...Object.values(deployments), ...Object.values(features)].map((loadPart) => loadPart()));
}

/** Opens directories with followers by `open(openWithFollowers, settings, seed)`, which can pass a simulated process. */
export async function simulateFollowers(open) {
  const { followers, openWithFollowers } = await load('deployments/followers.js');
  followers.open = (settings, seed) => open(openWithFollowers, settings, seed);
}
