// The interface between this package and the wasm module. The module's generated class has it, and so have the fakes in tests.
import type { StoredEngine, StoredFormat } from './stored-format.js';

/** Where in the register block each word lies. */
export const Register = { Status: 0, Address: 1, Length: 2, Ticket: 3, Timed: 4, Recorded: 5, Noted: 6, IsWrite: 7 } as const;

/** What a call or a completed request came to. */
export const Status = { Done: 0, Failed: 1, Pending: 2 } as const;

/** One database inside the module. Times are epoch milliseconds. */
export interface Engine {
  /** Address of eight 32-bit words that every call fills in; see {@link Register}. */
  registers(): number;
  /**
   * Makes sure that the request area holds `capacity` bytes and returns its address; 0 when it cannot, and then there is no area, and the
   * registers have the error. What was in the area may be lost.
   */
  requestBuffer(capacity: number): number;
  /** Runs an operation whose request lies in the request area; returns a {@link Status}. */
  call(operation: number, length: number, now: number): number;
  /** Runs one HTTP exchange likewise. Requests may be signed by the time of those who call. */
  exchange(length: number, now: number, callersNow: number): number;
  /** Says that seconds before `untilSeconds` which callers name are of another clock, and that the region's is so far ahead of it. */
  setCallersClock(untilSeconds: number, aheadSeconds: number): void;
  /** The region's time: 0 before anything has happened. */
  now(): number;
  /** Lets everything up to `now` happen; returns how many requests completed. */
  step(now: number): number;
  /** Loads the registers with the next completed request; 0 when there is none. */
  nextCompletion(): number;
  /** When the next event happens that a request or background work waits for; NaN when nothing does. */
  nextDeadline(): number;
  describe(): unknown;
  contributors(table: string, index?: string): unknown;
  /** Every stream that can be read, with iterators that do not expire: a list of `Feed`. */
  feeds(): unknown;
  /** Runs a command on the stored position of a named subscription: see `streams/positions.ts`. */
  subscriptions(action: string, source: string, name: string, shards: string[], places: string[]): string[];
  /** What happened after the first `after` things that did: a `Chronicle`. */
  trace(after: number): unknown;
  /** A number that changes with the definitions of tables and streams. */
  catalogVersion(): number;
  /** Notes what {@link view} tells, from now on or no more. */
  observe(isObserved: boolean): void;
  /** A number that grows whenever a view may have something new. */
  activity(): number;
  /** What is new in the cluster since the last view: a `ClusterView`. If it is whole, partitions and network are there in any case. */
  view(isWhole: boolean): unknown;
  /**
   * Has {@link nextLive} tell what a GetItem, a Query or a Scan answers, whenever that changes. Its request is written as for a call. Returns a
   * {@link Status}; the ticket names the query.
   */
  openLive(operation: number, length: number): number;
  /** Loads the registers with the next news of a live query, which the ticket names; 0 when there is none. */
  nextLive(): number;
  closeLive(id: number): void;
  fork(): Engine;
  at(second: number): Engine | undefined;
  /** Begins to write the whole database as it is now. */
  startSnapshot(): SnapshotWriter;
  /** Whether the next `step` has something to do, whatever time it is. */
  hasPostponed(): boolean;
  setNetwork(options: unknown): void;
  /**
   * Faults of the cluster. A target is a replica's number, a zone's letter, `coordinator`, or an empty text for every replica; in lists,
   * targets have a space between. They return false if there is no such target.
   */
  kill(target: string): boolean;
  loseZone(zone: string): boolean;
  corrupt(replica: string): boolean;
  restart(target: string): boolean;
  pause(target: string): boolean;
  resume(target: string): boolean;
  cut(from: string, to: string, oneWay: boolean): boolean;
  /** Ends the cuts between some replicas and others. */
  mend(some: string, others: string): boolean;
  heal(): void;
  slow(target: string, ms: number): boolean;
  /** How far a clock may stand from the others', in milliseconds. */
  skewMaxMs(): number;
  skewClock(target: string, ms: number): boolean;
  promote(target: string): boolean;
  /** @throws TypeError if all its items have one partition key */
  split(partition: number): boolean;
  /** The leader of the partition of a key, or of the first one; undefined if there is no such table or index. @throws TypeError for a wrong key */
  leaderOf(table: string, index: string | undefined, key: unknown): number | undefined;
  /** Three numbers for each partition: its own, what its leader has committed, what all members have applied. NaN if they are missing. */
  standings(): Float64Array;
  /** Has requests meet events from now on: what is planned, and by `chance` what is possible. See `snowglobe/testing`. */
  shake(seed: number, kinds: number, looks: boolean, chance: number, requestsMax: number, plan: Uint32Array): void;
  /** The requests since then: a list of `Asked`. */
  asked(): unknown;
  /** All metrics: a list of `MetricDescription`. */
  metricKinds(): unknown;
  /** Six numbers for each period: when, how many, their sum, the least, the greatest, the percentile. */
  measured(asked: unknown): Float64Array;
  /** Six numbers for each minute: when, its seconds, requests, units, how many would have been throttled, the capacity or NaN. */
  replayed(tried: unknown): Float64Array;
  /** All that was measured between two moments: a list of {@link MeasuredSeries}. */
  allMeasured(from: number, to: number): unknown;
  /** The same, summed up since the database was opened. */
  totalMeasured(): unknown;
  /** Tables, and indexes as `table/index`. */
  measuredPlaces(): string[];
  /** For each minute: when, 48 numbers of reads, 48 of writes. */
  heat(table: string, index: string | undefined, minutes: number): Float64Array;
  /** Lets go of all data, for good. */
  retire(): void;
  /** Sets a fault, and returns its number. @throws TypeError for names that are unknown or do not go together */
  setFault(options: unknown): number;
  /** Takes a key from the tables that are encrypted with it, and returns the number of that fault. */
  loseKey(key: string, trouble: string): number;
  clearFault(id: number): void;
  clearFaults(): void;
  /** How often a fault has struck. */
  strikes(id: number): number;
  /** The next export or import that the host is to do: its id, a blank, and its description in JSON. */
  takeTransfer(): string | undefined;
  /** The content of an export; undefined if it was given out before. */
  startExport(id: string): ExportLines | undefined;
  startImport(id: string): ImportLines | undefined;
  /** Puts the item of a line into the table of a bulk operation; returns a {@link Status}. */
  putLine(id: string, line: Uint8Array, now: number): number;
  /** Whether a caller has asked to end a job. */
  isCancelled(id: string): boolean;
  /** Ends a job that makes no table: with its items, those that could not be put, and its bytes; or because it has failed as a whole. */
  endTransfer(id: string, now: number, items: number, errors: number, bytes: number, failure: string[]): void;
  /** Ends an import that has read so many bytes: its table appears. It takes the lines over. */
  endImport(id: string, now: number, lines: ImportLines, bytes: number, failure: string[]): void;
  free(): void;
}

/** Writes the lines of an export. */
export interface ExportLines {
  /** The next lines; undefined after the last. */
  nextPiece(): Uint8Array | undefined;
  /** The key of the object that says what was written. */
  manifest(): string;
  /** How many items there have been so far. */
  items(): number;
  free(): void;
}

/** Reads the lines of an import. */
export interface ImportLines {
  /** Takes in the next piece of an object. Returns false if the rest of it is not to be read. @throws Error if memory is full */
  feed(piece: Uint8Array): boolean;
  /** Takes in the last line of an object. */
  endObject(): void;
  /** Leaves an object that cannot be read. */
  refuseObject(reason: string): void;
  /** The first thing that was wrong since this was asked last: the item's place in its object, a blank, and the reason. */
  takeFault(): string | undefined;
  free(): void;
}

/** What was measured of one metric with certain dimensions. `numbers` are as `measured` returns them. */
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
  /** The next piece; undefined after the last. */
  nextPiece(): Uint8Array | undefined;
  free(): void;
}

/** Reads a snapshot. */
export interface SnapshotReader {
  feed(piece: Uint8Array): void;
  /** The engine. Frees the reader. */
  finish(): Engine;
  free(): void;
}

/** The wasm module, as an entry has loaded it. */
export interface EngineModule {
  readonly Engine: {
    new (options: unknown): Engine;
  };
  /** Makes an engine of a snapshot's bytes. */
  readonly RestoreJob: new (
    options: unknown,
  ) => SnapshotReader;
  /** Names of the operations; a name's place is its number. */
  operations(): string[];
  readonly memory: { readonly buffer: ArrayBuffer };
  /** How databases are stored. */
  readonly stored?: StoredFormat<Engine & StoredEngine>;
  /** A trap may leave state behind that all engines of the module's instance share. */
  readonly traps?: { noteTrap(): void; hasTrapped(): boolean };
}

/** Loads the module; called when the first database is opened, and for the first one after a trap. */
export type EngineLoader = () => EngineModule | Promise<EngineModule>;

let loader: EngineLoader | undefined;
let loaded: Promise<EngineModule> | undefined;

/** Says where databases get their engine from. Each host's entry does so once. */
export function installEngine(load: EngineLoader): void {
  loader = load;
  loaded = undefined;
}

/** The module for a new database. A load that failed is retried by the next caller, and an instance that has trapped is replaced. */
export async function engineModule(): Promise<EngineModule> {
  if (loader === undefined) throw new Error('No engine is installed: import snowglobe by its package name');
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
