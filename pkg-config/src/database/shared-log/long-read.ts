// Reads of the whole database: snapshots, forks and verification. Each gets an engine of its own, which the writes of other instances do not
// replace.
import type { Clock } from '../../base/clock.js';
import { Session } from '../engine/session.js';
import type { EngineFactory, SharedStore } from './engines.js';
import type { SharedLog } from './log.js';
import { pin } from './pins.js';

/** After so many pins that a checkpoint has overtaken, a reader pins all generations. */
const OVERTAKEN_PINS_MAX = 4;

/** `refresh` returns a copy of the current log. A result with `end`, which is a snapshot stream's, keeps the engine until that is called. */
export async function longRead(
  store: SharedStore,
  engines: EngineFactory,
  clock: Clock,
  refresh: () => Promise<SharedLog>,
  read: (session: Session) => unknown,
): Promise<unknown> {
  let unpin = async (): Promise<void> => {};
  let free: (() => void) | undefined;
  const release = (): Promise<void> => {
    free?.();
    free = undefined;
    return unpin();
  };
  try {
    let { log } = store;
    for (let overtaken = 0; ; overtaken += 1) {
      const { generation, keys } = log;
      const pinsAll = overtaken === OVERTAKEN_PINS_MAX;
      await unpin();
      unpin = await pin({ ...store, log }, pinsAll ? [] : [generation]);
      log = await refresh();
      // A pin needs the database's id, and counts only if its root was still the newest after it was stored.
      if (pinsAll || (log.generation === generation && log.keys?.id === keys?.id)) break;
    }
    const loaded = await engines.load(log);
    const session = new Session(loaded.engine, loaded.module, clock.fork(), { seed: 0, sequence: 0 });
    free = () => {
      loaded.hasFailed = session.hasFailed;
      session.supersede('the read has ended');
      loaded.release();
    };
    session.tick();
    const result = (await read(session)) as { end?: () => void };
    const { end } = result;
    if (end === undefined) return await release().then(() => result);
    return {
      ...result,
      end() {
        end();
        void release();
      },
    };
  } catch (error) {
    await release();
    throw error;
  }
}
