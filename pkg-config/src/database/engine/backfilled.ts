import type { Pauses } from '../options/host.js';
import { requestBreather } from './breathers.js';
import type { Engine } from './engine.js';

/** Completes the backfill of indexes, which large tables do in slices. */
export async function backfilled<E extends Engine>(engine: E, pauses?: Pauses): Promise<E> {
  const breath = requestBreather(pauses);
  while (engine.hasPostponed()) {
    await breath();
    engine.step(engine.now());
  }
  return engine;
}
