// Names the values of `Engine::resources()` (src/js/health.rs).

import type { Engine } from './engine.js';

export interface Resources {
  /** The size of the segments and the journal. */
  readonly storedBytes: number;
  readonly isStorageFull: boolean;
  readonly memoryLimitBytes: number;
  /** Whether there is no memory for an item of the maximum size. */
  readonly isMemoryFull: boolean;
  /** Whether a recent request that lacked memory would be rejected again. */
  readonly isMemoryLow: boolean;
  /** Whether the last rejection for lack of space is recent. */
  readonly hasRecentRejection: boolean;
  /** Whether the reserve is below its target. */
  readonly isReserveShort: boolean;
  /** Whether checkpoints are failing, and only one that succeeds can make room for an item of the maximum size. */
  readonly needsFlush: boolean;
}

export function resourcesOf(engine: Pick<Engine, 'resources'>): Resources {
  const values = engine.resources();
  return {
    storedBytes: values[0]!,
    isStorageFull: values[1] === 1,
    memoryLimitBytes: values[2]!,
    isMemoryFull: values[3] === 1,
    isMemoryLow: values[4] === 1,
    hasRecentRejection: values[5] === 1,
    isReserveShort: values[6] === 1,
    needsFlush: values[7] === 1,
  };
}
