// Chooses the queue of a call. workerd can end a request at any statement, so there a queue has only the calls of one request.
import { RequestScope, RequestScopes } from '../base/request-scopes.js';
import { isWorkerd } from '../base/workerd.js';
import { KeyQueue } from './key-queue.js';

export interface CallQueues {
  queueOf(key: string): KeyQueue;
  /** {@link KeyQueue.pending}, for all queues that the caller may wait for. */
  pending: KeyQueue['pending'];
}

class QueueScope extends RequestScope {
  readonly queue = new KeyQueue();

  get isBusy(): boolean {
    return !this.queue.isIdle;
  }
}

function requestQueues(): CallQueues {
  const scopes = new RequestScopes<QueueScope>();
  return {
    queueOf: (key) => (scopes.find(({ queue }) => queue.blocker(key)) ?? scopes.enter(new QueueScope())).queue,
    pending: (...range) => scopes.findAll().flatMap(({ queue }) => queue.pending(...range)),
  };
}

export function callQueues(): CallQueues {
  if (isWorkerd) return requestQueues();
  const queue = new KeyQueue();
  return { queueOf: () => queue, pending: (prefix) => queue.pending(prefix) };
}
