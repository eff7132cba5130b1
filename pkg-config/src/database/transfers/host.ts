// The database's interface for transfer jobs.
import type { Engine } from '../engine/engine.js';
import type { Pauses } from '../options/host.js';
import type { Bucket, BucketsOption } from '../storage/bucket.js';

export type UseEngine = <Result>(use: (engine: Engine) => Result) => Result;

export interface TransferHost {
  /** Calls the engine. @throws DatabaseClosedError once the database is closed */
  use: UseEngine;
  /** Like `use`, repeated for as long as it returns undefined because it needs blocks. */
  useLoaded<Result>(use: (engine: Engine) => Result | undefined): Promise<Result>;
  /** Like `use`, for calls that change the database. */
  change: UseEngine;
  /** Puts the item in one line of a bulk operation. Returns the error, if any, or a promise of it. */
  putLine(id: string, line: Uint8Array): unknown;
  /** Resolves when the reserve of the storage has grown as far as it can. */
  whenReserved(): Promise<unknown> | undefined;
  /** Database time, in epoch milliseconds. */
  now(): number;
  /** False once the database is closed or its engine has failed. */
  isOpen(): boolean;
  readonly buckets: BucketsOption;
  readonly pauses: Pauses | undefined;
  openFolder(directory: string): Promise<Bucket>;
}

/** A job description as the engine serialises it, with timestamps in epoch seconds. */
export type Serialized<Description> = {
  [Name in keyof Description]: Description[Name] extends Date | undefined ? number | undefined : Description[Name];
};
