// The limits of scripts and downloads: recorded sizes, and headroom for the changes until the next release.

import assert from 'node:assert/strict';

const HEADROOM_PERCENT = 2;

/** In bytes. Change them only at a release: see "Releasing" in CONTRIBUTING.md. */
const SIZES = {
  'snowglobe scripts, memory': 493_815,
  'snowglobe scripts, template': 544_608,
  'snowglobe scripts, directory': 843_494,
  'snowglobe/core scripts, memory': 386_607,
  'snowglobe/core scripts, template': 437_816,
  'snowglobe/core scripts, directory': 724_362,
  'connect and react, Brotli': 26_501,
  'sync beyond core, Brotli': 18_227,
  'examples/todo, Brotli': 661_349,
  'Worker, gzip': 2_060_262,
};

export function assertSize(t, name, bytes) {
  const limit = Math.floor((SIZES[name] * (100 + HEADROOM_PERCENT)) / 100);
  t.diagnostic(`size of ${name}: ${bytes} bytes, limit ${limit}`);
  assert.ok(bytes <= limit, `${name}: ${bytes} bytes exceed the limit of ${limit}`);
}
