// Starts the calls on each key in call order. See docs/internals/kv.md.
import { type Deferred, deferred } from '../../base/deferred.js';

/** The kind of a call that sends one request on a connection that keeps their order. Once it has started, no later call waits for it. */
export const PIPELINED = 'pipelined';

/** Consecutive calls on a key that run concurrently. */
interface Stage {
  kind: unknown;
  calls: number;
  waiting: number;
  /** The end of the previous stage, while calls wait for it. */
  ready: Promise<void> | undefined;
  /** Created on demand, because nothing waits for most stages. */
  done?: Deferred;
}

function endOf(stage: Stage): Promise<void> {
  stage.done ??= deferred();
  return stage.done.promise;
}

export class KeyQueue {
  /** The last stage of each key that has pending calls. */
  readonly #tails = new Map<string, Stage>();

  get isIdle(): boolean {
    return this.#tails.size === 0;
  }

  /** The stage that a new call on the key must join or wait for. */
  blocker(key: string): Stage | undefined {
    const tail = this.#tails.get(key);
    return tail?.kind === PIPELINED && !tail.ready ? undefined : tail;
  }

  /**
   * Calls `work` after the earlier calls on the key, and synchronously if it need not wait. Later calls wait until it ends or calls `leave`.
   *
   * @param kind consecutive calls of the same kind share a stage. Without one, the call runs alone.
   */
  async run<Result>(key: string, work: (leave: () => void) => Promise<Result>, kind?: unknown): Promise<Result> {
    let stage = this.#tails.get(key);
    if (!stage || !kind || stage.kind !== kind) {
      const blocker = this.blocker(key);
      stage = { kind, calls: 0, waiting: 0, ready: blocker && endOf(blocker) };
      this.#tails.set(key, stage);
    }
    stage.calls++;
    let hasLeft = false;
    const leave = () => {
      if (hasLeft) return;
      hasLeft = true;
      if (--stage.calls > 0) return;
      if (this.#tails.get(key) === stage) this.#tails.delete(key);
      stage.done?.resolve();
    };
    try {
      if (stage.ready) {
        stage.waiting++;
        await stage.ready;
        // Until the last of them has started, a new call must not overtake it.
        if (--stage.waiting === 0) stage.ready = undefined;
      }
      return await work(leave);
    } finally {
      leave();
    }
  }

  /** The ends of the calls that a listing of the prefix must wait for. Without a prefix, those of all calls. */
  pending(prefix?: string): Promise<void>[] {
    const ends = [];
    for (const [key, tail] of this.#tails) {
      if (prefix !== undefined && !(key.startsWith(prefix) && this.blocker(key))) continue;
      // Later calls must not prolong the stage.
      tail.kind = undefined;
      ends.push(endOf(tail));
    }
    return ends;
  }
}
