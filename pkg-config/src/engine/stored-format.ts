// The wasm module's interface for persistence. The module implements the formats of all stored values.

/** An engine whose changes can be stored. */
export interface StoredEngine {
  /** A counter of changes to the persistent state. If it is unchanged, there is nothing to write. */
  revision(): number;
  /**
   * Returns the changes since the last commit batch as a journal value with one batch; undefined if there are none. `opened` is passed with
   * the first batch of a writer epoch: it is the last batch that this owner recovered. `isRequired` forces a batch even without changes.
   */
  takeGroup(term: number, number: number, opened: number | undefined, isRequired: boolean): Uint8Array | undefined;
  /** Starts tracking changes for commit batches. `hasFallback`: whether reads fall back to the stored state during a storage outage. */
  beginJournal(hasFallback: boolean): void;
  /** Records that the commit batch or checkpoint taken at this revision is stored. */
  markStored(revision: number): void;
  /** Marks all changes as persisted. A checkpoint that contains them must start immediately. */
  adopt(): void;
  /** Starts a checkpoint. Must directly follow {@link takeGroup} or {@link adopt}. */
  startCheckpoint(term: number, nextPage: number): CheckpointJob;
  /** Records a checkpoint whose root is stored, and frees the job. */
  finishCheckpoint(job: CheckpointJob): void;
  /**
   * Adds the last response to the deduplication cache, in case the sender retries with another owner. It is stored with the request's
   * changes. The sender has received the responses to all of its requests up to `answered`.
   */
  keepAnswer(sender: number, number: number, answered: number): void;
  /** Replays a response from the deduplication cache. Returns its status, or undefined if it is not cached. */
  keptAnswer(sender: number, number: number): number | undefined;
  /** Rejects writes with this reason, and serves reads from the stored state if there is a fallback. A call without a reason ends this. */
  refuseWrites(reason?: string): void;
  /** Permanently rejects every request with this reason. */
  refuseRequests(reason: string): void;
  /** Whether the last response reflects only the stored state, because of a storage outage. */
  isResponseStored(): boolean;
  /** Whether the last response is valid even if another process has written, as for an eventually consistent read. */
  mayResponseBeStale(): boolean;
}

/** A checkpoint being written. It holds a snapshot of the database from its start, while writes continue. */
export interface CheckpointJob {
  /** The value of the next page; undefined after the last. */
  nextPage(): Uint8Array | undefined;
  /** The value that makes the checkpoint current. Call it after the last page. */
  root(generation: number, group: number): Uint8Array;
  /** The writer epoch, number and length of every page that the checkpoint references. */
  pages(): Float64Array;
  free(): void;
}

/** A database being recovered from a checkpoint and a journal. */
export interface ReplayJob<Engine> {
  /** The last commit batch that the checkpoint includes. */
  readonly group: number;
  /** The writer epoch, number and length of the catalog page; empty without a checkpoint. */
  readonly cataloguePage: Float64Array;
  /** Loads the catalog. Returns the pages to load next, in the format of {@link CheckpointJob.pages}. */
  catalogue(page: Uint8Array): Float64Array;
  page(page: Uint8Array): void;
  journal(term: number, first: number, value: Uint8Array): void;
  /** Replays the next part of the journal. Returns the number of the last commit batch when the replay is complete. */
  replay(): number | undefined;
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
  /** Resolves when all parts of the module are loaded. Recovery needs most of its code. */
  whole?(): Promise<void>;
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
