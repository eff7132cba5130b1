// The date of the Worker and its objects. Import it before the package.

export const realNow = Date.now;

/** It starts so far ahead that no alarm fires until the test lets it. */
let aheadMs = 365 * 86_400_000;
Date.now = () => realNow() + aheadMs;

export function advanceTo(ms) {
  aheadMs += Math.max(0, ms - Date.now());
}
