// Detects real asynchronous work in a run. Virtual time advances meanwhile, by an amount that depends on the machine's load.

import { createHook } from 'node:async_hooks';

const ALWAYS_ASYNCHRONOUS = /^(Timeout$|FSREQ)/;
/** Node's native resources. A synchronous call of `node:crypto` or `node:zlib` also has one, which never calls back. */
const NATIVE = /^[A-Z\d_]+$/;

/** Calls `report` with an error whose stack shows where the work has started. Returns the function that stops watching. */
export function watchRealWork(report) {
  const suspects = new Map();
  const hook = createHook({
    trackPromises: false,
    init(id, type) {
      const isAsynchronous = ALWAYS_ASYNCHRONOUS.test(type);
      if (!isAsynchronous && !NATIVE.test(type)) return;
      const error = new Error(`virtual time does not wait for real work: ${type}`);
      if (isAsynchronous) report(error);
      else suspects.set(id, error);
    },
    before(id) {
      if (suspects.has(id)) report(suspects.get(id));
    },
  }).enable();
  return () => void hook.disable();
}
