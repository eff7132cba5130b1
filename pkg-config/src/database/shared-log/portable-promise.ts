// In workerd, the callbacks of a promise run in the request that created it, or never if that request has ended.
import type { Deferred } from '../../base/deferred.js';

/** Like `deferred()`, but the callbacks of its `then()` run in the request that settles it. */
export function portableDeferred(): Deferred {
  const waiters: ((outcome: Promise<void>) => void)[] = [];
  let outcome: Promise<void> | undefined;
  const settle = (given: Promise<void>): void => {
    given.catch(() => {});
    outcome ??= given;
    for (const waiter of waiters.splice(0)) waiter(outcome);
  };
  const chain = <Result>(attach: (outcome: Promise<void>) => Promise<Result>): Promise<Result> =>
    outcome === undefined ? new Promise((resolve) => waiters.push((given) => resolve(attach(given)))) : attach(outcome);
  return {
    promise: {
      // biome-ignore lint/suspicious/noThenProperty: it stands in for a promise.
      then: (onResolved, onRejected) => chain((given) => given.then(onResolved, onRejected)),
      catch: (onRejected) => chain((given) => given.catch(onRejected)),
      finally: (onSettled) => chain((given) => given.finally(onSettled)),
      [Symbol.toStringTag]: 'Promise',
    },
    resolve: () => settle(Promise.resolve()),
    reject: (error) => settle(Promise.reject(error)),
  };
}
