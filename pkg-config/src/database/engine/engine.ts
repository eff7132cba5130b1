// The interface between this package and the wasm module. wasm-bindgen generates its classes from src/js.
import type * as wasm from '../../snowglobe_wasm.js';
import type { StoredFormat } from './stored-format.js';
import type { TerminationGuard } from './termination.js';

export type {
  Engine,
  ExportJob as ExportLines,
  ImportJob as ImportLines,
  LargeUpdate,
  ReadRound,
  ReplayJob,
  ReplicationBatch,
  RestoreJob,
  ShardReader,
} from '../../snowglobe_wasm.js';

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

/** `kind` and `state` are the positions of variants in src/job.rs. */
export interface JobList {
  add(kind: number, state: number, table: string, index: string | undefined, figures: Float64Array): void;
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

/** The wasm module's readers and writers of archives. */
export type ArchiveFormat = Pick<
  typeof wasm,
  | 'describeBase'
  | 'describeLog'
  | 'describeRoot'
  | 'emptyCatalog'
  | 'emptyRoot'
  | 'isSegmentIntact'
  | 'resealGroups'
  | 'ShardReader'
>;

/** The wasm module, as an entry has loaded it. */
export interface EngineModule extends Pick<typeof wasm, 'Engine' | 'RestoreJob' | 'isRead'> {
  /** The names of the operations, indexed by their numbers. */
  operations(): string[];
  readonly memory: { readonly buffer: ArrayBuffer };
  /** How databases are stored. */
  readonly stored?: StoredFormat;
  /** How archives are read. The module of `snowglobe/core` lacks its members. */
  readonly archive?: ArchiveFormat;
  readonly requestLog?: Pick<typeof wasm, 'readRequestLog' | 'closeRequestLog'>;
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
