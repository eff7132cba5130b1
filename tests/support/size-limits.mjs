// The limits of scripts and downloads: recorded sizes, and headroom for the changes until the next release.

import assert from 'node:assert/strict';

const HEADROOM_PERCENT = 2;

/** In bytes. Change them only at a release: see "Releasing" in CONTRIBUTING.md. */
const SIZES = {
  'snowglobe scripts, memory': 471_755,
  'snowglobe scripts, template': 521_925,
  'snowglobe scripts, directory': 802_419,
  'snowglobe/core scripts, memory': 363_624,
  'snowglobe/core scripts, template': 414_308,
  'snowglobe/core scripts, directory': 684_822,
  'connect and react, Brotli': 24_987,
  'sync beyond core, Brotli': 17_716,
  'examples/todo, Brotli': 661_349,
  'Worker, gzip': 2_060_262,
};

export function assertSize(t, name, bytes) {
  const limit = Math.floor((SIZES[name] * (100 + HEADROOM_PERCENT)) / 100);
  t.diagnostic(`size of ${name}: ${bytes} bytes, limit ${limit}`);
  assert.ok(bytes <= limit, `${name}: ${bytes} bytes exceed the limit of ${limit}`);
}
