// Reads the tables at a cut, and their rows in pieces. A cursor lets another process continue after any piece.
//
// It follows the right neighbours from the root. Each shard is a sequence of steps: the layers of its base, its logs, and the transactions
// that have locked rows in it. Only that shard and one lead are in memory.

import { StorageError } from '../../base/storage-error.js';
import type { EngineModule } from '../engine/engine.js';
import type { SchemaState } from '../engine/schema-policy.js';
import { parseSchemaState } from '../engine/schema-version.js';
import type { Archive } from './archive.js';
import { ArchivedShard, type ArchivedTable, readerClosed, type ShardDescription } from './archived-shard.js';
import { invalidRestoreTime } from './errors.js';
import { type Cut, ROOT_SHARD } from './types.js';

/** Bounds the calls to the bucket for one piece. */
const PIECE_STEPS = 64;
/** For progress only: the length of a log is unknown until it is read. */
const ASSUMED_LOG_BYTES = 1 << 20;

export interface CutSelector {
  /** The id of one table, or that of the rows of a backup in the base. By default, all tables are read. */
  readonly table?: number | undefined;
  /** Undoes the PITR history in the base back to the end of this epoch second, and ignores the logs. */
  readonly second?: number | undefined;
  readonly shard?: number | undefined;
}

/** A position between two pieces. Restores store it as JSON, so its members and the order of the steps must not change. */
export interface CutCursor {
  /** The number of shards that are complete. */
  readonly done: number;
  /** Null at the end. */
  readonly shard: number | null;
  readonly base?: string;
  readonly step: number;
  /** Within the step: the last key of a layer, an offset in a log, or the index of a transaction's image. */
  readonly at?: string | number | undefined;
}

export interface CutPiece {
  /** Puts and deletes, as a `Vec<RowImage>` in postcard. It has no row twice, and overwrites earlier pieces. */
  readonly rows: Uint8Array;
  /** It may be 0. */
  readonly count: number;
  readonly shard: number;
  /** Whether it has only puts of rows that no earlier piece has. */
  readonly isBase: boolean;
  readonly cursor: CutCursor;
  /** An estimate from 0 to 1. */
  readonly progress: number;
}

interface Steps extends ShardDescription {
  readonly layers: number;
  readonly logs: number;
}

export class CutReader {
  tables!: readonly ArchivedTable[];
  /** The records that define `tables`. */
  definitions!: Uint8Array;
  schema!: SchemaState;
  subscriptions!: ShardDescription['version'];
  readonly shards: readonly number[];
  readonly #open: { source?: ArchivedShard | undefined; lead?: ArchivedShard | undefined } = {};
  /** The cursor at which the open source stands, as JSON. */
  #resumable: { readonly cursor: string; readonly steps: Steps } | undefined;
  #isClosed = false;

  private constructor(
    private readonly module: EngineModule,
    private readonly archive: Archive,
    private readonly cut: Cut,
    private readonly selector: CutSelector,
  ) {
    this.shards = cut.positions.map(({ shard }) => shard);
  }

  /** In a Durable Object, `module` must be the leased one, so that an eviction frees the reader. */
  static async open(module: EngineModule, archive: Archive, cut: Cut, selector: CutSelector = {}): Promise<CutReader> {
    const reader = new CutReader(module, archive, cut, selector);
    try {
      const root = await reader.#load('source', ROOT_SHARD);
      const { tables, version } = root.describe(selector.table);
      reader.tables = tables;
      reader.subscriptions = version;
      reader.definitions = root.use((shard) => shard.definitions(selector.table));
      reader.schema = parseSchemaState((source) => version.filter(([own]) => own === source).map(([, name]) => name));
      return reader;
    } finally {
      reader.#release();
    }
  }

  /** The piece after a cursor, or undefined at the end. It depends only on the cursor. A failed call can be repeated; calls must not overlap. */
  async next(
    cursor: CutCursor = { done: 0, shard: this.selector.shard ?? ROOT_SHARD, step: 0 },
  ): Promise<CutPiece | undefined> {
    if (cursor.shard === null) return undefined;
    try {
      const resumable = this.#resumable;
      const steps =
        resumable?.cursor === JSON.stringify(cursor) ? resumable.steps : await this.#begin(cursor.shard, cursor.base);
      const piece = await this.#read(this.#open.source!, steps, cursor);
      if (piece.cursor.done > cursor.done) this.#release();
      else this.#resumable = { cursor: JSON.stringify(piece.cursor), steps };
      return piece;
    } catch (error) {
      this.#release();
      throw error;
    }
  }

  /** Frees its memory, also during a call of {@link next}, which then rejects. */
  close(): void {
    this.#isClosed = true;
    this.#release();
  }

  async #begin(shard: number, base: string | undefined): Promise<Steps> {
    const { second } = this.selector;
    const source = await this.#load('source', shard, base);
    const layers = source.use((reader) => reader.select(this.definitions, second));
    if (layers === undefined) throw invalidRestoreTime('The archive has no point-in-time history of the table for that time');
    const { position, firstLog } = source.history;
    const steps = { ...source.describe(), layers, logs: Math.max(position.log + 1 - firstLog, 0) };
    return second === undefined ? steps : { ...steps, logs: 0, leads: [] };
  }

  async #read(source: ArchivedShard, { layers, logs, leads, neighbour }: Steps, start: CutCursor): Promise<CutPiece> {
    const { baseName, firstLog, position } = source.history;
    const end = layers + logs + leads.length;
    let { step, at } = start;
    let [count, isBase] = [0, false];
    while (step < Math.min(end, start.step + PIECE_STEPS)) {
      const transaction = step - layers - logs;
      if (step < layers) at = await source.readLayer(step, at as string | undefined);
      else if (transaction < 0) at = await source.readLog(firstLog + step - layers, at as number | undefined);
      else at = source.readTransaction(transaction, await this.#lead(leads[transaction]!), at as number | undefined);
      [count, isBase] = source.use((reader) => [reader.pieceRows(), reader.isFirstLayer(step)] as const);
      if (at !== undefined) break;
      step += 1;
      if (step <= layers && count > 0) break;
    }
    const bytesAt = (own: number, last: unknown): number =>
      source.use((reader) => reader.baseBytes(own, typeof last === 'string' ? last : '')) +
      Math.max(own - layers, 0) * ASSUMED_LOG_BYTES;
    const isSingle = this.selector.shard !== undefined;
    const share = step < end ? bytesAt(step, at) / (bytesAt(end, '') + 1) : 1;
    const cursor =
      step < end
        ? { done: start.done, shard: position.shard, base: baseName, step, at }
        : { done: start.done + 1, shard: isSingle ? null : neighbour, step: 0 };
    const progress = (start.done + share) / (isSingle ? 1 : this.shards.length);
    return { rows: source.use((reader) => reader.takePiece()), count, shard: position.shard, isBase, cursor, progress };
  }

  async #lead(shard: number): Promise<ArchivedShard> {
    const { lead } = this.#open;
    return lead?.history.position.shard === shard ? lead : this.#load('lead', shard);
  }

  async #load(role: 'source' | 'lead', shard: number, base?: string): Promise<ArchivedShard> {
    const position = this.cut.positions.find((own) => own.shard === shard);
    if (position === undefined)
      throw new StorageError('damaged', `the archive of "${this.archive.id.source}" lacks shard ${shard} at that time`);
    this.#open[role]?.close();
    const history = await this.archive.history(position, base);
    if (this.#isClosed) throw readerClosed();
    const opened = new ArchivedShard(this.module, history);
    this.#open[role] = opened;
    await opened.loadControl();
    return opened;
  }

  #release(): void {
    const { source, lead } = this.#open;
    this.#open.source = this.#open.lead = this.#resumable = undefined;
    source?.close();
    lead?.close();
  }
}
