// The wasm module's interface for archives: see src/archive. Invalid bytes cause a `SnapshotError`.

import type { ReadRound } from './loader.js';

/** Reads one shard at a cut. Each `read` method adds to the current piece until that is full, and returns the next position. */
export interface ShardReader {
  /** Applies the next control log. All of them precede the other calls. */
  loadControl(log: Uint8Array): void;
  /** JSON with all tables or `only` one, the schema version, the right neighbour, and the lead of each unfinished transaction. */
  describe(only: number | undefined): string;
  /** The records that define those tables. */
  definitions(only: number | undefined): Uint8Array;
  /** Selects the root's definitions. Returns the number of their layers in the base; undefined if it has no history for `second`. */
  select(definitions: Uint8Array, second: number | undefined): number | undefined;
  isFirstLayer(layer: number): boolean;
  /** The estimated bytes of the base up to a position. */
  baseBytes(layer: number, last: string): number;
  /** The position is an empty string at the start and at the end of a layer. Returns undefined after a miss. */
  readLayer(layer: number, last: string): string | undefined;
  beginRound(): ReadRound;
  openLog(log: Uint8Array): void;
  /** Returns undefined at the end of the log. */
  readLog(offset: number): number | undefined;
  /** `lead` must be another reader. Returns undefined at the end of the transaction. */
  readTransaction(transaction: number, lead: this, first: number): number | undefined;
  pieceRows(): number;
  takePiece(): Uint8Array;
  free(): void;
}

export interface ArchiveFormat {
  /** JSON with the `Change` of each group. The log must consist of whole, consecutive groups of term 0, from `first` on. */
  describeLog(log: Uint8Array, first: number): string;
  /** JSON: `{ group, catalog: Location }`. */
  describeRoot(root: Uint8Array, generation: number): string;
  /** JSON: `{ change: Change, segments: Location[], heads: [length, checksum][] }`, with the segments that a restore may read. */
  describeBase(root: Uint8Array, generation: number, catalog: Uint8Array): string;
  /** `options` are those of an engine, for its memory limit. */
  readonly ShardReader: new (
    root: Uint8Array,
    generation: number,
    catalog: Uint8Array,
    group: number,
    pendingSince: number | undefined,
    pieceBytes: number,
    options: unknown,
  ) => ShardReader;
}
