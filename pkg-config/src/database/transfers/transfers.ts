// Runs exports, imports and bulk operations. The engine produces and consumes lines; this module does the I/O. It is loaded on first use.

import type { BulkOperationDescription, ExportDescription, ImportTableDescription } from '../../base/types/api.js';
import type { ExportJob, ExportSource } from '../engine/backup-jobs.js';
import { type Bucket, isBucket } from '../storage/bucket.js';
import { putObjects } from './bulk-put.js';
import { type ExportResult, exportTable } from './export-table.js';
import { failureOf, noSuchBucket } from './failure.js';
import type { Serialized, TransferHost } from './host.js';
import { importObjects } from './import-table.js';

export type { TransferHost };

/** Starts all pending jobs. Resolves when they have ended. */
export function beginTransfers(host: TransferHost): Promise<unknown> {
  const jobs: Promise<void>[] = [];
  for (;;) {
    const pending = host.change((engine) => engine.takeTransfer());
    if (pending === undefined) return Promise.all(jobs);
    // The job's id, a space, and its description.
    const space = pending.indexOf(' ');
    jobs.push(runJob(host, pending.slice(0, space), JSON.parse(pending.slice(space + 1))));
  }
}

interface Job {
  readonly ExportDescription?: Serialized<ExportDescription>;
  readonly ImportTableDescription?: Serialized<ImportTableDescription>;
  readonly BulkOperationDescription?: Serialized<BulkOperationDescription>;
}

type ReadExport = (write: (source?: ExportSource) => Promise<ExportResult>) => Promise<ExportResult>;

/** Runs an export whose rows are not in the engine. */
export const runExport = (host: TransferHost, { id, description }: ExportJob, read: ReadExport): Promise<void> =>
  runJob(host, id, JSON.parse(description), read);

async function runJob(host: TransferHost, id: string, job: Job, read: ReadExport = (write) => write()): Promise<void> {
  try {
    if (job.ExportDescription !== undefined) {
      const bucket = await openBucket(host, job.ExportDescription.S3Bucket as string);
      const done = await read((source) => exportTable(host, id, job.ExportDescription!, bucket, source));
      host.change((engine) => engine.endTransfer(id, engine.now(), done.items, 0, done.billedBytes, []));
    } else if (job.BulkOperationDescription !== undefined) {
      await bulkPut(host, id, job.BulkOperationDescription);
    } else if (job.ImportTableDescription !== undefined) {
      await importTable(host, id, job.ImportTableDescription);
    }
  } catch (error) {
    // The job is marked as failed, or repeated from the archive, when the database is reopened.
    if (!host.isOpen()) return;
    const { code, message } = failureOf(error);
    host.change((engine) => engine.endTransfer(id, engine.now(), 0, 0, 0, [code, message]));
  }
}

async function bulkPut(host: TransferHost, id: string, job: Serialized<BulkOperationDescription>): Promise<void> {
  const { InputS3Configuration: input, OutputS3Configuration: output } = job;
  const from = await openBucket(host, input?.S3Bucket as string);
  const to = output?.S3Bucket === undefined ? from : await openBucket(host, output.S3Bucket);
  const { items, errors, bytes, isCancelled } = await putObjects(host, id, job, from, to);
  const failure = isCancelled ? ['RequestCancelled', 'The bulk operation was cancelled'] : [];
  host.change((engine) => engine.endTransfer(id, engine.now(), items, errors, bytes, failure));
}

/** Other writes may take the space that was reserved for an import. */
const RESERVE_ATTEMPTS = 8;

const NOT_IMPORTED =
  'Some of the items failed validation checks and were not imported. Please check CloudWatch error logs for more details.';

async function importTable(host: TransferHost, id: string, job: Serialized<ImportTableDescription>): Promise<void> {
  const bucket = await openBucket(host, job.S3BucketSource?.S3Bucket as string);
  const lines = host.use((engine) => engine.startImport(id));
  if (lines === undefined) throw new Error('The import has already started');
  let isConsumed = false;
  try {
    const { bytes, firstError, unfinished } = await importObjects(host.use, id, lines, job, bucket);
    const others = unfinished.length > 1 ? `, and of ${unfinished.length - 1} more` : '';
    const skipped =
      unfinished.length === 0 ? '' : ` After an error, the rest of the object ${unfinished[0]} was skipped${others}.`;
    const failure =
      firstError === undefined ? [] : ['ItemValidationError', `${NOT_IMPORTED}${skipped} The first: ${firstError}`];
    for (let attempt = 0; !host.use((engine) => engine.coversImport(lines)); attempt += 1) {
      if (attempt === RESERVE_ATTEMPTS) throw new Error('The storage is full. The imported table does not fit');
      await host.whenReserved();
    }
    host.change((engine) => {
      isConsumed = true;
      engine.endImport(id, engine.now(), lines, bytes, failure);
    });
  } catch (error) {
    if (!isConsumed && host.isOpen()) host.use(() => lines.free());
    throw error;
  }
}

/** @throws TransferFailure if the bucket does not exist */
async function openBucket({ buckets, openFolder }: TransferHost, name: string): Promise<Bucket> {
  const found = typeof buckets === 'function' ? await buckets(name) : Object.hasOwn(buckets, name) ? buckets[name] : undefined;
  if (found === undefined) throw noSuchBucket(name);
  return isBucket(found) ? found : openFolder(found.directory);
}
