import { breather } from '../../base/breather.js';
import type { Engine } from './engine.js';

/** Completes the backfill of indexes, which large tables do in slices. */
export async function backfilled<E extends Engine>(engine: E): Promise<E> {
  const breath = breather();
  while (engine.hasPostponed()) {
    await breath();
    engine.step(engine.now());
  }
  return engine;
}
