// Chooses the queue of a call. workerd can end a request at any statement, so there a queue has only the calls of one request.
import { requestProbe } from '../../base/request-probe.js';
import { isWorkerd } from '../../base/workerd.js';
import { KeyQueue } from './key-queue.js';

export interface CallQueues {
  queueOf(key: string): KeyQueue;
  /** {@link KeyQueue.pending}, for all queues that the caller may wait for. */
  pending: KeyQueue['pending'];
}

/** A cancelled request never empties its queue, so other requests drop it after this time without a call. */
const ABANDONED_MS = 60_000;
/** Probing another request costs an exception. This bounds the cost of a call on a hot key. */
const PROBES_MAX = 32;

function requestQueues(): CallQueues {
  let requests: { queue: KeyQueue; isCurrent(): boolean; usedAt: number }[] = [];
  return {
    queueOf(key) {
      const now = performance.now();
      const candidates = requests.filter(({ queue }) => queue.blocker(key)).slice(-PROBES_MAX);
      // If the key has no earlier call, any queue of the request will do.
      const known = [...candidates.reverse(), requests.at(-1)].find((request) => request?.isCurrent());
      const own = known ?? { queue: new KeyQueue(), isCurrent: requestProbe() ?? (() => false), usedAt: now };
      own.usedAt = now;
      const others = requests.filter((other) => other !== own && !other.queue.isIdle && now - other.usedAt < ABANDONED_MS);
      requests = [...others, own];
      return own.queue;
    },
    pending: (...scope) => requests.flatMap(({ queue, isCurrent }) => (isCurrent() ? queue.pending(...scope) : [])),
  };
}

export function callQueues(): CallQueues {
  if (isWorkerd) return requestQueues();
  const queue = new KeyQueue();
  return { queueOf: () => queue, pending: (prefix) => queue.pending(prefix) };
}
