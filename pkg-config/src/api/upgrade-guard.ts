// Rejects the methods that promise a stored result while an atomic upgrade runs. A database in memory does too, so that tests find them.

import type { Backend } from '../database/engine/backend.js';
import { inUpgradeError } from '../database/engine/upgrade-errors.js';

/** The backends of the `db` that `upgrade` has received. In a Durable Object, other callers have another one. */
export const upgradingBackends = /* @__PURE__ */ new WeakSet<Backend>();

export function rejectInUpgrade(backend: Backend, method: string): void {
  if (upgradingBackends.has(backend)) throw inUpgradeError(`db.${method}()`);
}
