// Starts the calls on each key in call order. See docs/internals/key-value.md.
import { type Deferred, deferred } from '../base/deferred.js';
import { isWorkerd } from '../base/workerd.js';
import { Turn } from './turn.js';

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
  /** In workerd, the turn in which its chain of stages began. That costs too much for calls that block no other. */
  origin: Turn | undefined;
}

function endOf(stage: Stage): Promise<void> {
  stage.done ??= deferred();
  return stage.done.promise;
}

export class KeyQueue {
  /** The last stage of each key that has pending calls. */
  readonly #tails = new Map<string, Stage>();
  /** The calls that have passed, on any key. */
  readonly #passing: Stage = { kind: PIPELINED, calls: 0, waiting: 0, ready: undefined, origin: undefined };
  #turn: Turn | undefined;
  /** Orders the calls that overtake held ones among themselves. */
  #early: KeyQueue | undefined;

  get isIdle(): boolean {
    return this.#tails.size === 0;
  }

  get #currentTurn(): Turn | undefined {
    if (isWorkerd && !this.#turn?.isCurrent) this.#turn = new Turn();
    return this.#turn;
  }

  /** Resolves at `end`, or with `true` if the caller's critical section prevents that. */
  #unlessHeld(end: Promise<void>, { origin }: Stage): Promise<unknown> {
    if (!origin || origin.isCurrent) return end;
    return new Promise((resolve) => {
      end.then(resolve);
      this.#currentTurn!.holdsBack(origin).then((isHeld) => isHeld && resolve(true));
    });
  }

  /** The stage that a new call on the key must join or wait for. */
  blocker(key: string): Stage | undefined {
    const tail = this.#tails.get(key);
    return tail?.kind === PIPELINED && !tail.ready ? undefined : tail;
  }

  /** Whether a pipelined call needs no stage of its own. In workerd, {@link pending} needs its key. */
  canPass(key: string): boolean {
    return !isWorkerd && (this.#tails.size === 0 || !this.#tails.has(key));
  }

  /** Calls `work` now. Only `close()` waits for it, so it is merely counted. */
  async pass<Result>(work: () => Promise<Result>): Promise<Result> {
    const stage = this.#passing;
    stage.calls++;
    try {
      return await work();
    } finally {
      if (--stage.calls === 0) stage.done?.resolve();
    }
  }

  /**
   * Calls `work` after the earlier calls on the key, and synchronously if it need not wait. Later calls wait until it ends or calls `leave`.
   * `isEarly` is set if it overtakes calls that its critical section holds back.
   *
   * @param kind consecutive calls of the same kind share a stage. Without one, the call runs alone.
   */
  async run<Result>(
    key: string,
    work: (leave: () => void, isEarly: boolean) => Promise<Result>,
    kind?: unknown,
  ): Promise<Result> {
    let stage = this.#tails.get(key);
    if (!stage || !kind || stage.kind !== kind) {
      const blocker = this.blocker(key);
      const origin = blocker?.origin ?? (kind === PIPELINED ? undefined : this.#currentTurn);
      stage = { kind, calls: 0, waiting: 0, ready: blocker && endOf(blocker), origin };
      this.#tails.set(key, stage);
    }
    stage.calls++;
    stage.origin?.retain();
    let hasLeft = false;
    const leave = () => {
      if (hasLeft) return;
      hasLeft = true;
      stage.origin?.release();
      if (--stage.calls > 0) return;
      if (this.#tails.get(key) === stage) this.#tails.delete(key);
      stage.done?.resolve();
    };
    const { ready } = stage;
    if (ready) {
      stage.waiting++;
      // Until the last of them has started, a new call must not overtake it.
      const start = () => {
        if (--stage.waiting === 0) stage.ready = undefined;
      };
      if ((await this.#unlessHeld(ready, stage)) === true) {
        // The stage outlasts the held calls, so that later calls and `close()` still find them.
        const started = ready.then(start);
        const leaveLater = () => void started.then(leave);
        const overtake = (leaveEarly: () => void) =>
          work(() => {
            leaveEarly();
            leaveLater();
          }, true);
        this.#early ??= new KeyQueue();
        return this.#early.run(key, overtake, kind === PIPELINED ? kind : undefined).finally(leaveLater);
      }
      start();
    }
    try {
      return await work(leave, false);
    } finally {
      leave();
    }
  }

  /**
   * The ends of the calls that a listing of the prefix must wait for. Without a prefix, those of all calls.
   * One resolves to `true` instead if the caller's critical section holds back its calls.
   *
   * @param read confirms that the requests for a key have executed, even if a critical section holds back their responses
   */
  pending(prefix?: string, read?: (key: string) => Promise<unknown>): Promise<unknown>[] {
    const afterEarlyCalls = () => Promise.all(this.#early?.pending(prefix, read) ?? []).then(() => true);
    const ends: Promise<unknown>[] = prefix === undefined && this.#passing.calls > 0 ? [endOf(this.#passing)] : [];
    let confirmed: Promise<unknown> = Promise.resolve();
    for (const [key, tail] of this.#tails) {
      if (prefix !== undefined && !(key.startsWith(prefix) && this.blocker(key))) continue;
      // Later calls must not prolong the stage.
      tail.kind = undefined;
      const end = endOf(tail);
      if (isWorkerd && read && !tail.origin) {
        // In sequence, because all have usually ended after the first read.
        confirmed = confirmed.then(() => tail.calls > 0 && Promise.race([end, read(key).catch(() => {})]));
        ends.push(confirmed);
      } else ends.push(this.#unlessHeld(end, tail).then((isHeld) => isHeld && afterEarlyCalls()));
    }
    return ends;
  }
}
