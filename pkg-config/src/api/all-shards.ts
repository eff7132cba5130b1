import type { StorageProblem, StorageStats } from '../database/engine/maintenance.js';
import type { ControlObjects } from './missing-controls.js';

/** The parts of a spread database that differ from those of its backend, which is one shard. */
export interface AllShards {
  /** @throws Error if the method at this path from `db` is not supported */
  readonly checkMethod: (method: string) => void;
  readonly controls: ControlObjects;
  verify(): Promise<StorageProblem[]>;
  compact(): Promise<unknown>;
  dropClosedStreams(): Promise<unknown>;
  flushArchive?(restart: boolean): Promise<unknown>;
  storageStats(): Promise<StorageStats>;
}
