// A transaction that reaches its second attempt, for the tests of turns in Node and workerd.

import { otherCaller } from './other-caller.mjs';

/** Adds 1 to a key. The first run conflicts, and each later one awaits `inRetry`, as another caller, before it returns. */
export function retried(kv, key, inRetry = () => {}) {
  let runs = 0;
  const beside = otherCaller();
  return kv.transaction(async (tx) => {
    tx.set(key, ((await tx.get(key)) ?? 0) + 1);
    await beside(++runs === 1 ? () => kv.increment(key, { by: 0 }) : inRetry);
  });
}
