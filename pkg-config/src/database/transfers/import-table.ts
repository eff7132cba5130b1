// ImportTable: reads the objects of a bucket and feeds their lines to the engine.

import { DELIMITERS, StrictCsvReader } from '../../base/formats/csv-strict.js';
import type { ImportTableDescription } from '../../base/types/api.js';
import type { ImportLines } from '../engine/engine.js';
import type { Bucket } from '../storage/bucket.js';
import type { Serialized, UseEngine } from './host.js';
import { convert, csvConverter, ionConverter, jsonConverter, type Line } from './lines.js';
import { countBytes, isInvalidObject, readObjects } from './objects.js';

type Import = Serialized<ImportTableDescription>;

const encoder = new TextEncoder();
/** Ion's symbols and a CSV header can make the lines much longer than their chunk. */
const BATCH_CHARACTERS = 2 ** 20;

/** Returns the decompressed size of the objects, a description of the first invalid item, and the keys of the objects that an error cut short. */
export async function importObjects(
  use: UseEngine,
  id: string,
  lines: ImportLines,
  job: Import,
  bucket: Bucket,
): Promise<{ bytes: number; firstError: string | undefined; unfinished: string[] }> {
  const unfinished: string[] = [];
  let firstError: string | undefined;
  let bytes = 0;
  const onProgress = (length: number): void => use((engine) => engine.addProcessedBytes(id, length));
  for await (const { key, chunks } of readObjects(bucket, job.S3BucketSource?.S3KeyPrefix, job.InputCompressionType)) {
    const csv = job.InputFormat === 'CSV' ? csvReader(job) : undefined;
    const converter = csv ? csvConverter(csv) : job.InputFormat === 'ION' ? ionConverter() : jsonConverter();
    const counted = countBytes(chunks, (length) => {
      bytes += length;
    });
    try {
      for await (const records of convert(counted, converter, onProgress)) {
        if (feed(use, lines, records)) continue;
        unfinished.push(key);
        break;
      }
      use(() => lines.endObject());
    } catch (error) {
      if (!isInvalidObject(error)) throw error;
      unfinished.push(key);
      use(() => lines.refuseObject(error.message));
    }
    // The item's index, a space, and the message.
    const itemError = use(() => lines.takeFault());
    if (itemError === undefined) continue;
    const headerError = csv?.header && checkHeader(csv.header, job);
    firstError ??= headerError === undefined ? `${key}, item ${itemError.replace(' ', ': ')}` : `${key}: ${headerError}`;
  }
  return { bytes, firstError, unfinished };
}

/** Returns false if the engine skips the rest of the object. @throws the converter's error, after the records before it are imported */
function feed(use: UseEngine, lines: ImportLines, records: Iterable<Line>): boolean {
  let batch = '';
  const flush = (): boolean => {
    const bytes = encoder.encode(batch);
    batch = '';
    return bytes.length === 0 || use(() => lines.feed(bytes));
  };
  try {
    for (const record of records) {
      if (typeof record === 'string') batch += `${record}\n`;
      if (typeof record === 'string' && batch.length < BATCH_CHARACTERS) continue;
      if (!flush()) return false;
      if (typeof record !== 'string') use(() => lines.refuseObject(record.message));
    }
  } catch (error) {
    if (flush()) throw error;
    return false;
  }
  return flush();
}

function csvReader({ InputFormatOptions, TableCreationParameters }: Import): StrictCsvReader {
  const { Delimiter = ',', HeaderList } = InputFormatOptions?.Csv ?? {};
  const definitions = TableCreationParameters?.AttributeDefinitions ?? [];
  const types = new Map(
    definitions.map(({ AttributeName, AttributeType }) => [AttributeName as string, AttributeType as string]),
  );
  return new StrictCsvReader(Delimiter, types, HeaderList);
}

/** Explains why no row is valid, if the header lacks a key attribute. */
function checkHeader(header: readonly string[], { TableCreationParameters }: Import): string | undefined {
  const keys = (TableCreationParameters?.KeySchema ?? []).map(({ AttributeName }) => AttributeName as string);
  const missing = keys.filter((name) => !header.includes(name));
  if (missing.length === 0) return undefined;
  const reason = `the header has no column ${missing.join(' or ')}`;
  const delimiter = DELIMITERS.find((candidate) =>
    missing.every((name) => header.length === 1 && header[0]?.split(candidate).includes(name)),
  );
  if (delimiter === undefined) return `${reason}. Its columns are ${JSON.stringify(header.slice(0, 8)).slice(0, 200)}`;
  return `${reason}. The delimiter seems to be ${JSON.stringify(delimiter)}: set it in Delimiter`;
}
