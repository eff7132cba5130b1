// Stores the database while it is in this tab. Elsewhere, its owner stores it.

import { Rerouted } from '../base/rerouted.js';
import { StorageError } from '../base/storage-error.js';
import type { Keeper } from '../database/open-persistent.js';
import type { ResponseKind, SessionKeeper, StorageState } from '../engine/session.js';
import type { Ownership } from '../storage/ownership.js';
import type { RemoteDatabase } from './client.js';
import type { MovingEngine } from './moving-engine.js';

interface Local {
  readonly keeper: Keeper;
  readonly ownership: Ownership;
  /** The count of storage writes when the last write was acknowledged before it was stored, with `'relaxed'`. */
  acknowledgedAt?: number;
  /** Set when the database moves away. Resolves when the storage is closed, and the outcome of every write is known. */
  closed?: Promise<unknown>;
}

export class MovingKeeper implements SessionKeeper {
  readonly #remote: RemoteDatabase;
  readonly #engine: MovingEngine;
  readonly #close: () => Promise<void>;
  #here: Local | undefined;
  #leaving: Promise<unknown> | undefined;
  /** Says that acknowledged writes were lost in a takeover, until `flush()` or `close()` has reported it. */
  #loss: StorageError | undefined;
  #isClosing = false;
  onTrap: (cause: unknown) => void = () => {};
  onSettled: () => void = () => {};

  /** `close` ends everything that this tab has to do with the database. */
  constructor(remote: RemoteDatabase, engine: MovingEngine, close: () => Promise<void>) {
    this.#remote = remote;
    this.#engine = engine;
    this.#close = close;
  }

  get here(): Keeper | undefined {
    return this.#here?.keeper;
  }

  moveHere({ keeper, ownership }: Pick<Local, 'keeper' | 'ownership'>): void {
    this.#here = { keeper, ownership };
    keeper.onTrap = (cause) => this.onTrap(cause);
    keeper.onSettled = () => this.onSettled();
  }

  /** Stores what the fence still lets through, and closes the storage. Returns an error if acknowledged writes are lost. */
  moveAway(): Promise<StorageError | undefined> {
    const local = this.#here!;
    this.#here = undefined;
    const closed = this.#retire(local);
    local.closed = closed;
    this.#leaving = closed;
    return closed;
  }

  async #retire({ keeper, ownership, acknowledgedAt }: Local): Promise<StorageError | undefined> {
    let loss: StorageError | undefined;
    try {
      await keeper.save();
    } catch (cause) {
      if (acknowledgedAt !== undefined && ownership.storedNothingAfter(acknowledgedAt)) {
        const message = "Another tab has taken over the database before the last writes with durability 'relaxed' were stored";
        loss = new StorageError('taken', message, { cause });
        this.#loss = loss;
      }
    }
    await keeper.abandon(new StorageError('taken', 'Another tab has taken over the database'));
    return loss;
  }

  touch(): void {
    this.#here?.keeper.touch();
  }

  whenStored(kind: ResponseKind): Promise<void> | undefined {
    const local = this.#here;
    if (local === undefined) return undefined;
    const { keeper, ownership } = local;
    const call = this.#engine.lastCall;
    const isWrite = kind === 'write';
    const stored = keeper.whenStored(kind);
    // A write that waits for the storage passes the fence. Any other response comes from memory, which is out of date after a takeover.
    const confirmed = isWrite && stored !== undefined ? undefined : ownership.whenConfirmed();
    const isEarly = isWrite && stored === undefined && !keeper.state().isSaved;
    if (isEarly && confirmed === undefined) local.acknowledgedAt = call?.writesBefore ?? ownership.writes;
    if (stored === undefined && confirmed === undefined) return undefined;
    return Promise.all([stored, confirmed]).then(
      () => {
        if (isEarly) local.acknowledgedAt = call?.writesBefore ?? ownership.writes;
      },
      async (error) => {
        if (local.closed === undefined) throw error;
        await local.closed;
        const hasNoEffect = !isWrite || (call !== undefined && ownership.storedNothingAfter(call.writesBefore));
        throw hasNoEffect && !this.#isClosing ? new Rerouted(() => this.#engine.resend(call!)) : error;
      },
    );
  }

  state(): StorageState {
    const { storage } = this.#remote.news;
    const elsewhere = { isSaved: storage?.state !== 'failing', savedAtElapsed: undefined, fault: storage?.reason };
    return this.here?.state() ?? elsewhere;
  }

  async save(): Promise<void> {
    const local = this.#here;
    if (local === undefined) {
      await this.#leaving;
      this.#reportLoss();
      if (this.#here === undefined) await this.#remote.ask('flush');
      else await this.save();
      return;
    }
    this.#reportLoss();
    try {
      await local.keeper.save();
    } catch (error) {
      if (local.closed === undefined || this.#isClosing) throw error;
      await this.save();
    }
  }

  #reportLoss(): void {
    const loss = this.#loss;
    this.#loss = undefined;
    if (loss !== undefined) throw loss;
  }

  abandon(failure: Error): void {
    void this.here?.abandon(failure);
  }

  /** Closes the storage, if this tab has it. */
  async closeHere(): Promise<void> {
    await (this.here?.close() ?? this.#leaving);
    this.#reportLoss();
  }

  async close(): Promise<void> {
    this.#isClosing = true;
    await this.#close();
  }
}
