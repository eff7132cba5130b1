// The methods of `this.db` that would see only one shard. They fail, or reach every shard, from the start: code that works before the first
// split must keep working after it.

import type { AllShards } from '../../../../api/all-shards.js';
import { missingControls } from '../../../../api/missing-controls.js';
import { type CapabilityName, missingCapabilities } from '../../../../base/capabilities.js';
import type { Backend } from '../../../../database/engine/backend.js';
import {
  compact,
  dropClosedStreams,
  type StorageProblem,
  type StorageStats,
  storageStats,
  verify,
} from '../../../../database/engine/maintenance.js';
import { ClusterWatch } from '../../../../emulator/cluster/watch.js';

/** The methods that run on each shard. */
export const maintenanceTasks = { verify, compact, dropClosedStreams, storageStats };

export type MaintenanceTask = keyof typeof maintenanceTasks;

/** The result of comparing the GSIs of all shards with their tables. */
export interface CrossCheck {
  readonly problems: StorageProblem[];
  readonly isRolledBack: boolean;
}

export interface Maintainer {
  crossCheck(): Promise<CrossCheck>;
  /** Runs a task on one shard after the other, and returns the results. */
  maintain<Task extends MaintenanceTask>(task: Task): Promise<Awaited<ReturnType<(typeof maintenanceTasks)[Task]>>[]>;
}

const ADVICE: Partial<Record<CapabilityName, string>> = {
  backups: 'It has no point-in-time recovery',
  snapshots: 'Use Scan, snowglobe copy or snowglobe export',
  keyChanges: 'Copy the data to a database with the new key',
  upgrades: 'Use static template',
  subscriptions: 'Use onStream()',
  kinesis: 'Use onStream()',
  autoscaling: 'It simulates no capacity',
};

function checkMethod(method: string): void {
  for (const [capability, { methods }] of missingCapabilities('spread')) {
    if (!methods?.some((path) => method === path || method.startsWith(`${path}.`))) continue;
    const advice = ADVICE[capability] ?? 'It would apply to one shard only';
    throw new Error(`db.${method}() is not supported with static spread. ${advice}`);
  }
}

export function allShards(shards: Maintainer, backend: Backend): AllShards {
  // For `db.serve()`.
  const views = new ClusterWatch(backend);
  return {
    checkMethod,
    controls: missingControls(checkMethod, { views, close: () => views.close() }),
    async verify() {
      const { problems, isRolledBack } = await shards.crossCheck();
      // A shard that was rolled back rejects further calls.
      return isRolledBack ? problems : problems.concat(...(await shards.maintain('verify')));
    },
    compact: () => shards.maintain('compact'),
    dropClosedStreams: () => shards.maintain('dropClosedStreams'),
    storageStats: async () => (await shards.maintain('storageStats')).reduce(sum),
  };
}

function sum({ jobs: earlier = [], ...a }: StorageStats, b: StorageStats): StorageStats {
  const jobs = earlier.concat(b.jobs ?? []);
  const names = Object.keys(a) as (keyof typeof a)[];
  const sums = Object.fromEntries(names.map((name) => [name, a[name] + b[name]])) as unknown as StorageStats;
  // The fullest cache is the one to compare with `cacheBytes`.
  return { ...sums, cachedBytes: Math.max(a.cachedBytes, b.cachedBytes), ...(jobs.length > 0 && { jobs }) };
}
