// Reports the application's critical sections to the pauses of its databases.
import { pausesOf } from '../../hosts/durable-object/pauses.js';
import type { ObjectState } from './platform.js';

/** Call it before the application can keep a reference to one of the methods. */
export function watchCriticalSections(ctx: ObjectState, started: Promise<unknown>): void {
  const pauses = pausesOf(ctx.storage);
  // No timer precedes the first load, so that may wait for other objects. If it fails, the host resets the object.
  started.then(() => (pauses.isWatched = true)).catch(() => {});
  const wrap = (api: object, name: string): void => {
    const method = Reflect.get(api, name) as (...args: unknown[]) => Promise<unknown>;
    const value = (...args: unknown[]): Promise<unknown> => pauses.around(() => Reflect.apply(method, api, args));
    Object.defineProperty(api, name, { value, configurable: true, writable: true });
  };
  wrap(ctx, 'blockConcurrencyWhile');
  wrap(ctx.storage, 'transaction');
}
