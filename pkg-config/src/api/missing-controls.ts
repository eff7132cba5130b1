// `db.cluster`, `db.faults` and `db.metrics` in the deployments that lack them.
import { missingFeature } from '../base/missing-feature.js';
import type { Backend } from '../database/engine/backend.js';
import { controlMethods } from '../database/engine/control.js';
import { advance } from '../emulator/cluster/advance.js';
import type { Cluster } from '../emulator/cluster/cluster.js';
import type { Faults } from '../emulator/cluster/faults.js';
import type { Metrics } from '../emulator/metrics/metrics.js';

export interface ControlObjects {
  readonly cluster: Cluster;
  readonly faults: Faults;
  readonly metrics: Metrics;
}

/** Every method calls `reject` with its path and arguments. `working` has the members of `db.cluster` that remain. */
export function missingControls(reject: (method: string, args: unknown[]) => unknown, working: object): ControlObjects {
  const missing = (group: keyof ControlObjects, ...localMethods: string[]): object =>
    Object.fromEntries(
      [...controlMethods[group], ...localMethods].map((name) => [
        name,
        (...args: unknown[]) => reject(`${group}.${name}`, args),
      ]),
    );
  const cluster = { ...missing('cluster', 'describe', 'trace', 'on', 'watch'), ...working };
  return { cluster, faults: missing('faults'), metrics: missing('metrics') } as ControlObjects;
}

/** In `snowglobe/core`, only the clock works. */
export function coreControls(backend: Backend): ControlObjects {
  const reject = (method: string): never => {
    throw missingFeature(`db.${method}()`);
  };
  return missingControls(reject, { advance: (ms: number) => advance(backend, ms), close: () => {} });
}
