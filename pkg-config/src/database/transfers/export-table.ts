// ExportTableToPointInTime: compresses the engine's lines, and writes the data files and manifests in AWS's layout.

import { md5 } from '@noble/hashes/legacy.js';
import { bytesToHex } from '@noble/hashes/utils.js';
import { base64 } from '../../base/bytes.js';
import { gzip } from '../../base/formats/compression.js';
import type { ExportDescription } from '../../base/types/api.js';
import type { ExportSource } from '../engine/backup-jobs.js';
import type { ExportLines } from '../engine/engine.js';
import type { Bucket } from '../storage/bucket.js';
import type { Serialized, TransferHost, UseEngine } from './host.js';
import { collect, toJsonLines } from './objects.js';

/** The approximate size of a data file before compression. */
const FILE_BYTES = 64 * 2 ** 20;
/** The minimum billed size of an incremental export. */
const BILLED_BYTES_MIN = 10_000_000;

export interface ExportResult {
  readonly items: number;
  readonly billedBytes: number;
}

const encoder = new TextEncoder();

function localSource(host: TransferHost, id: string): ExportSource {
  const lines = host.use((engine) => engine.startExport(id));
  if (lines === undefined) throw new Error('The export has already started');
  return { lines, fileBytes: FILE_BYTES, nextPiece: () => host.useLoaded(() => lines.nextPiece()) };
}

export async function exportTable(
  host: TransferHost,
  id: string,
  job: Serialized<ExportDescription>,
  bucket: Bucket,
  { lines, fileBytes, nextPiece }: ExportSource = localSource(host, id),
): Promise<ExportResult> {
  const { use } = host;
  const manifest = use(() => lines.manifest());
  const root = manifest.slice(0, manifest.lastIndexOf('/'));
  const isIncremental = job.ExportType === 'INCREMENTAL_EXPORT';
  // Incremental exports share one folder for their data.
  const data = isIncremental ? `${root.slice(0, root.lastIndexOf('/'))}/data` : `${root}/data`;
  try {
    await bucket.put(`${root}/_started`, new Uint8Array(0));
    const files: object[] = [];
    let bytes = 0;
    let isDone = false;
    while (!isDone) {
      const before = use(() => lines.items());
      let read = 0;
      const chunks = async function* (): AsyncGenerator<Uint8Array> {
        while (read < fileBytes) {
          const chunk = await nextPiece();
          isDone = chunk.length === 0;
          if (isDone) return;
          read += chunk.length;
          yield chunk;
        }
      };
      const compressed = await collect(gzip(chunks()));
      // The previous file ended exactly with the last item.
      if (read === 0 && files.length > 0) break;
      bytes += read;
      const digest = md5(compressed);
      const key = `${data}/${dataFileName(`${id}/${files.length}`)}.${job.ExportFormat === 'ION' ? 'ion' : 'json'}.gz`;
      await bucket.put(key, compressed);
      files.push({
        itemCount: use(() => lines.items()) - before,
        md5Checksum: base64(digest),
        etag: `${bytesToHex(md5(digest))}-1`,
        dataFileS3Key: key,
      });
    }
    const items = use(() => lines.items());
    const billedBytes = isIncremental ? Math.max(bytes, BILLED_BYTES_MIN) : bytes - (bytes % BILLED_BYTES_MIN);
    const summary = manifestSummary(job, { items, billedBytes }, `${root}/manifest-files.json`, host.now());
    await putManifest(bucket, `${root}/manifest-files`, toJsonLines(files));
    await putManifest(bucket, `${root}/manifest-summary`, encoder.encode(JSON.stringify(summary)));
    return { items, billedBytes };
  } finally {
    free(use, lines);
  }
}

/** Ignores errors: a failed or closed engine has already released its jobs. */
function free(use: UseEngine, lines: ExportLines): void {
  try {
    use(() => lines.free());
  } catch {}
}

/** Writes a manifest and its checksum file. */
async function putManifest(bucket: Bucket, key: string, bytes: Uint8Array): Promise<void> {
  await bucket.put(`${key}.json`, bytes);
  await bucket.put(`${key}.md5`, encoder.encode(base64(md5(bytes))));
}

/** The name of a data file: 26 characters of base32, derived from `seed`. */
function dataFileName(seed: string): string {
  const bits = [...md5(encoder.encode(seed))].map((byte) => byte.toString(2).padStart(8, '0')).join('');
  return (bits.match(/.{1,5}/g) ?? []).map((digit) => Number.parseInt(digit, 2).toString(32)).join('');
}

function manifestSummary(
  job: Serialized<ExportDescription>,
  { items, billedBytes }: ExportResult,
  files: string,
  end: number,
): object {
  const time = (seconds: number | undefined): string => new Date((seconds ?? 0) * 1000).toISOString();
  const changes = job.IncrementalExportSpecification as
    | { ExportFromTime: number; ExportToTime: number; ExportViewType: string }
    | undefined;
  return {
    version: changes === undefined ? '2020-06-30' : '2023-08-01',
    exportArn: job.ExportArn,
    startTime: time(job.StartTime),
    endTime: new Date(end).toISOString(),
    tableArn: job.TableArn,
    tableId: job.TableId,
    ...(changes === undefined
      ? { exportTime: time(job.ExportTime) }
      : { exportFromTime: time(changes.ExportFromTime), exportToTime: time(changes.ExportToTime) }),
    s3Bucket: job.S3Bucket,
    s3Prefix: job.S3Prefix ?? null,
    s3SseAlgorithm: job.S3SseAlgorithm,
    s3SseKmsKeyId: job.S3SseKmsKeyId ?? null,
    manifestFilesS3Key: files,
    billedSizeBytes: billedBytes,
    itemCount: items,
    outputFormat: job.ExportFormat,
    ...(changes === undefined
      ? { exportType: 'FULL_EXPORT' }
      : { outputView: changes.ExportViewType, exportType: 'INCREMENTAL_EXPORT' }),
  };
}
