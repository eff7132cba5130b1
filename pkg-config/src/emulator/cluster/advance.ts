import { shown } from '../../base/checks.js';
import type { Backend } from '../../database/engine/backend.js';
import { advanceTo } from '../../database/engine/session-time.js';

/** `db.cluster.advance()`, which `snowglobe/core` has without the rest of the cluster's API. */
export function advance(backend: Backend, ms: number): void {
  if (!(ms >= 0) || !Number.isFinite(ms)) throw new TypeError(`cluster.advance() expects milliseconds, not ${shown(ms)}`);
  backend.check();
  // biome-ignore lint/correctness/noVoidTypeReturn: on a remote database, it returns a promise that reports its errors.
  return backend.control('cluster.advance', [ms], (session) => advanceTo(session, session.clock.now() + ms));
}
