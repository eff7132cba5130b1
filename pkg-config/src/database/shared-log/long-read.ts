// Reads of the whole database: snapshots, forks and verification. Each gets an engine of its own, which the writes of other instances do not
// replace.
import type { Clock } from '../../base/clock.js';
import { Session } from '../engine/session.js';
import type { EngineFactory, SharedStore } from './engines.js';
import type { SharedLog } from './log.js';
import { pin } from './pins.js';

/** `refresh` returns a copy of the current log. A result with `end`, which is a snapshot stream's, keeps the engine until that is called. */
export async function longRead(
  store: SharedStore,
  engines: EngineFactory,
  clock: Clock,
  refresh: () => Promise<SharedLog>,
  read: (session: Session) => unknown,
): Promise<unknown> {
  const hadAnchor = store.log.keys !== undefined;
  let unpin = await pin(store);
  let free: (() => void) | undefined;
  const release = (): Promise<void> => {
    free?.();
    free = undefined;
    return unpin();
  };
  try {
    let log = await refresh();
    // A pin needs the database's id.
    if (!hadAnchor && log.keys !== undefined) {
      unpin = await pin({ ...store, log });
      log = await refresh();
    }
    const loaded = await engines.load(log);
    const session = new Session(loaded.engine, store.module, clock.fork(), { seed: 0, sequence: 0 });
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
