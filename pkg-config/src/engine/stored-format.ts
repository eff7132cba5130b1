// What persistence needs of the wasm module, which knows the formats of all stored values.

/** An engine whose changes can be stored. */
export interface StoredEngine {
  /** Counts changes of the stored state: equal figures mean that nothing has to be written. */
  revision(): number;
  /**
   * What has changed since the last group, as a journal value with one group; undefined if nothing has. `opened` is given with the first
   * group of a term: the group after which this owner went on. With `isRequired`, there is a group even without changes.
   */
  takeGroup(term: number, number: number, opened: number | undefined, isRequired: boolean): Uint8Array | undefined;
  /** Says that what changes from now on will be taken in groups, and whether reads fall back to the stored state while the storage fails. */
  beginJournal(hasFallback: boolean): void;
  /** Says that the group or the checkpoint that was taken at this revision is stored. */
  markStored(revision: number): void;
  /** Takes everything for stored, in a checkpoint that is to begin at once. */
  adopt(): void;
  /** Begins a checkpoint, right after a group was taken or everything adopted. */
  startCheckpoint(term: number, nextPage: number): CheckpointJob;
  /** Takes note of a checkpoint whose root is stored, and frees the job. */
  finishCheckpoint(job: CheckpointJob): void;
  /**
   * Keeps the answer to the last call, stored with its changes, for the case that its sender asks another owner again. The sender has the
   * answers of all its calls up to `answered`.
   */
  keepAnswer(sender: number, number: number, answered: number): void;
  /** Answers such a call as before; returns its status, and undefined if nothing was kept of it. */
  keptAnswer(sender: number, number: number): number | undefined;
  /** Rejects writes for this reason, and serves reads from the stored state if there is a fallback, until it is called without one. */
  refuseWrites(reason?: string): void;
  /** Rejects every request for this reason, for good. */
  refuseRequests(reason: string): void;
  /** Whether the last response shows nothing but the stored state, because the storage fails. */
  isResponseStored(): boolean;
  /** Whether the last response is correct even if another process has written: that of an eventually consistent read. */
  mayResponseBeStale(): boolean;
}

/** A checkpoint being written. It holds the database as it was when it began, while writes go on. */
export interface CheckpointJob {
  /** The value of the next page; undefined after the last. */
  nextPage(): Uint8Array | undefined;
  /** The value that makes the checkpoint current; after the last page. */
  root(generation: number, group: number): Uint8Array;
  /** All pages that it needs: the term, the number and the length of each. */
  pages(): Float64Array;
  free(): void;
}

/** A database being read from pages and a journal. */
export interface ReplayJob<Engine> {
  /** The last group whose changes are in the checkpoint. */
  readonly group: number;
  /** The term, the number and the length of the catalogue's page; empty without a checkpoint. */
  readonly cataloguePage: Float64Array;
  /** Takes in the catalogue; returns the pages that must follow, as {@link CheckpointJob.pages} does. */
  catalogue(page: Uint8Array): Float64Array;
  page(page: Uint8Array): void;
  journal(term: number, first: number, value: Uint8Array): void;
  /** Carries out the next part of the journal; returns the number of the last group when all is done. */
  replay(): number | undefined;
  /** The recovered engine. Frees the job. */
  finish(): Engine;
  free(): void;
}

/** A snapshot of format version 2 being read. */
export interface SnapshotJob<Engine> {
  readonly chunkCount: number;
  chunkKey(index: number): string;
  /** Takes the next chunk; throws if it is not exactly what was written in its place. */
  feed(chunk: Uint8Array): void;
  finish(): Engine;
  free(): void;
}

/** The formats, as the wasm module knows them. */
export interface StoredFormat<Engine> {
  /** Resolves when all of the module is there: to read what is stored takes most of it. */
  whole?(): Promise<void>;
  manifestPrefix(database: string): string;
  chunkPrefix(database: string): string;
  generationOf(database: string, key: string): number | undefined;
  /** The format version of a value; undefined if Snowglobe has not written it. */
  formatVersion(value: Uint8Array): number | undefined;
  /** How many bytes stand before the first group of a journal value. */
  valueHeaderBytes(): number;
  readonly ReplayJob: new (root: Uint8Array | undefined, generation: number, options: unknown) => ReplayJob<Engine>;
  readonly RecoveryJob: new (
    database: string,
    generation: number,
    manifest: Uint8Array,
    options: unknown,
  ) => SnapshotJob<Engine>;
}
