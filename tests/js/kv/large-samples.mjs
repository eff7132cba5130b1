// A large value in each stored form, at or near the limit. It has no imports from Node, so it runs on every host.

import { incompressibleBytes, incompressibleString } from '../../support/incompressible.mjs';

export const VALUE_BYTES_MAX = 4_000_000;

/** By key. `quotes` and `controls` grow most in JSON and CSV. */
export const largeSamples = (size = VALUE_BYTES_MAX) => ({
  'large/bytes': incompressibleBytes(size, 'bytes'),
  'large/controls': `\ufeffé${'\0'.repeat(size - 5)}`,
  'large/json': { at: new Date(7), text: incompressibleString(size - 100, 'json') },
  'large/nested': [incompressibleBytes(size - 100, 'nested'), new Map([[Uint8Array.of(1, 2), new Uint8Array()]])],
  'large/quotes': `é${'"'.repeat(size * 0.6)}${'\r'.repeat(size * 0.4 - 2)}`,
});

export async function setAll(kv, samples) {
  for (const [key, value] of Object.entries(samples)) await kv.set(key, value);
}

export async function readAll(kv) {
  const found = {};
  for await (const { key, value } of kv.list('large/')) found[key] = value;
  return found;
}
