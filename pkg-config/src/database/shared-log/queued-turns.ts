// Turns in a store that has a queue of writers: see docs/internals/shared-storage.md. Tickets remain, because some writers do not queue.
import { backoffMs } from '../../base/backoff.js';
import { deadlineTimer, delay, elapsedMs } from '../../base/host-timers.js';
import type { SharedStorage } from '../storage/adapter.js';
import type { Admission, WriterQueue } from '../storage/chained-store.js';
import { isUploadTicket } from './long-uploads.js';
import { type Activity, type Enter, type Place, Tickets } from './turns.js';

/** A holder gives up its turn after this time. */
const TURN_MS = 500;
/** The store ends the turn of a holder that is silent for so long. */
const IDLE_MS = 750;
/** The longest wait in the queue, and the longest wait for a seat. */
const WAIT_MS = 1_000;
/** Each waiter occupies a connection, of which Supabase's smallest pooler has 15. The last seats keep a rejected writer from starving. */
const SEATS = { first: 8, retry: 10 };
/** The assumed wait in a full queue, until this writer has measured one. */
const QUEUE_MS = 50;
/** What an admission leaves of the spacing. About one attempt in ten then finds the queue full. */
const SPACING_DECAY = 0.9;
/** After contention, so many reads before a write take a turn. A distant writer rarely has to wait, but would lose every other slot. */
const TURNS_AFTER_CONTENTION = 16;
/** The first turn that expires has usually loaded the blocks for the next. */
const EXPIRIES_MAX = 2;
/** How long a writer competes without the queue after that has failed. */
const SUSPENSION_MS = { first: 1_000, max: 60_000 };

export class QueuedTurns extends Tickets {
  readonly #waitMs: number;
  /** Set from the start of a wait until it ends or is abandoned. */
  #entry: { ended?: Promise<unknown> } | undefined;
  /** Set from the start of a turn until its end is known. */
  #cancelExpiry: (() => void) | undefined;
  #beganAt = 0;
  #isHurried = false;
  #onHurry: (() => void) | undefined;
  #turnsLeft = 0;
  #queueMs = QUEUE_MS;
  /** The time between the end of a turn and the next entry. It grows while the queue is full, so that few attempts are rejected. */
  #spacingMs = 0;
  #endedAt = 0;
  #expiries = 0;
  #failures = 0;
  #suspendedUntil = 0;

  constructor(
    storage: SharedStorage,
    private readonly queue: WriterQueue,
    readTimeoutMs: number,
  ) {
    super(storage);
    // With a single connection, other calls wait as long as this one.
    this.#waitMs = Math.ceil(Math.min(WAIT_MS, readTimeoutMs / 4));
  }

  override get place(): Place {
    if (this.queue.hasTurn) return 'held';
    if (this.#entry !== undefined) return 'waiting';
    // The store would end the turn of such a distant writer before its slot arrives.
    if (elapsedMs() < this.#suspendedUntil || this.tripMs > TURN_MS) return 'open';
    return this.#turnsLeft === TURNS_AFTER_CONTENTION ? 'waiting' : 'yielding';
  }

  override readsFirst(isProbablyBehind: boolean): boolean {
    return this.place !== 'held' && (isProbablyBehind || this.place === 'waiting');
  }

  override observe(tickets: readonly string[], isOwnListed: boolean, tripMs: number): void {
    this.#isHurried = false;
    super.observe(tickets, isOwnListed, tripMs);
  }

  override hurry(isHurried: boolean): void {
    this.#isHurried = isHurried;
    if (isHurried) this.#onHurry?.();
  }

  override enter<Read extends Admission>(enter: Enter<Read>, isBrief: boolean): Promise<Read | undefined> | undefined {
    const { place } = this;
    if (place === 'held' || place === 'open' || this.#turnsLeft === 0) return undefined;
    // The read of an earlier call is too old for this one.
    let ended: Promise<Read | undefined> | undefined = this.#entry?.ended?.then(() => undefined);
    if (ended === undefined) {
      const entry: { ended?: Promise<unknown> } = {};
      this.#entry = entry;
      entry.ended = ended = this.#wait(enter, isBrief, () => this.#entry === entry);
    }
    return new Promise((resolve) => {
      this.#onHurry = () => resolve(undefined);
      if (this.#isHurried) resolve(undefined);
      void ended.then(resolve);
    });
  }

  async #wait<Read extends Admission>(
    enter: Enter<Read>,
    isBrief: boolean,
    isWanted: () => boolean,
  ): Promise<Read | undefined> {
    // A pause for a ticket would waste the turn.
    await super.beforeAttempt();
    const deadline = elapsedMs() + this.#waitMs;
    let pauseMs = isBrief ? 0 : this.#endedAt + this.#spacingMs - elapsedMs();
    for (let seats = SEATS.first; isWanted(); seats = SEATS.retry) {
      if (pauseMs > 0) await delay(pauseMs);
      const sentAt = elapsedMs();
      const outcome = isWanted() ? await this.#attempt(enter, seats) : undefined;
      if (!isWanted()) break;
      if (typeof outcome === 'object') {
        this.#begin(outcome.hasWaited, elapsedMs() - sentAt);
        return outcome;
      }
      if (outcome === 'failed') {
        this.uploads.waitedMs += elapsedMs() - sentAt;
        return void this.#suspend();
      }
      this.#turnsLeft = TURNS_AFTER_CONTENTION;
      this.#spacingMs = Math.min(this.#spacingMs + this.#queueMs, this.#waitMs / 2);
      pauseMs = this.#queueMs * (0.5 + Math.random() / 2);
      if (isBrief || elapsedMs() + pauseMs > deadline) this.release();
    }
    return undefined;
  }

  /** It reports no error. If the store has failed, the call that follows does. */
  #attempt<Read extends Admission>(enter: Enter<Read>, seats: number): Promise<Read | 'full' | 'failed'> {
    return new Promise((resolve) => {
      const fail = (): void => resolve('failed');
      // The wait for one upload shortens that for the next.
      const waitMs = Math.ceil(Math.min(this.#waitMs, Math.max(this.uploads.remainingMs, QUEUE_MS)));
      const cancel = deadlineTimer(fail, waitMs + this.readAheadMs);
      void enter({ seats, waitMs, idleMs: IDLE_MS })
        .then((read) => resolve(read ?? 'full'), fail)
        .finally(cancel);
    });
  }

  #begin(hasWaited: boolean, waitedMs: number): void {
    this.#entry = undefined;
    this.#turnsLeft = hasWaited ? TURNS_AFTER_CONTENTION : this.#turnsLeft - 1;
    this.#spacingMs = hasWaited ? this.#spacingMs * SPACING_DECAY : 0;
    if (hasWaited) this.#queueMs = waitedMs;
    this.#cancelExpiry?.();
    this.#beganAt = elapsedMs();
    this.#cancelExpiry = deadlineTimer(() => this.queue.hasTurn && this.#expire(), TURN_MS);
  }

  /** A write that needs longer than a turn would never commit in the queue. */
  #expire(): void {
    this.#cancelExpiry?.();
    this.#cancelExpiry = undefined;
    this.#expiries += 1;
    if (this.#expiries < EXPIRIES_MAX) this.release();
    else this.#suspend();
  }

  #suspend(): void {
    this.#suspendedUntil = elapsedMs() + backoffMs(SUSPENSION_MS, this.#failures++);
    this.release();
  }

  override release(): void {
    if (this.#cancelExpiry !== undefined) {
      this.#cancelExpiry();
      [this.#expiries, this.#failures, this.#endedAt] = [0, 0, elapsedMs()];
    }
    this.#entry = this.#cancelExpiry = undefined;
    this.queue.leave();
  }

  /** Otherwise writes that are rejected, and so only read, would keep each other in the queue. */
  override leave(): void {
    if (this.queue.hasTurn) this.#turnsLeft = 0;
    this.release();
  }

  override beforeAttempt(): Promise<void> | undefined {
    // The holder of an upload ticket may be waiting for this turn, or uploading without one.
    if (this.uploads.isAhead) this.release();
    else if (this.place === 'held' || this.place === 'waiting') return undefined;
    return super.beforeAttempt();
  }

  /** The queue replaces the backoff, unless the winner has ignored it. */
  override async afterLoss(ticket: string, hasYielded: boolean): Promise<void> {
    // A turn whose slot is in flight cannot be given up, so its expiry counts here.
    if (this.#cancelExpiry !== undefined && elapsedMs() - this.#beganAt > TURN_MS) this.#expire();
    else this.release();
    this.#turnsLeft = TURNS_AFTER_CONTENTION;
    if (!hasYielded || isUploadTicket(ticket)) await super.afterLoss(ticket, hasYielded);
  }

  override afterWin(): Promise<void> {
    this.release();
    return super.afterWin();
  }

  override rest(activity: Activity): Promise<void> | undefined {
    if (!activity.isBusy) this.leave();
    return super.rest(activity);
  }
}
