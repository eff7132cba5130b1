// Paces the writes of large values in workerd. An isolate has room for about five of them, and rejects further requests.
import { isWorkerd } from '../base/workerd.js';
import type { CallQueues } from './call-queues.js';
import { ATTEMPTS, backOff } from './conflicts.js';
import type { Item } from './items.js';

/** No key is empty, so this queue has only large writes. */
const QUEUE = '';

/** A paced write may be delayed or resent, so it must not be pipelined. */
export const isPaced = (item: Partial<Item> | undefined) => isWorkerd && item?.snowglobeLarge;

/** Sends a write after the caller's earlier ones. It is resent while other callers fill the isolate, whose rejection has no effect. */
export const pace = <Result>(queues: CallQueues, send: () => Promise<Result>): Promise<Result> =>
  queues.queueOf(QUEUE).run(QUEUE, async () => {
    for (let attempt = 1; ; attempt++) {
      try {
        return await send();
      } catch (error) {
        if (attempt === ATTEMPTS || !/^Not enough memory.* in flight/.test((error as Error)?.message)) throw error;
        await backOff(attempt);
      }
    }
  });
