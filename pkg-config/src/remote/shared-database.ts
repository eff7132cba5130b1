// A database that others use, too: what its class in this tab works on, wherever the data is.

import { StorageError } from '../base/storage-error.js';
import { changeKeyOf } from '../database/open.js';
import { StorageEvents } from '../persistence/storage-events.js';
import type { OwnKey } from '../storage/encryption/encrypted-storage.js';
import type { PositionCommand } from '../streams/positions.js';
import { RemoteDatabase } from './client.js';
import { type LocalEngine, MovingEngine } from './moving-engine.js';
import { MovingKeeper } from './moving-keeper.js';
import type { SharedOptions } from './protocol.js';
import type { Served } from './server.js';

export abstract class SharedDatabase {
  protected readonly remote = new RemoteDatabase();
  readonly engine = new MovingEngine(this.remote);
  readonly keeper = new MovingKeeper(this.remote, this.engine, () => this.close());
  readonly events = new StorageEvents();
  /** What others are served by; undefined while the database is being opened. */
  protected served: Served | undefined;

  protected constructor(protected readonly options: SharedOptions) {
    this.remote.onNews = (news) => {
      this.engine.see(news);
      if (news.storage !== undefined) {
        const { message, ...event } = news.storage;
        const error = message !== undefined && { error: new StorageError(event.reason ?? 'failed', message) };
        this.events.tell({ ...event, ...error });
      }
      this.pass();
    };
    this.remote.onChange = (change) => {
      this.engine.change(change);
      this.pass();
    };
    this.remote.onAnswer = (answer) => {
      this.engine.complete(answer);
      this.pass();
    };
  }

  /** The module and the engine, if the database is open here. */
  get here(): LocalEngine | undefined {
    return this.engine.here;
  }

  /** Takes in the database's class, which others may be served by from now on. */
  serve(served: Omit<Served, 'options' | 'isStored'>): void {
    this.served = { ...served, options: this.options, isStored: true };
  }

  /** @throws Error if the database is not encrypted */
  async changeKey(key: OwnKey): Promise<void> {
    if (this.here === undefined) await this.remote.ask('changeKey', key);
    else await changeKeyOf(this.here.encryption, key);
  }

  /** Asks the owner for the whole database. */
  async snapshot(): Promise<Uint8Array> {
    return (await this.remote.ask('snapshot')) as Uint8Array;
  }

  /** Has the owner run a command on a named subscription. */
  async position(command: PositionCommand): Promise<string[]> {
    return (await this.remote.ask('position', undefined, command)) as string[];
  }

  /** Lets the database's users have what has come. */
  protected pass(): void {
    this.served?.session.pass();
  }

  protected abstract close(): Promise<void>;
}
