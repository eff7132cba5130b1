// Carries out an export: packs the lines that the engine makes, and writes AWS's files.
import { joined } from '../base/bytes.js';
import type { Engine, ExportLines } from '../engine/engine.js';
import { gzipped } from '../formats/compression.js';
import type { Bucket } from '../storage/bucket.js';
import type { ExportDescription } from '../types/api.js';
import { base64, hex, md5 } from './md5.js';

/** How lines of one file are gathered before they are packed, about, in bytes. */
const FILE_BYTES = 64 * 2 ** 20;
/** What is charged at least for the changes of a table. */
const BILLED_BYTES_MIN = 10_000_000;

/** The times of a description that came as JSON: seconds since 1970. */
export type Told<Description> = {
  [Name in keyof Description]: Description[Name] extends Date | undefined ? number | undefined : Description[Name];
};

/** What the job may do with the engine. */
export type UseEngine = <Result>(use: (engine: Engine) => Result) => Result;

/** What an export has come to. */
export interface Exported {
  readonly items: number;
  readonly billedBytes: number;
}

const text = new TextEncoder();

/** Writes an export to a bucket. */
export async function exportTable(
  use: UseEngine,
  now: () => number,
  id: string,
  told: Told<ExportDescription>,
  bucket: Bucket,
): Promise<Exported> {
  const lines = use((engine) => engine.startExport(id));
  if (lines === undefined) throw new Error('The export was begun before');
  const manifest = use(() => lines.manifest());
  const root = manifest.slice(0, manifest.lastIndexOf('/'));
  const isIncremental = told.ExportType === 'INCREMENTAL_EXPORT';
  // Incremental exports share one folder for their data.
  const data = isIncremental ? `${root.slice(0, root.lastIndexOf('/'))}/data` : `${root}/data`;
  try {
    await bucket.put(`${root}/_started`, new Uint8Array(0));
    const files: string[] = [];
    let bytes = 0;
    let isOver = false;
    while (!isOver) {
      const before = use(() => lines.items());
      let read = 0;
      const pieces = async function* (): AsyncGenerator<Uint8Array> {
        while (read < FILE_BYTES) {
          const piece = use(() => lines.nextPiece());
          isOver = piece === undefined;
          if (piece === undefined) return;
          read += piece.length;
          yield piece;
        }
      };
      const packed = await gathered(gzipped(pieces()));
      // A full file may have been the last.
      if (read === 0 && files.length > 0) break;
      bytes += read;
      const digest = md5(packed);
      const key = `${data}/${nameOf(`${id}/${files.length}`)}.${told.ExportFormat === 'ION' ? 'ion' : 'json'}.gz`;
      await bucket.put(key, packed);
      files.push(
        JSON.stringify({
          itemCount: use(() => lines.items()) - before,
          md5Checksum: base64(digest),
          etag: `${hex(md5(digest))}-1`,
          dataFileS3Key: key,
        }),
      );
    }
    const items = use(() => lines.items());
    const billedBytes = isIncremental ? Math.max(bytes, BILLED_BYTES_MIN) : bytes - (bytes % BILLED_BYTES_MIN);
    const summary = summaryOf(told, { items, billedBytes }, `${root}/manifest-files.json`, now());
    await putChecked(bucket, `${root}/manifest-files`, files.map((file) => `${file}\n`).join(''));
    await putChecked(bucket, `${root}/manifest-summary`, JSON.stringify(summary));
    return { items, billedBytes };
  } finally {
    free(use, lines);
  }
}

/** An engine that has failed, or is closed, has taken its jobs along. */
function free(use: UseEngine, lines: ExportLines): void {
  try {
    use(() => lines.free());
  } catch {}
}

async function gathered(pieces: AsyncIterable<Uint8Array>): Promise<Uint8Array> {
  const all: Uint8Array[] = [];
  for await (const piece of pieces) all.push(piece);
  return joined(all);
}

/** Puts a manifest, and its checksum beside it. */
async function putChecked(bucket: Bucket, key: string, content: string): Promise<void> {
  const bytes = text.encode(content);
  await bucket.put(`${key}.json`, bytes);
  await bucket.put(`${key}.md5`, text.encode(base64(md5(bytes))));
}

/** The name of a data file: 26 letters and digits. */
function nameOf(of: string): string {
  const digits = '0123456789abcdefghijklmnopqrstuv';
  const bits = [...md5(text.encode(of))].map((byte) => byte.toString(2).padStart(8, '0')).join('');
  return (bits.match(/.{1,5}/g) ?? []).map((five) => digits[Number.parseInt(five, 2)]).join('');
}

function summaryOf(told: Told<ExportDescription>, { items, billedBytes }: Exported, files: string, end: number): object {
  const time = (seconds: number | undefined): string => new Date((seconds ?? 0) * 1000).toISOString();
  const changes = told.IncrementalExportSpecification as
    | { ExportFromTime: number; ExportToTime: number; ExportViewType: string }
    | undefined;
  return {
    version: changes === undefined ? '2020-06-30' : '2023-08-01',
    exportArn: told.ExportArn,
    startTime: time(told.StartTime),
    endTime: new Date(end).toISOString(),
    tableArn: told.TableArn,
    tableId: told.TableId,
    ...(changes === undefined
      ? { exportTime: time(told.ExportTime) }
      : { exportFromTime: time(changes.ExportFromTime), exportToTime: time(changes.ExportToTime) }),
    s3Bucket: told.S3Bucket,
    s3Prefix: told.S3Prefix ?? null,
    s3SseAlgorithm: told.S3SseAlgorithm,
    s3SseKmsKeyId: told.S3SseKmsKeyId ?? null,
    manifestFilesS3Key: files,
    billedSizeBytes: billedBytes,
    itemCount: items,
    outputFormat: told.ExportFormat,
    ...(changes === undefined
      ? { exportType: 'FULL_EXPORT' }
      : { outputView: changes.ExportViewType, exportType: 'INCREMENTAL_EXPORT' }),
  };
}
