// Counts the calls of `ctx.storage` that can remove stored values. While there are none, a database need not read its storage to know that
// it is intact. That read is a billed row, and most of the cost of a get.
import { isRecord } from '../../../base/checks.js';
import { type DurableObjectStorageLike, type Removals, watchedRemovals } from '../../../hosts/durable-object/durable-object.js';

function wrap(api: object, name: string, removals: Removals): void {
  const method: unknown = Reflect.get(api, name);
  if (typeof method !== 'function') return;
  const end = (): void => {
    removals.running -= 1;
    removals.ended += 1;
    if (removals.running === 0) for (const resume of removals.waiters.splice(0)) resume();
  };
  const value = (...args: unknown[]): unknown => {
    removals.running += 1;
    let result: unknown;
    try {
      result = Reflect.apply(method, api, args);
    } finally {
      if (!(result instanceof Promise)) end();
    }
    return result instanceof Promise ? result.finally(end) : result;
  };
  Object.defineProperty(api, name, { value, configurable: true, writable: true });
}

/** Call it before the application can keep a reference to one of the methods. */
export function watchRemovals(storage: DurableObjectStorageLike): void {
  const removals = { running: 0, ended: 0, waiters: [], put: storage.put };
  for (const name of ['delete', 'deleteAll', 'transaction', 'transactionSync']) wrap(storage, name, removals);
  const { kv } = storage;
  if (isRecord(kv)) {
    wrap(kv, 'delete', removals);
    // The getter may return a new object each time.
    Object.defineProperty(storage, 'kv', { value: kv, configurable: true, writable: true });
  }
  watchedRemovals.set(storage, removals);
}

/** Calls `work` synchronously at a moment when no transaction is open. */
export async function outsideTransactions<Result>(
  storage: DurableObjectStorageLike,
  work: () => Result,
): Promise<Awaited<Result>> {
  const removals = watchedRemovals.get(storage);
  while (removals !== undefined && removals.running > 0) await new Promise<void>((resume) => removals.waiters.push(resume));
  return await work();
}
