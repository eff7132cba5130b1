// The limits of scripts and downloads: the sizes of the latest release, and headroom for the changes until the next one.

import assert from 'node:assert/strict';

const HEADROOM_PERCENT = 2;

/** In bytes. Change them only at a release: see "Releasing" in CONTRIBUTING.md. */
const RELEASED_SIZES = {
  'snowglobe scripts, memory': 465_139,
  'snowglobe scripts, template': 515_138,
  'snowglobe scripts, directory': 787_342,
  'snowglobe/core scripts, memory': 359_684,
  'snowglobe/core scripts, template': 410_196,
  'snowglobe/core scripts, directory': 669_757,
  'connect and react, Brotli': 24_896,
  'sync beyond core, Brotli': 16_614,
  'examples/todo, Brotli': 661_349,
  'Worker, gzip': 2_052_762,
};

export function assertSize(t, name, bytes) {
  const limit = Math.floor((RELEASED_SIZES[name] * (100 + HEADROOM_PERCENT)) / 100);
  t.diagnostic(`size of ${name}: ${bytes} bytes, limit ${limit}`);
  assert.ok(bytes <= limit, `${name}: ${bytes} bytes exceed the limit of ${limit}`);
}
