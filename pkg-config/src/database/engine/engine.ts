import type { ArchiveFormat } from './archive-format.js';
import type { ReadRound } from './loader.js';
import type { StoredEngine, StoredFormat } from './stored-format.js';
import type { TerminationGuard } from './termination.js';

/** The index of each word in the register block. */
export const Register = { Status: 0, Address: 1, Length: 2, Ticket: 3, Timed: 4, Recorded: 5, Noted: 6, IsWrite: 7 } as const;

/** The outcome of a call or of a completed request. */
export const Status = { Done: 0, Failed: 1, Pending: 2 } as const;

/** The flags in `Register.Timed`. */
export const Flag = {
  Scheduled: 1,
  Transfer: 2,
  NeedsBlocks: 4,
  NeedsCheckpoint: 8,
  Shard: 16,
  Holding: 32,
  NeedsCleanup: 64,
  BackupJob: 256,
  MemoryPressure: 4096,
  LacksMemory: 8192,
} as const;

/** An update of a live query that is encoded on demand. */
export interface LargeUpdate {
  /** Encodes about so many bytes of it, or else all. */
  nextPart(bytes?: number): Uint8Array;
  hasChanges(): boolean;
  free(): void;
}

/** The diagnosis of a rejected request, beyond AWS's fields. See src/request/plan/diagnosis.rs. */
export interface Diagnosis {
  /** As the request names it. */
  readonly table: string;
  /** The partition key, then the sort key. Empty if the table is missing. */
  readonly key: readonly (readonly [name: string, type: 'S' | 'N' | 'B'])[];
  /** The table is missing; `attribute` is missing, a map or of another type; a `Key` has an extra attribute; or none of these. */
  readonly problem: 'table' | 'missing' | 'map' | 'type' | 'extra' | 'none';
  readonly attribute: string;
}

/** One database inside the module. Times are epoch milliseconds. */
export interface Engine {
  /** Address of eight 32-bit words that every call fills in; see {@link Register}. */
  registers(): number;
  /**
   * Resizes the request area to at least `capacity` bytes, and returns its address. Its contents may be lost. On failure it returns 0:
   * there is no area, and the registers describe the error.
   */
  requestBuffer(capacity: number): number;
  /** Frees the request area. */
  releaseRequest(): void;
  /** Frees the last response. */
  releaseResponse(): void;
  /** Sets `Flag.NeedsCheckpoint` if that frees memory, and returns about how much. */
  relieve(isUrgent: boolean, mayWriteUnasked: boolean): number;
  /** Runs an operation whose request lies in the request area; returns a {@link Status}. */
  call(operation: number, length: number, now: number): number;
  /** Whether the last error says that stored data cannot be read. */
  isUnreadable(): boolean;
  /** Runs one HTTP exchange likewise. Signatures may use the callers' time. */
  exchange(length: number, now: number, callersNow: number): number;
  /** Declares that timestamps before `untilSeconds` use the callers' clock, and that the region's clock is `aheadSeconds` ahead of it. */
  setCallersClock(untilSeconds: number, aheadSeconds: number): void;
  /** Declares that from `now` on, the region's time is `leadMs` ahead of the date. */
  setLead(now: number, leadMs: number): void;
  /** Declares that the host has paused until `now`. The work that is overdue gets that date. */
  endPause(now: number): void;
  /** The date at the region's time. */
  date(): number;
  /** The region's time: 0 before anything has happened. */
  now(): number;
  /** Processes all events up to `now`; returns how many requests completed. */
  step(now: number): number;
  /** Loads the registers with the next completed request; 0 when there is none. */
  nextCompletion(): number;
  /** The time of the next event that a request or background work waits for; NaN if there is none. */
  nextDeadline(): number;
  describe(): unknown;
  contributors(table: string, index?: string): unknown;
  /** Every stream that can be read, with iterators that do not expire: a list of `Feed`. */
  feeds(table?: string): unknown;
  /** Runs a command on the stored position of a named subscription: see `database/streams/positions.ts`. */
  subscriptions(action: string, source: string, name: string, shards: string[], places: string[]): string[];
  /** The events after the first `after`: an `EventLog`. */
  trace(after: number): unknown;
  /** A number that changes with the definitions of tables and streams. */
  catalogVersion(): number;
  /** Whether a table was ever created, even if it has been deleted. */
  hasHadTables(): boolean;
  /** Diagnoses the rejected request in the request area. It executes nothing, and leaves the registers as they are. */
  diagnose(operation: number, length: number): Diagnosis | undefined;
  /** Starts or stops recording for {@link view}. */
  observe(isObserved: boolean): void;
  /** A counter that increases whenever a view may have changes. */
  activity(): number;
  /** The changes since the last view: a `ClusterView`. With `isWhole`, it always has the partitions and the network. */
  view(isWhole: boolean): unknown;
  /** Opens a live query for the GetItem, Query or Scan in the request area. Returns a {@link Status}; the ticket is the query's id. */
  openLive(operation: number, length: number): number;
  /** Loads the registers with the next update of a live query, whose id is the ticket; 0 when there is none. Above `bytesMax`, it is pending. */
  nextLive(bytesMax?: number): number;
  /** That pending update. */
  takeLargeUpdate(): LargeUpdate | undefined;
  closeLive(id: number): void;
  /** Starts a round with the misses of a job; undefined without stored rows. */
  beginRound(): ReadRound | undefined;
  /** The next round of a request, a live query, a backfill or a TTL sweep. */
  nextRound(): ReadRound | undefined;
  /** Continues the work that has waited for such a round. Call {@link runQueued} next. */
  resumeReads(round: ReadRound): void;
  /** Starts the queued requests that are ready. Returns true if it has paused at a marker: take the completions, and call it again. */
  runQueued(): boolean;
  /** Fails a write that is still waiting for its blocks or its turn. Returns whether it was; call {@link runQueued} then. */
  cancel(ticket: number): boolean;
  /** Whether a backfill, a TTL sweep or the whole region is waiting for blocks. */
  isJobLoading(): boolean;
  /** Whether a request may be partly executed. */
  isMidWrite(): boolean;
  /** Returns a status like a request. It completes after the earlier writes were executed, and before the later ones are. */
  marker(): number;
  /** Loads the stored rows of a fork, if they fit in memory. Returns false if it needs blocks. */
  pin(): boolean;
  /** `run` returns the problems once it is done, and undefined if it needs blocks. */
  startVerification(): { run(): unknown; free(): void };
  storageStats(): unknown;
  /** Names with spaces between them. */
  damagedTables(): string;
  /** The same for the tables in which a merge has found items that contradict each other. */
  mismatchedTables(): string;
  /** Read it with `resourcesOf()`. */
  resources(): Float64Array;
  lacksSpace(probes: boolean): boolean;
  /** The end of a message that names the largest holder of space; empty without segments. */
  largestHolder(): string;
  dropClosedStreams(): void;
  oldestUnhandled(name?: string, tables?: string[]): string[] | undefined;
  /** The latency and the capacity of responses: see src/js/receipts.rs. */
  measureLatency(): void;
  measureUnits(): void;
  consumedUnits(): number;
  settleReceipt(ms: number): void;
  holdReceipt(number: number): void;
  releaseReceipt(number: number, ms: number): void;
  /** `kind` and `state` are the positions of variants in src/job.rs. */
  listJobs(list: {
    add(kind: number, state: number, table: string, index: string | undefined, figures: Float64Array): void;
  }): void;
  fork(): Engine;
  at(second: number, occurrence?: number): Engine | undefined;
  /** Starts a snapshot of the current state. */
  startSnapshot(): SnapshotWriter;
  /** Whether the next `step` has work to do, regardless of the time. */
  hasPostponed(): boolean;
  /** Makes the next `step` delete a slice of the expired items. Returns the time of the next sweep: `now()` then, NaN if no item expires. */
  sweep(): number;
  /** The time of the next sweep, or NaN. Unlike {@link sweep}, it changes nothing. */
  nextSweep(): number;
  /** These eight are in src/js/upgrades.rs. */
  wantedVersion(): number;
  declaredTtl(): string | undefined;
  allowSweeps(isAllowed: boolean, except: string[]): void;
  pausedTables(): string[];
  ttlTables(): string[];
  describeTable(table: string): string | undefined;
  isSweepOverdue(): boolean;
  ttlChangeableAt(table: string): number;
  setNetwork(options: unknown): void;
  /**
   * Faults of the cluster. A target is a replica id, a zone letter, `coordinator`, or an empty string for every replica; lists are
   * separated by spaces. They return false if there is no such target.
   */
  kill(target: string): boolean;
  loseZone(zone: string): boolean;
  corrupt(replica: string): boolean;
  restart(target: string): boolean;
  pause(target: string): boolean;
  resume(target: string): boolean;
  cut(from: string, to: string, oneWay: boolean): boolean;
  /** Heals the cuts between two groups of replicas. */
  mend(some: string, others: string): boolean;
  heal(): void;
  slow(target: string, ms: number): boolean;
  /** The maximum clock skew, in milliseconds. */
  skewMaxMs(): number;
  skewClock(target: string, ms: number): boolean;
  promote(target: string): boolean;
  /** @throws TypeError if all its items have one partition key */
  split(partition: number): boolean;
  /** The leader of the partition of a key, or of the first one; undefined if there is no such table or index. @throws TypeError for a wrong key */
  leaderOf(table: string, index: string | undefined, key: unknown): number | undefined;
  /**
   * Three numbers per partition: its id, the leader's commit index, and the index that all members have applied. NaN if they are missing.
   */
  standings(): Float64Array;
  /** Starts exploration: requests get the planned events, and other possible ones with probability `chance`. See `snowglobe/testing`. */
  shake(seed: number, kinds: number, looks: boolean, chance: number, requestsMax: number, plan: Uint32Array): void;
  /** Logs the new requests of another region that is explored together with this one. */
  observeRegion(now: number, other: Engine): void;
  /** Keeps paused requests in flight while the clock advances by `ms`. */
  prolongPauses(ms: number): void;
  /** The requests since then: a list of `Asked`. */
  asked(): unknown;
  /** All metrics: a list of `MetricDescription`. */
  metricKinds(): unknown;
  /** Six numbers per period: start, count, sum, minimum, maximum, percentile. */
  measured(asked: unknown): Float64Array;
  /** Six numbers per minute: start, seconds, requests, units, throttled requests, and the capacity or NaN. */
  replayed(tried: unknown): Float64Array;
  /** All series in a time range: a list of {@link MeasuredSeries}. */
  allMeasured(from: number, to: number): unknown;
  /** Their totals since the database was opened. */
  totalMeasured(): unknown;
  /** Tables, and indexes as `table/index`. */
  measuredPlaces(): string[];
  /** Per minute: its start, 48 values for reads, and 48 for writes. */
  heat(table: string, index: string | undefined, minutes: number): Float64Array;
  /** Releases all data permanently. */
  retire(): void;
  /** Injects a fault, and returns its id. @throws TypeError for unknown or incompatible names */
  setFault(options: unknown): number;
  /** Makes a KMS key inaccessible, and returns the id of that fault. */
  loseKey(key: string, trouble: string): number;
  clearFault(id: number): void;
  clearFaults(): void;
  /** The number of requests that a fault has affected. */
  strikes(id: number): number;
  /** The next job for the host: its id, a space, and its description in JSON. */
  takeTransfer(): string | undefined;
  /** The content of an export; undefined if it was started before. */
  startExport(id: string): ExportLines | undefined;
  startImport(id: string): ImportLines | undefined;
  /** Puts the item of a line into the table of a bulk operation; returns a {@link Status}. */
  putLine(id: string, line: Uint8Array, now: number): number;
  /** Whether a job was cancelled. */
  isCancelled(id: string): boolean;
  /** Adds to the input bytes that a running job reports. */
  addProcessedBytes(id: string, bytes: number): void;
  /** Ends a job that creates no table: with its counts of items, errors and bytes, or with a failure of the whole job. */
  endTransfer(id: string, now: number, items: number, errors: number, bytes: number, failure: string[]): void;
  /** Ends an import, which creates its table. It consumes `lines`. */
  endImport(id: string, now: number, lines: ImportLines, bytes: number, failure: string[]): void;
  /** Whether the storage has space for that table. If not, its reserve tries to grow. */
  coversImport(lines: ImportLines): boolean;
  free(): void;
}

/** Writes the lines of an export. */
export interface ExportLines {
  /** The next bytes: empty after the last, and undefined if it needs blocks. */
  nextPiece(): Uint8Array | undefined;
  /** The key of the manifest. */
  manifest(): string;
  /** How many items there have been so far. */
  items(): number;
  free(): void;
}

/** Reads the lines of an import. */
export interface ImportLines {
  /** Reads the next chunk of an object. Returns false if the rest is to be skipped. @throws Error if memory is full */
  feed(piece: Uint8Array): boolean;
  /** Reads the last line of an object. */
  endObject(): void;
  /** Counts an error for an object or an item that cannot be read. */
  refuseObject(reason: string): void;
  /** The first validation error since the last call: the item's position in its object, a space, and the reason. */
  takeFault(): string | undefined;
  free(): void;
}

/** The series of one metric and one set of dimensions. `numbers` are as `measured` returns them. */
export interface MeasuredSeries {
  metric: string;
  table?: string;
  index?: string;
  operation?: string;
  partition?: number;
  region?: string;
  numbers: number[];
}

/** Writes a snapshot. */
export interface SnapshotWriter {
  /** The next bytes: empty after the last, and undefined if it needs blocks. */
  nextPiece(): Uint8Array | undefined;
  free(): void;
}

/** Reads a snapshot. */
export interface SnapshotReader {
  feed(piece: Uint8Array): void;
  hasSegment(): boolean;
  /** The location and bytes of a segment, which must be stored before {@link finish}. */
  takeSegment(number: number, partBytes: number, isEncrypted: boolean): unknown[] | undefined;
  /** The engine. Frees the reader. */
  finish(): Engine;
  free(): void;
}

/** The wasm module, as an entry has loaded it. */
export interface EngineModule {
  readonly Engine: {
    new (options: unknown): Engine;
  };
  /** Restores an engine from a snapshot. */
  readonly RestoreJob: new (
    options: unknown,
  ) => SnapshotReader;
  /** The names of the operations, indexed by their numbers. */
  operations(): string[];
  /** Whether the operation with this number never writes. */
  isRead(operation: number): boolean;
  readonly memory: { readonly buffer: ArrayBuffer };
  /** How databases are stored. */
  readonly stored?: StoredFormat<Engine & StoredEngine>;
  /** How archives are read. The module of `snowglobe/core` lacks its members. */
  readonly archive?: ArchiveFormat;
  /** See src/js/request_log.rs. */
  readonly requestLog?: { readRequestLog(engine: Engine, after: number): unknown; closeRequestLog(engine: Engine): void };
  /** A trap may leave state behind that all engines of the module's instance share. */
  readonly traps?: { noteTrap(): void; hasTrapped(): boolean };
  /** Set on a host that terminates scripts. */
  readonly termination?: TerminationGuard | undefined;
}

/** Loads the module; called when the first database is opened, and for the first one after a trap. */
export type EngineLoader = () => EngineModule | Promise<EngineModule>;

let loader: EngineLoader | undefined;
let loaded: Promise<EngineModule> | undefined;
/** Used instead on a host that terminates requests. A promise that one of them has created may never settle. */
let cache: { module?: EngineModule | undefined; hasBegun?: boolean } | undefined;

/** Instantiating a compiled module takes fewer. */
const LOAD_MICROTASKS = 32;

/** Sets the loader of the module. Each host's entry calls it once. */
export function installEngine(load: EngineLoader, mayBeTerminated = false): void {
  loader = load;
  loaded = undefined;
  cache = mayBeTerminated ? {} : undefined;
}

/** Callers in the same turn share a load. A later one starts its own, and all use the first result. */
async function cachedModule(load: EngineLoader): Promise<EngineModule> {
  if (cache!.module?.traps?.hasTrapped()) cache = {};
  const current = cache!;
  for (let left = LOAD_MICROTASKS; current.hasBegun && current.module === undefined && left > 0; left -= 1) await undefined;
  current.hasBegun = true;
  const module = current.module ?? (await load());
  current.module ??= module;
  return current.module;
}

/** The module for a new database. A load that failed is retried by the next caller, and an instance that has trapped is replaced. */
export async function engineModule(): Promise<EngineModule> {
  if (loader === undefined) throw new Error('No engine is installed: import snowglobe by its package name');
  if (cache !== undefined) return cachedModule(loader);
  loaded ??= Promise.resolve().then(loader);
  const loading = loaded;
  const forget = (): void => {
    if (loaded === loading) loaded = undefined;
  };
  loading.catch(forget);
  const module = await loading;
  if (module.traps?.hasTrapped() !== true) return module;
  forget();
  return engineModule();
}
