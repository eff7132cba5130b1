// Stores the progress of a cleanup in a notice, because each instance may live for only one of its steps.
// It describes only committed checkpoints, so an outdated one is still true. Without one, the cleanup starts over.
import { getValue } from '../storage/values.js';
import type { SharedStore } from './engines.js';
import { Notice } from './notices.js';

/** A stored format: see docs/internals/storage-format.md. */
export interface CleanupProgress {
  readonly beganMs: number;
  readonly isErased: boolean;
  readonly unmerged: string;
  /** It includes the last commit. All merges count as one step. */
  readonly stepsLeft: number;
}

export const hasProgress = ({ log }: SharedStore): boolean => log.notices?.get(Notice.Cleanup) !== undefined;

/** The generation at which it was stored, or 0. */
export const progressGeneration = ({ log }: SharedStore): number => log.notices?.get(Notice.Cleanup) ?? 0;

/** Needs {@link hasProgress}. Undefined if it cannot be read. */
export async function readProgress({ log, storage }: SharedStore): Promise<CleanupProgress | undefined> {
  const key = log.notices!.keysOf(Notice.Cleanup).at(-1)!;
  try {
    const { beganMs, isErased, unmerged, stepsLeft } = JSON.parse(new TextDecoder().decode(await getValue(storage, key)));
    const isValid = Number.isFinite(beganMs) && typeof unmerged === 'string' && [1, 2, 3, 4].includes(stepsLeft);
    return isValid ? { beganMs, isErased: isErased === true, unmerged, stepsLeft } : undefined;
  } catch {
    return undefined;
  }
}

/** A failure must not stop the cleanup, which may be about to free the space that is lacking. */
export async function storeProgress({ log }: SharedStore, progress: CleanupProgress): Promise<void> {
  const put = (key: string) => log.createGuarded(key, new TextEncoder().encode(JSON.stringify(progress)));
  await log.notices!.raise(Notice.Cleanup, log.generation, { put }).catch(() => {});
}

export async function deleteProgress({ log }: SharedStore): Promise<void> {
  await log.notices?.clear(Notice.Cleanup);
}
