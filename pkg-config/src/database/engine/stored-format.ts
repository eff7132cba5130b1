// The wasm module's interface for persistence. The module implements the formats of all stored values.

import type { ReadRound } from './loader.js';

/** Reads segments within a call of the engine. */
export interface DirectSource {
  /** False if the host bills each read. The engine then makes fewer and longer ones. */
  readonly isLocal: boolean;
  /** Fills `target` from a segment, or returns false. It must not throw. */
  readInto(checkpoint: number, epoch: number, number: number, partBytes: number, offset: number, target: Uint8Array): boolean;
}

/** The checkpoint, writer epoch and number that name a segment, its length, and the length of its parts or 0. */
export type Location = readonly [number, number, number, number, number];

// src/database/protocol.rs describes the types from here to `Outcome`.

export interface StorageOptions {
  readonly epoch: number | undefined;
  readonly isStrict: boolean;
  readonly isEncrypted: boolean;
  readonly hasTimers: boolean;
  readonly partBytes: number;
  readonly generation: number | undefined;
  readonly rootBatch: number;
  readonly hasNewerRoot: boolean;
  readonly batch: number;
  readonly journalBytes: number;
  readonly journalValues: number;
  readonly reserve?: number;
  readonly isVirtual?: boolean;
  readonly isInteractive?: boolean;
  readonly bufferBytes?: number;
}

export type Job =
  | 'flush'
  | 'commit'
  | 'rewrite'
  | 'salvage'
  | 'checkpoint'
  | 'trim'
  | 'close'
  | 'compact'
  | 'cleanup'
  | 'reclaim'
  | 'probe'
  | 'unload'
  | 'attempt'
  | 'publish'
  | 'discard';
export type AttemptState = 'none' | 'beginning' | 'running' | 'publishing' | 'failed' | 'inDoubt';
export type Batches = { first: number; last: number; value: Uint8Array | undefined; checkpointed: number };
export type Retained = { roots: number[]; batch: number };

export type Action =
  | { kind: 'claim' }
  | { kind: 'commit'; batches: Batches | undefined; job: number | undefined }
  | { kind: 'unload'; batches: Batches }
  | { kind: 'listLeftovers'; checkpoint: number; commits: boolean }
  | { kind: 'load'; patienceMs: number | undefined }
  | { kind: 'reserve'; bytes: number }
  | { kind: 'yield' }
  | { kind: 'reportUnreadable' }
  | { kind: 'writeSegment'; location: Location; value: Uint8Array }
  | { kind: 'commitRoot'; generation: number; batch: number; commits: boolean; value: Uint8Array }
  | { kind: 'listGarbage'; retained: Retained | undefined }
  | { kind: 'deleteGarbage'; segments: Location[] };

export type ActionOf<Kind extends Action['kind']> = Extract<Action, { kind: Kind }>;

export type DatabaseEvent =
  | { kind: 'committed'; job: number }
  | { kind: 'staged'; job: number }
  | { kind: 'rejected'; job: number }
  | { kind: 'outage'; isFinal: boolean }
  | { kind: 'checkpointed'; job: number; isUnfinished: boolean }
  | { kind: 'checkpointFailed' }
  | { kind: 'space'; isFull: boolean }
  | { kind: 'unblocked' }
  | { kind: 'trimDue' };

export type Outcome = 'done' | 'appended' | 'slow' | 'absent' | 'partial' | 'pinned' | 'claimed' | 'reserved' | 'leftovers';

export interface OutputDecoder {
  action(kind: Action['kind'], id: number, figures: Float64Array, value: Uint8Array): [number, Action];
  event(kind: DatabaseEvent['kind'], job: number, flag: boolean): DatabaseEvent;
}

/** Decodes the result of {@link StoredEngine.awaits}. */
export const Wait = {
  Rejected: -1,
  Nothing: 0,
  Check: 1,
  job: (wait: number): number => Math.floor(wait / 4),
  yields: (wait: number): boolean => wait % 4 >= 2,
  needsCheck: (wait: number): boolean => wait % 2 === 1,
} as const;

/** An engine whose changes can be stored. src/database/mod.rs describes the methods up to `hasBackpressure`. */
export interface StoredEngine {
  /** Returns true if the journal that was found exceeds its limit. */
  attach(ownership: 'locked' | 'fenced' | 'shared', layout: 'segments' | 'pages' | 'foreign', options: StorageOptions): boolean;
  revision(): number;
  isSaved(): boolean;
  attemptState(): AttemptState;
  /** Marks the state as unsaved if only reads have seen a correction of the clock. */
  saveCorrection(mayWriteUnasked: boolean): void;
  /** For `status()`: see src/js/health.rs. */
  lacksSpace(probes: boolean): boolean;
  resources(): Float64Array;
  storageStats(): unknown;
  awaits(kind: 'write' | 'read' | 'state', isBehind: boolean): number;
  request(job: Job): number;
  begin(mayCheckpoint: boolean): boolean;
  poll(decoder: OutputDecoder): [number, Action] | DatabaseEvent | undefined;
  complete(action: number, outcome: Outcome, figures?: Float64Array): void;
  reportFailure(action: number | undefined, kind: 'failed' | 'full' | 'emptied' | 'taken', reason: string): void;
  cleanupDue(): number;
  hasDroppedData(): boolean;
  reserveBytes(): number;
  limitCheckpoints(mergedBytes: number, deletedBytes: number): void;
  // For a shared store: see src/database/shared.rs.
  limitWrites(batchBytes: number, firstCheckpoint: number, margin: number, isPaused: boolean, rejects: boolean): void;
  /** See src/database/shared.rs. */
  applyInPlace(epoch: number, values: Uint8Array[], dateMs: number): boolean;
  /** See src/cluster/expiry.rs. */
  limitSweeps(table: string, rows: number | undefined): number;
  takeTtlWrites(): string;
  maintenanceLoad(): Float64Array;
  postponeCleanup(seconds: number): void;
  unmergedTrees(): string;
  hasErased(): boolean;
  /** Whether its newest root omits a segment, so that other instances may delete it. */
  isReplaced(checkpoint: number, epoch: number, number: number): boolean;
  hasQueuedDeletion(): boolean;
  resumeCompaction(unmerged: string | undefined): void;
  finishCompaction(isErased: boolean, beganMs: number | undefined): void;
  hasBackpressure(): boolean;
  /** The time of the last call, in epoch milliseconds. */
  now(): number;
  date(): number;
  /** The data that the last checkpoint could not salvage: an array of {@link Loss}, as JSON. */
  checkpointLosses(): string;
  setDirectSource(source: DirectSource): void;
  /** Whether a backfill of stored rows is in progress. */
  isBackfilling(): boolean;
  /** Backfills stop before their next slice, and need no timer until they are continued. */
  pauseBackfills(isPaused: boolean): void;
  beginRound(): ReadRound | undefined;
  /**
   * Adds the last response to the deduplication cache, in case the sender retries with another owner. It is stored with the request's
   * changes. The sender has received the responses to all of its requests up to `answered`.
   */
  keepAnswer(sender: number, number: number, answered: number): void;
  /** Replays a response from the deduplication cache. Returns its status, or undefined if it is not cached. */
  keptAnswer(sender: number, number: number): number | undefined;
  /** Permanently rejects writes with this reason, and serves reads from the stored state if there is a fallback. */
  refuseWrites(reason: string): void;
  /** Permanently denies writes other than exports, and stops TTL. For an engine that is never attached. */
  makeReadOnly(): void;
  /** Permanently rejects every request with this reason. */
  refuseRequests(reason: string): void;
}

/**
 * Data that salvage could not recover, by `kind`:
 *
 * - `items`: `unreadable` writes and deletions were in damaged blocks, and the table has `missing` fewer items.
 * - `outdated`: the item with this `key`, in DynamoDB JSON, was kept, but may have been changed or deleted in a damaged block.
 * - `history` and `records`: the PITR history, or the stream records of one partition, are lost up to `second`, in epoch seconds.
 */
export type Loss =
  | { kind: 'items'; table: string; missing: number; unreadable: number }
  | { kind: 'outdated'; table: string; key: string }
  | { kind: 'history' | 'records'; table: string; second: number };

/** A database being recovered from a checkpoint and a journal. */
export interface ReplayJob<Engine> {
  /** The last commit batch that the checkpoint includes. */
  readonly group: number;
  /** The location of the catalog; in formats 3 to 9, the writer epoch, number and length of its page. */
  readonly cataloguePlace: Float64Array;
  /** Reserves memory for the replay. Returns false if it has to wait. */
  reserve(): boolean;
  /** Loads the catalog. Returns the writer epoch, number and length of each page to load next. */
  catalogue(page: Uint8Array): Float64Array;
  page(page: Uint8Array): void;
  journal(term: number, first: number, value: Uint8Array): void;
  /**
   * Replays the next part of the commit batches before `unread`: the lowest first batch of the values to come, or Infinity. Returns the number
   * of the last one when none is left.
   */
  replay(unread: number): number | undefined;
  /** After the replay: continues loading the segments of a resident database. Returns the bytes that are left. */
  preload(skipsDamage: boolean): number;
  beginRound(): ReadRound;
  /** For a host that is going to pause backfills. */
  meterBackfills(): void;
  /** The recovered engine. Frees the job. */
  finish(): Engine;
  free(): void;
}

/** A snapshot of format version 2 being read. */
export interface SnapshotJob<Engine> {
  readonly chunkCount: number;
  chunkKey(index: number): string;
  /** Loads the next chunk. Throws if it differs from the chunk that was written at this position. */
  feed(chunk: Uint8Array): void;
  finish(): Engine;
  free(): void;
}

/** The wasm module's readers and key helpers for the storage formats. */
export interface StoredFormat<Engine> {
  manifestPrefix(database: string): string;
  chunkPrefix(database: string): string;
  generationOf(database: string, key: string): number | undefined;
  /** The format version of a value; undefined if Snowglobe did not write it. */
  formatVersion(value: Uint8Array): number | undefined;
  /** The length of the header that precedes the first commit batch of a journal value. */
  valueHeaderBytes(): number;
  readonly ReplayJob: new (root: Uint8Array | undefined, generation: number, options: unknown) => ReplayJob<Engine>;
  readonly RecoveryJob: new (
    database: string,
    generation: number,
    manifest: Uint8Array,
    options: unknown,
  ) => SnapshotJob<Engine>;
}
