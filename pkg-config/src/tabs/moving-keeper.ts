// Stores the database while it is in this tab. Elsewhere, its owner stores it.

import type { ResponseKind, SessionKeeper, StorageState } from '../session.js';
import type { Keeper } from '../storing.js';
import type { RemoteDatabase } from './remote.js';

export class MovingKeeper implements SessionKeeper {
  readonly #remote: RemoteDatabase;
  readonly #close: () => Promise<void>;
  #here: Keeper | undefined;
  onTrap: (cause: unknown) => void = () => {};
  onSettled: () => void = () => {};

  /** `close` ends everything that this tab has to do with the database. */
  constructor(remote: RemoteDatabase, close: () => Promise<void>) {
    this.#remote = remote;
    this.#close = close;
  }

  get here(): Keeper | undefined {
    return this.#here;
  }

  moveHere(keeper: Keeper): void {
    this.#here = keeper;
    keeper.onTrap = (cause) => this.onTrap(cause);
    keeper.onSettled = () => this.onSettled();
  }

  moveAway(): void {
    this.#here = undefined;
  }

  touch(): void {
    this.#here?.touch();
  }

  whenStored(kind: ResponseKind): Promise<void> | undefined {
    return this.#here?.whenStored(kind);
  }

  state(): StorageState {
    const { storage } = this.#remote.news;
    const elsewhere = { isSaved: storage?.state !== 'failing', savedAtElapsed: undefined, fault: storage?.reason };
    return this.#here?.state() ?? elsewhere;
  }

  async save(): Promise<void> {
    if (this.#here !== undefined) await this.#here.save();
    else await this.#remote.ask('flush');
  }

  abandon(failure: Error): void {
    void this.#here?.abandon(failure);
  }

  async close(): Promise<void> {
    await this.#close();
  }
}
