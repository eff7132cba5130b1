// Compares the counts per request with their budgets. See docs/internals/benchmarks.md.

import assert from 'node:assert/strict';
import { usesReleaseToolchain } from '../../../scripts/setup/wasm-target.mjs';

/** Instructions vary with inlining and with the state of the allocator. The other counts have no margin. */
const MARGINS = { instructions: 0.02 };

/** Returns the growth of each of `counters()` during `work`, per request. */
export async function countPerRequest(counters, requests, work) {
  const before = counters();
  await work();
  return Object.fromEntries(Object.entries(counters()).map(([name, count]) => [name, (count - before[name]) / requests]));
}

/** A count of zero means that its counter no longer sees the request. */
export function assertWithin(t, counts, budgets) {
  t.diagnostic(
    Object.keys(budgets)
      .map((name) => `${name}: ${counts[name].toFixed(2)}`)
      .join(', '),
  );
  for (const [name, budget] of Object.entries(budgets)) {
    if (name === 'instructions' && !usesReleaseToolchain()) continue;
    const limit = budget * (1 + (MARGINS[name] ?? 0));
    assert.ok(counts[name] > 0 && counts[name] <= limit, `${counts[name]} ${name} per request, with a budget of ${limit}`);
  }
}
