// The cache and data sizes of the sections that measure databases larger than their cache.

/** The cache of every database that has a setting for it. */
export const CACHE_BYTES = 32 * 1024 * 1024;

/** Passed to every `Snowglobe.open()` of these sections. */
export const SNOWGLOBE_OPTIONS = { durability: 'strict', cacheBytes: CACHE_BYTES };

/** A count at full size times `scale`, in whole hundreds. */
export const scaled = (count, scale) => Math.max(Math.round((count * scale) / 100), 1) * 100;

/** `count` orders behind a cache of 16 MB at full size. The cache is scaled too, so that most reads miss at any scale. */
export function orderSizes(count, scale) {
  // A smaller cache would not hold a Scan page.
  const share = Math.max(scale, 1 / 8);
  return { count: scaled(count, share), cacheBytes: Math.round(16 * share) * 1024 * 1024 };
}
