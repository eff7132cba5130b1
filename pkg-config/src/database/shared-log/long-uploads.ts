// A commit that takes long to upload loses to every write that another instance makes meanwhile. A pause of a few round trips is too short
// for it, so its writer stores an *upload ticket*, and the others wait until that is gone. Safety does not depend on this.

import { delay, elapsedMs } from '../../base/host-timers.js';
import type { SharedStorage } from '../storage/adapter.js';
import { PLACEHOLDER } from './keys.js';

/** A smaller commit is slow only because of latency, which writing less would not reduce. */
const LARGE_BYTES = 64 * 1024;
/** The upload of a large commit is long if one attempt takes this time, or all its attempts together. */
const LONG_MS = { one: 500, total: 2_000 };
/** The longest wait of a write for the uploads of others. A longer upload gets no upload ticket. */
const WAIT_MAX_MS = 2_250;
const POLL_MS = 150;
/** A writer sees a ticket only after its next call, so the holder leaves time for one. */
const NOTICE_MS = 500;
/** After so many lost uploads, or so many without an upload ticket, the next would probably lose too, unless others write rarely. */
const STARVED = { uploads: 5, unprotected: 3, slotsEach: 2 };

/** The last number in the key of a ticket. Earlier releases ignore it. */
export const TicketKind = { Plain: 0, Upload: 1 } as const;

export const isUploadTicket = (key: string): boolean =>
  Number.parseInt(key.slice(key.lastIndexOf('-') + 1), 16) === TicketKind.Upload;

/** The long uploads that a writer has lost in a row. */
export class LostUploads {
  count = 0;
  /** Those that were too long for an upload ticket. */
  #unprotected = 0;
  #totalMs = 0;
  #slots = { first: 0, last: 0 };

  get isStarved(): boolean {
    const areOthersBusy = this.#slots.last - this.#slots.first >= STARVED.slotsEach * (this.count - 1);
    return areOthersBusy && (this.count >= STARVED.uploads || this.#unprotected >= STARVED.unprotected);
  }

  /** Returns the kind of ticket for the next attempt. */
  noteLoss(slot: number, bytes: number, ms: number): number {
    if (bytes < LARGE_BYTES) {
      this.reset();
      return TicketKind.Plain;
    }
    this.#totalMs += ms;
    if (ms <= LONG_MS.one && this.#totalMs <= LONG_MS.total) return TicketKind.Plain;
    this.#slots = { first: this.count++ === 0 ? slot : this.#slots.first, last: slot };
    if (ms <= WAIT_MAX_MS) return TicketKind.Upload;
    this.#unprotected += 1;
    return TicketKind.Plain;
  }

  reset(): void {
    this.count = this.#unprotected = this.#totalMs = 0;
  }
}

export class UploadTickets {
  /** How long the next commit has waited for other writers. */
  waitedMs = 0;
  #others: readonly string[] = [];
  #own: string | undefined;

  constructor(private readonly storage: SharedStorage) {}

  /** Whether another writer's upload goes first. */
  get isAhead(): boolean {
    return this.#others.length > 0 && (this.#own === undefined || this.#others[0]! < this.#own);
  }

  /** How much longer the next commit may wait. */
  get remainingMs(): number {
    return WAIT_MAX_MS - this.waitedMs;
  }

  /** `tickets` are those of the other writers, oldest first. */
  observe(tickets: readonly string[]): void {
    this.#others = tickets.filter(isUploadTicket);
  }

  /** Stores this writer's ticket, or stores it again if another has deleted it. */
  async request(ticket: string): Promise<void> {
    this.#own ??= ticket;
    if (await this.storage.create(this.#own, PLACEHOLDER).catch(() => false)) await delay(NOTICE_MS);
  }

  /** Waits for the uploads that are ahead. A ticket that outlasts the wait is deleted, because its holder may have crashed. */
  async wait(): Promise<void> {
    while (this.isAhead) {
      const [key, startedAt] = [this.#others[0]!, elapsedMs()];
      const isStored = (await this.storage.get(key).catch(() => undefined)) !== undefined;
      const pauseMs = Math.min(POLL_MS, this.remainingMs - (elapsedMs() - startedAt));
      if (isStored) await (pauseMs > 0 ? delay(pauseMs) : this.storage.delete(key).catch(() => {}));
      if (!isStored || pauseMs <= 0) this.#others = this.#others.filter((other) => other !== key);
      this.waitedMs += elapsedMs() - startedAt;
    }
  }

  /** To be called when the commit has ended. Returns this writer's ticket, for deletion. */
  reset(): string | undefined {
    const own = this.#own;
    [this.#own, this.waitedMs] = [undefined, 0];
    return own;
  }
}
