// The limited sizes: those of the last release, and headroom for the changes until the next one. Tests only print other sizes.

import assert from 'node:assert/strict';
import { usesReleaseToolchain } from '../../scripts/setup/wasm-target.mjs';

const HEADROOM_PERCENT = 5;

/** In bytes. Change them only at a release: see "Releasing" in CONTRIBUTING.md. */
const SIZES = {
  'examples/todo, Brotli': 701_067,
  'Worker, gzip': 2_204_117,
  'client Worker': 252_378,
  // The same, and 9 KB for prefixes and large values.
  'client Worker with the key-value store': 261_378,
};

export const printSize = (t, name, bytes) => t.diagnostic(`size of ${name}: ${bytes} bytes`);

export function assertSize(t, name, bytes) {
  const limit = Math.floor((SIZES[name] * (100 + HEADROOM_PERCENT)) / 100);
  printSize(t, name, bytes);
  if (usesReleaseToolchain()) assert.ok(bytes <= limit, `${name}: ${bytes} bytes exceed the limit of ${limit}`);
}
