// Shares a database between the requests of a Cloudflare Worker. There, I/O and promises belong to the request that created them and end
// with it, and a request that waits only for another one is cancelled. So one request at a time does the work of all, and responds only
// when that work is complete. The others wait on timers of their own, and one of them continues.
import { deferred } from '../../base/deferred.js';
// biome-ignore lint/style/noRestrictedImports: the heartbeat belongs to a request.
import { clearHostTimeout, delay, elapsedMs, hostTimeout } from '../../base/host-timers.js';

const POLL_MS = 5;
export const HEARTBEAT_MS = 20;
/** The polls without a heartbeat after which the working request counts as cancelled. All timers share a thread, so a pause counts as one. */
const MISSED_POLLS_MAX = 200;

const SLOW_LOAD_MS = 50;

/**
 * A working request that has its own response starts no more tasks, or it might never end. The returned function takes the oldest round of
 * block reads, and tells whether that is too slow for other tasks to wait for it. Each slow round doubles the limit, so the request still ends.
 */
export function slowLoadDetector(): (round: object | undefined) => boolean {
  let watched: { readonly round: object | undefined; readonly since: number } | undefined;
  let limitMs = SLOW_LOAD_MS;
  let isSlow = false;
  return (round) => {
    if (watched === undefined || watched.round !== round) {
      if (isSlow) limitMs *= 2;
      watched = { round, since: elapsedMs() };
    }
    isSlow = round !== undefined && elapsedMs() - watched.since > limitMs;
    return isSlow;
  };
}

export interface SharedWork {
  /** Works until `isDone`, and until nothing that it has started is in progress. */
  drive(isDone: () => boolean): Promise<void>;
  /** Continues without what a cancelled request has started. It must be safe even if that request is only slow. */
  takeOver?(): void;
}

export class RequestDriver {
  /** The working request's last heartbeat. All waiters add to one count, because each may be cancelled before the limit. */
  #heartbeat: { missedPolls: number } | undefined;

  get isDriving(): boolean {
    return this.#heartbeat !== undefined;
  }

  /** Resolves, in the caller's request, once `isDone`. Until then it calls `onAlive` regularly, unless that request is cancelled. */
  async attend(work: SharedWork, isDone: () => boolean, onAlive?: () => void): Promise<void> {
    // Calls in the same turn share a commit.
    await undefined;
    while (!isDone()) {
      onAlive?.();
      await (this.#heartbeat === undefined ? this.#drive(work, isDone, onAlive) : this.#poll(work, this.#heartbeat));
    }
  }

  async #poll(work: SharedWork, heartbeat: { missedPolls: number }): Promise<void> {
    const missedPolls = heartbeat.missedPolls + 1;
    await delay(POLL_MS);
    heartbeat.missedPolls = Math.max(heartbeat.missedPolls, missedPolls);
    if (heartbeat !== this.#heartbeat || missedPolls < MISSED_POLLS_MAX) return;
    work.takeOver?.();
    this.#heartbeat = undefined;
  }

  /** It also returns if another request has taken over. */
  async #drive(work: SharedWork, isDone: () => boolean, onAlive: (() => void) | undefined): Promise<void> {
    const replaced = deferred();
    let own = this.#heartbeat;
    let timer: ReturnType<typeof hostTimeout> | undefined;
    const beat = (): void => {
      if (own !== this.#heartbeat) return void replaced.resolve();
      own = this.#heartbeat = { missedPolls: 0 };
      timer = hostTimeout(beat, HEARTBEAT_MS);
      onAlive?.();
    };
    beat();
    try {
      await Promise.race([work.drive(isDone), replaced.promise]);
    } finally {
      clearHostTimeout(timer);
      if (own === this.#heartbeat) this.#heartbeat = undefined;
    }
  }
}
