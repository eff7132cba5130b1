// Carries out an import: reads the objects of a bucket, and gives the engine their lines.

import type { ImportLines } from '../engine/engine.js';
import { unpacked } from '../formats/compression.js';
import { type CsvForm, CsvLines } from '../formats/csv-strict.js';
import { TextReader } from '../formats/text.js';
import type { Bucket } from '../storage/bucket.js';
import type { ImportTableDescription } from '../types/api.js';
import type { Told, UseEngine } from './export-table.js';
import { TransferFailure } from './failure.js';
import { isOfObject, piecesOf } from './objects.js';

const encoder = new TextEncoder();

/** Fills the table of an import from a bucket. Returns what was wrong with the first item that was, if there was one. */
export async function readObjects(
  use: UseEngine,
  lines: ImportLines,
  told: Told<ImportTableDescription>,
  bucket: Bucket,
): Promise<{ bytes: number; fault: string | undefined }> {
  const csv = told.InputFormat === 'CSV' ? csvForm(told) : undefined;
  let fault: string | undefined;
  let bytes = 0;
  for (const key of await bucket.list(told.S3BucketSource?.S3KeyPrefix ?? '')) {
    const object = await bucket.get(key);
    if (object === undefined) throw new TransferFailure('ObjectModifiedInS3DuringImport', `The object ${key} is gone`);
    const counted = async function* (): AsyncGenerator<Uint8Array> {
      for await (const piece of unpacked(piecesOf(object), told.InputCompressionType ?? 'NONE')) {
        bytes += piece.length;
        yield piece;
      }
    };
    const rows = csv && new CsvLines(csv);
    try {
      await readObject(use, lines, counted(), rows);
      use(() => lines.endObject());
    } catch (error) {
      if (!isOfObject(error)) throw error;
      use(() => lines.refuseObject(reasonOf(error)));
    }
    const found = use(() => lines.takeFault());
    if (found !== undefined && rows?.fault !== undefined) fault ??= `${key}: ${rows.fault}`;
    if (found !== undefined) fault ??= `${key}, item ${found.replace(' ', ': ')}`;
  }
  return { bytes, fault };
}

async function readObject(
  use: UseEngine,
  lines: ImportLines,
  pieces: AsyncIterable<Uint8Array>,
  csv: CsvLines | undefined,
): Promise<void> {
  const reader = new TextReader();
  const feed = (text: string, isLast = false): boolean => {
    const wanted = csv === undefined ? text : csv.push(text, isLast);
    return wanted === '' || use(() => lines.feed(encoder.encode(wanted)));
  };
  for await (const piece of pieces) if (!feed(reader.push(piece))) return;
  feed(reader.end(), true);
}

function reasonOf(error: unknown): string {
  return (error as Error).message;
}

function csvForm({ InputFormatOptions, TableCreationParameters }: Told<ImportTableDescription>): CsvForm {
  const { Delimiter = ',', HeaderList } = InputFormatOptions?.Csv ?? {};
  const { AttributeDefinitions: definitions = [], KeySchema = [] } = TableCreationParameters ?? {};
  return {
    delimiter: Delimiter,
    header: HeaderList,
    types: new Map(definitions.map(({ AttributeName, AttributeType }) => [AttributeName as string, AttributeType as string])),
    keys: KeySchema.map(({ AttributeName }) => AttributeName as string),
  };
}
