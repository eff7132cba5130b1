// Exports and imports, as far as the host has to do with them. It is a file of its own, which is loaded when one is begun for the first time.
import type { Engine } from '../engine/engine.js';
import { type Bucket, type BucketsOption, isBucket } from '../storage/bucket.js';
import type { BulkOperationDescription, ExportDescription, ImportTableDescription } from '../types/api.js';
import { putObjects } from './bulk-put.js';
import { exportTable, type Told, type UseEngine } from './export-table.js';
import { failureOf, noSuchBucket } from './failure.js';
import { FolderBucket } from './folder-bucket.js';
import { readObjects } from './import-table.js';

/** The database whose jobs are to be done. */
export interface TransferHost {
  /** Runs something on the engine. @throws DatabaseClosedError once the database is closed */
  use: UseEngine;
  /** The same for what changes the database. */
  change: UseEngine;
  /** Puts the item of a bulk operation's line. Returns the error that it came to, or a promise of it. */
  putLine(id: string, line: Uint8Array): unknown;
  /** The database's time. */
  now(): number;
  /** False once the database is closed, or its engine has failed. */
  isOpen(): boolean;
  readonly buckets: BucketsOption;
}

/** Begins all jobs that wait. */
export function beginTransfers(host: TransferHost): void {
  for (;;) {
    const taken = host.change((engine) => engine.takeTransfer());
    if (taken === undefined) return;
    const blank = taken.indexOf(' ');
    void carryOut(host, taken.slice(0, blank), JSON.parse(taken.slice(blank + 1)));
  }
}

interface Job {
  readonly ExportDescription?: Told<ExportDescription>;
  readonly ImportTableDescription?: Told<ImportTableDescription>;
  readonly BulkOperationDescription?: Told<BulkOperationDescription>;
}

async function carryOut(host: TransferHost, id: string, job: Job): Promise<void> {
  const end = (ending: (engine: Engine) => void): void => host.change(ending);
  try {
    if (job.ExportDescription !== undefined) {
      const bucket = await bucketOf(host.buckets, job.ExportDescription.S3Bucket as string);
      const done = await exportTable(host.use, () => host.now(), id, job.ExportDescription, bucket);
      end((engine) => engine.endTransfer(id, engine.now(), done.items, 0, done.billedBytes, []));
    } else if (job.BulkOperationDescription !== undefined) {
      await putInBulk(host, id, job.BulkOperationDescription, end);
    } else if (job.ImportTableDescription !== undefined) {
      await importTable(host, id, job.ImportTableDescription);
    }
  } catch (error) {
    // Whoever opens the database again is told that the job was lost.
    if (!host.isOpen()) return;
    const { code, message } = failureOf(error);
    end((engine) => engine.endTransfer(id, engine.now(), 0, 0, 0, [code, message]));
  }
}

async function putInBulk(
  host: TransferHost,
  id: string,
  told: Told<BulkOperationDescription>,
  end: (ending: (engine: Engine) => void) => void,
): Promise<void> {
  const { InputS3Configuration: input, OutputS3Configuration: output } = told;
  const from = await bucketOf(host.buckets, input?.S3Bucket as string);
  const to = output?.S3Bucket === undefined ? from : await bucketOf(host.buckets, output.S3Bucket);
  const { items, errors, bytes, isCancelled } = await putObjects(host, id, told, from, to);
  const failure = isCancelled ? ['RequestCancelled', 'The bulk operation was cancelled'] : [];
  end((engine) => engine.endTransfer(id, engine.now(), items, errors, bytes, failure));
}

const NOT_IMPORTED =
  'Some of the items failed validation checks and were not imported. Please check CloudWatch error logs for more details.';

async function importTable(host: TransferHost, id: string, told: Told<ImportTableDescription>): Promise<void> {
  const bucket = await bucketOf(host.buckets, told.S3BucketSource?.S3Bucket as string);
  const lines = host.use((engine) => engine.startImport(id));
  if (lines === undefined) throw new Error('The import was begun before');
  let isTaken = false;
  try {
    const { bytes, fault } = await readObjects(host.use, lines, told, bucket);
    const failure = fault === undefined ? [] : ['ItemValidationError', `${NOT_IMPORTED} The first: ${fault}`];
    host.change((engine) => {
      isTaken = true;
      engine.endImport(id, engine.now(), lines, bytes, failure);
    });
  } catch (error) {
    if (!isTaken && host.isOpen()) host.use(() => lines.free());
    throw error;
  }
}

/** @throws TransferFailure as S3 says it if there is no such bucket */
async function bucketOf(buckets: BucketsOption, name: string): Promise<Bucket> {
  const found = typeof buckets === 'function' ? await buckets(name) : Object.hasOwn(buckets, name) ? buckets[name] : undefined;
  if (found === undefined) throw noSuchBucket(name);
  return isBucket(found) ? found : FolderBucket.open(found.directory);
}
