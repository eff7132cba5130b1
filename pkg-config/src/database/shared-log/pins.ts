// A pin keeps all instances from deleting the segments of a checkpoint while one of them reads it. It expires, because its owner may crash. A
// pin that expires too early fails the read, and damages nothing.
// biome-ignore lint/style/noRestrictedImports: the heartbeat of a pin ends with its reader.
import { backgroundTimeout, clearHostTimeout } from '../../base/host-timers.js';
import { storedKeys } from '../storage/values.js';
import type { SharedStore } from './engines.js';
import { PLACEHOLDER, randomId } from './keys.js';

const LIFETIME_MS = 10 * 60_000;
/** A pin that expires later was left by a clock that was far ahead. It would stop garbage collection until then. */
const AHEAD_MS_MAX = 86_400_000;

/** A pin is a draft of checkpoint 0, with a third number: the second at which it expires. */
export const isLivePin = ([, , expires = 0]: readonly number[]): boolean =>
  expires * 1000 > Date.now() && expires * 1000 < Date.now() + AHEAD_MS_MAX;

export const pinsEverything = (numbers: readonly number[]): boolean => numbers.length === 3;

/**
 * The last checkpoint whose segments the pins retain, or 0, given the current root's generation and checkpoint. A pin's fourth number is the
 * generation that it reads. Without one, as from earlier releases, it retains everything.
 */
export function pinnedCheckpoint(drafts: readonly (readonly number[])[], generation: number, checkpoint: number): number {
  return drafts.filter(isLivePin).reduce((last, [, , , pinned]) => {
    if (pinned === undefined) return Number.POSITIVE_INFINITY;
    // No garbage is in the current root or a later one. Each generation has a higher checkpoint than the one before.
    return pinned < generation ? Math.max(last, checkpoint - (generation - pinned)) : last;
  }, 0);
}

/** Stores a pin of one generation or of all, and renews it until the returned function is called. */
export async function pin({ log: { keys }, storage }: SharedStore, generation: [number] | []): Promise<() => Promise<void>> {
  let key: string | undefined;
  let timer: ReturnType<typeof backgroundTimeout> | undefined;
  let isReleased = keys === undefined;
  const remove = async (old: string | undefined): Promise<void> => {
    if (old !== undefined) await storage.delete(old).catch(() => {});
  };
  const renew = async (): Promise<void> => {
    const [previous, next] = [
      key,
      keys!.key('draft', 0, randomId(), Math.ceil((Date.now() + LIFETIME_MS) / 1000), ...generation),
    ];
    key = next;
    timer = backgroundTimeout(renew, LIFETIME_MS / 3);
    await storage.put(next, PLACEHOLDER).then(
      () => remove(previous),
      () => {},
    );
    if (isReleased) await remove(next);
  };
  if (!isReleased) await renew();
  return () => {
    isReleased = true;
    clearHostTimeout(timer);
    return remove(key);
  };
}

export async function livePins({ storage, database, log: { keys } }: SharedStore): Promise<number[][]> {
  const drafts = keys?.parse('draft', await storedKeys(storage, database, keys.prefix('draft'))) ?? [];
  return drafts.map(({ numbers }) => numbers).filter(isLivePin);
}
