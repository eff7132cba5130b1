// The queue of a chained store, as PostgreSQL's locks and timeouts make it. A session is the transaction of one attempt to get a turn.

import { host } from '../../model/host.mjs';

/** The server's side. */
export class Locks {
  /** By name: the sessions that want a lock, of which the first has it. */
  #lines = new Map();
  #seats = new Set();

  isFree(name) {
    return !this.#lines.get(name)?.length;
  }

  /** Resolves with `free`, `waited`, `full` or `ended`. */
  acquire(session, name, { seats, waitMs, idleMs }) {
    if (session.hasEnded) return 'ended';
    const isFree = this.isFree(name);
    const seat = isFree ? undefined : Array.from({ length: seats }, (_, at) => at).find((at) => !this.#seats.has(at));
    if (!isFree && seat === undefined) return 'full';
    if (!isFree) this.#seats.add(seat);
    return new Promise((resolve) => {
      const grant = () => {
        this.#endAfter(session, idleMs);
        resolve(isFree ? 'free' : 'waited');
      };
      Object.assign(session, { name, seat, idleMs, grant, onEnd: () => resolve('ended') });
      this.#lines.set(name, [...(this.#lines.get(name) ?? []), session]);
      if (isFree) grant();
      else this.#endAfter(session, waitMs);
    });
  }

  /** A statement of the holder restarts its timeout. */
  touch(session) {
    if (session !== undefined && !session.hasEnded) this.#endAfter(session, session.idleMs);
  }

  /** The first bytes of a statement stop the timeout. */
  beginStatement(session) {
    if (session !== undefined) session.timer = undefined;
  }

  #endAfter(session, ms) {
    const timer = {};
    session.timer = timer;
    void host.sleep(ms).then(() => session.timer === timer && this.end(session));
  }

  end(session) {
    if (session === undefined || session.hasEnded) return;
    session.hasEnded = true;
    const line = this.#lines.get(session.name);
    if (line === undefined) return;
    const rest = line.filter((other) => other !== session);
    this.#lines.set(session.name, rest);
    this.#seats.delete(session.seat);
    session.onEnd();
    if (line[0] === session) rest[0]?.grant();
  }
}

/** The client's side. `send` is that of the adapter, and `read(after, last, prefix)` is the effect of its `readAfter`. */
export class WriterQueue {
  /** Set while the session has the lock, as far as the client knows. */
  held;
  #session;

  constructor(store, send, read) {
    Object.assign(this, { store, send, read });
  }

  get hasTurn() {
    return this.held !== undefined;
  }

  /** A failover drops all locks. */
  lockOf(prefix) {
    return `${this.store.server} ${prefix}`;
  }

  async enter(after, last, prefix, limits) {
    this.leave();
    const session = {};
    this.#session = session;
    const wait = async () => [
      await this.store.locks.acquire(session, this.lockOf(prefix), limits),
      this.read(after, last, prefix),
    ];
    const [outcome, read] = await this.send('enter', after.key, false, wait).catch(() => ['ended']);
    if (session === this.#session && (outcome === 'free' || outcome === 'waited')) {
      this.held = session;
      return { ...read, hasWaited: outcome === 'waited' };
    }
    this.#rollBack(session);
    if (outcome === 'ended') throw new Error('the wait for the lock has failed');
    return undefined;
  }

  /** Returns the session for a statement that ends it. */
  take() {
    const { held } = this;
    this.held = this.#session = undefined;
    return held;
  }

  leave() {
    const held = this.take();
    if (held !== undefined) this.#rollBack(held);
  }

  #rollBack(session) {
    this.send('leave', '', false, () => this.store.locks.end(session)).catch(() => {});
  }
}
