// Watches the application's calls of `blockConcurrencyWhile()` and `transaction()`, for the work that cannot cross them.
import { ownTransactions } from '../../../hosts/durable-object/durable-object.js';
import { pausesOf } from '../../../hosts/durable-object/pauses.js';
import type { ObjectState } from '../platform.js';

/** Called when a section opens. All code runs inside that section until the returned function is called. */
export type SectionListener = (isTransaction: boolean) => () => void;

/** By `ctx.storage`. */
export const sectionListeners = new WeakMap<object, SectionListener>();

/** By `ctx.storage`. A transaction begins only after the promise has resolved, and its entry is deleted. */
export const transactionGates = new WeakMap<object, Promise<unknown>>();

/** By `ctx.storage`. It starts a due upgrade, which a rollback must not interrupt. The application's transactions await its result. */
export const upgradeGates = new WeakMap<object, () => Promise<void> | undefined>();

/** By `ctx.storage`: the number of the application's open transactions. */
const openTransactions = new WeakMap<object, number>();

export const isInTransaction = (storage: object): boolean => (openTransactions.get(storage) ?? 0) > 0;

/** Call it before the application can keep a reference to one of the methods. */
export function watchCriticalSections(ctx: ObjectState, started: Promise<unknown>): void {
  const pauses = pausesOf(ctx.storage);
  // No timer precedes the first load, so that may wait for other objects. If it fails, the host resets the object.
  started.then(() => (pauses.isWatched = true)).catch(() => {});
  const count = (change: number) => openTransactions.set(ctx.storage, (openTransactions.get(ctx.storage) ?? 0) + change);
  const wrap = (api: object, name: string): void => {
    const method = Reflect.get(api, name) as (...args: unknown[]) => Promise<unknown>;
    const value = (work: unknown, ...options: unknown[]): Promise<unknown> => {
      const upgrade = () => (ownTransactions.has(Object(work)) ? undefined : upgradeGates.get(ctx.storage)?.());
      const gate = name === 'transaction' ? (transactionGates.get(ctx.storage) ?? upgrade()) : undefined;
      if (gate !== undefined) {
        // The caller may be inside another section.
        pauses.interrupt();
        return gate.then(() => value(work, ...options));
      }
      let close: (() => void) | undefined;
      let isCounted = false;
      const open = (...args: unknown[]): unknown => {
        if (name === 'transaction' && !isCounted && !ownTransactions.has(work as object)) {
          isCounted = true;
          count(1);
        }
        close ??= sectionListeners.get(ctx.storage)?.(name === 'transaction');
        return Reflect.apply(work as () => unknown, undefined, args);
      };
      const end = (): void => {
        if (isCounted) count(-1);
        close?.();
      };
      // The host rejects anything but a function.
      const args = [typeof work === 'function' ? open : work, ...options];
      return pauses.around(() => Reflect.apply(method, api, args).finally(end));
    };
    Object.defineProperty(api, name, { value, configurable: true, writable: true });
  };
  wrap(ctx, 'blockConcurrencyWhile');
  wrap(ctx.storage, 'transaction');

  const transactionSync: unknown = Reflect.get(ctx.storage, 'transactionSync');
  if (typeof transactionSync !== 'function') return;
  const value = (...args: unknown[]): unknown => {
    count(1);
    try {
      return Reflect.apply(transactionSync, ctx.storage, args);
    } finally {
      count(-1);
    }
  };
  Object.defineProperty(ctx.storage, 'transactionSync', { value, configurable: true, writable: true });
}
