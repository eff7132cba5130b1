// One shard at a cut: supplies the values of its history to the module's reader.

import { StorageError } from '../../base/storage-error.js';
import type { EngineModule, ShardReader } from '../engine/engine.js';
import { Loader } from '../engine/loader.js';
import { archiveDamage } from './errors.js';
import type { ShardHistory } from './shard-history.js';

const PIECE_BYTES = 1 << 20;

export interface ArchivedTable {
  /** Identifies its rows in the pieces. */
  readonly id: number;
  readonly name: string;
  readonly uuid: string;
  readonly isBackup: boolean;
}

export interface ShardDescription {
  readonly tables: ArchivedTable[];
  /** The named subscriptions, some of which store the schema version. */
  readonly version: [source: string, name: string][];
  readonly neighbour: number | null;
  /** For each transaction that has locked rows in this shard. */
  readonly leads: number[];
}

/** Names the value whose bytes the module rejects. */
function decoding<Result>(key: string, decode: () => Result): Result {
  try {
    return decode();
  } catch (error) {
    const { name, message, isNewer } = error as Error & { isNewer?: boolean };
    if (name !== 'SnapshotError') throw error;
    if (isNewer) throw new StorageError('newer', `the archive value "${key}" needs a later release: ${message}`);
    throw archiveDamage(key, 'damaged');
  }
}

/** After an error, it can only be closed. */
export class ArchivedShard {
  readonly #reader: ShardReader;
  readonly #loader: Loader;
  /** The log that the reader has, and those after it. */
  #log: { readonly number: number; readonly key: string; readonly rest: ReturnType<ShardHistory['logs']> } | undefined;

  constructor(
    module: EngineModule,
    readonly history: ShardHistory,
  ) {
    const { base, position, pendingSince, segments } = history;
    this.#reader = decoding(
      base.key,
      () =>
        new module.archive!.ShardReader(
          base.root,
          base.generation,
          base.catalog,
          position.group,
          pendingSince,
          PIECE_BYTES,
          {},
        ),
    );
    this.#loader = new Loader(this.#reader, segments);
  }

  /** Calls the reader. An error blames the value with this key. */
  use<Result>(call: (reader: ShardReader) => Result, key = this.history.base.key): Result {
    if (this.#loader.isStopped) throw readerClosed();
    return decoding(key, () => call(this.#reader));
  }

  /** It precedes all other calls. */
  async loadControl(): Promise<void> {
    for await (const { key, body } of this.history.controlLogs()) this.use((reader) => reader.loadControl(body), key);
  }

  describe(table?: number): ShardDescription {
    return JSON.parse(this.use((reader) => reader.describe(table)));
  }

  /** Each of the reads returns the next position, or undefined at the end. */
  async readLayer(layer: number, last = ''): Promise<string | undefined> {
    const reader = this.use((open) => open);
    return (await this.#loader.until(() => reader.readLayer(layer, last))) || undefined;
  }

  async readLog(number: number, offset = 0): Promise<number | undefined> {
    if (this.#log?.number !== number) {
      const rest = this.#log?.number === number - 1 ? this.#log.rest : this.history.logs(number);
      const { key, body } = (await rest.next()).value!;
      this.use((reader) => reader.openLog(body), key);
      this.#log = { number, key, rest };
    }
    return this.use((reader) => reader.readLog(offset), this.#log.key);
  }

  readTransaction(transaction: number, lead: ArchivedShard, first = 0): number | undefined {
    return lead.use((other) => this.use((reader) => reader.readTransaction(transaction, other, first)));
  }

  close(): void {
    if (this.#loader.isStopped) return;
    this.#loader.stop(readerClosed());
    this.#reader.free();
  }
}

export const readerClosed = (): Error => new Error('The reader of the archive is closed');
