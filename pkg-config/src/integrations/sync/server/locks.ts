// Fair readers-writer locks on partitions, within one server instance. They only prevent starvation: commits are conditional, and pulls
// compare the heads. So a lock can expire while its holder still runs.
import { clearHostTimeout, elapsedMs, hostTimeout } from '../../../base/host-timers.js';
import { busy } from './errors.js';

const LEASE_MS = 2000;
const POLL_MS = 250;
const WAIT_MS_MAX = 15_000;
const QUEUE_LENGTH_MAX = 1024;

interface Ticket {
  readonly ids: readonly string[];
  readonly mode: 'read' | 'write';
  /** The same in all of its queues, which rules out deadlocks. */
  readonly order: number;
  /** Whether it took the order of an earlier reader. Nobody can join it in turn, or writers might starve. */
  readonly hasJoined: boolean;
  isHeld: boolean;
  expiry: number;
  wake?: () => void;
}

export class Locks {
  readonly #queues = new Map<string, Ticket[]>();
  #order = 0;

  /** @param onIdle called when a partition has no holder or waiter left */
  constructor(private readonly onIdle: (id: string) => void) {}

  async hold<Result>(
    partitions: readonly { id: string }[],
    mode: Ticket['mode'],
    work: () => Promise<Result>,
  ): Promise<Result> {
    const start = elapsedMs();
    const ids = partitions.map(({ id }) => id);
    const queues = ids.map((id) => this.#queue(id).filter(({ expiry }) => expiry + WAIT_MS_MAX > start));
    if (queues.some((queue) => queue.length >= QUEUE_LENGTH_MAX)) throw busy();
    // Waiting readers share one turn.
    const peer =
      mode === 'read' && queues.flat().find((one) => one.mode === mode && !one.isHeld && !one.hasJoined && one.expiry > start);
    const ticket: Ticket = {
      ids,
      mode,
      order: peer ? peer.order : this.#order++,
      hasJoined: Boolean(peer),
      isHeld: false,
      expiry: 0,
    };
    for (const [index, id] of ids.entries()) this.#queues.set(id, [...queues[index]!, ticket]);
    try {
      for (let now = start; ; now = elapsedMs()) {
        ticket.expiry = now + LEASE_MS;
        if (!this.#isBlocked(ticket, now)) break;
        if (now - start > WAIT_MS_MAX) throw busy();
        // A Worker cancels requests without running their `finally`, and also those that wait without a timer of their own.
        let timer!: ReturnType<typeof hostTimeout>;
        await new Promise<void>((resolve) => {
          ticket.wake = resolve;
          timer = hostTimeout(resolve, POLL_MS);
        });
        clearHostTimeout(timer);
      }
      ticket.isHeld = true;
      return await work();
    } finally {
      this.#release(ticket);
    }
  }

  #queue(id: string): Ticket[] {
    return this.#queues.get(id) ?? [];
  }

  #isBlocked({ ids, mode, order }: Ticket, now: number): boolean {
    const blocks = (other: Ticket) =>
      (mode === 'write' || other.mode === 'write') && (other.isHeld || other.order < order) && other.expiry > now;
    return ids.some((id) => this.#queue(id).some(blocks));
  }

  #release(ticket: Ticket): void {
    const waiters = new Set<Ticket>();
    for (const id of ticket.ids) {
      const queue = this.#queue(id).filter((other) => other !== ticket);
      for (const other of queue) if (!other.isHeld) waiters.add(other);
      if (queue.length > 0) this.#queues.set(id, queue);
      else {
        this.#queues.delete(id);
        this.onIdle(id);
      }
    }
    const now = elapsedMs();
    for (const waiter of waiters) if (!this.#isBlocked(waiter, now)) waiter.wake?.();
  }
}
