// ImportTable: reads the objects of a bucket and feeds their lines to the engine.
import type { ImportLines } from '../engine/engine.js';
import { DELIMITERS, StrictCsvReader } from '../formats/csv-strict.js';
import { TextReader } from '../formats/text.js';
import type { Bucket } from '../storage/bucket.js';
import type { ImportTableDescription } from '../types/api.js';
import type { Serialized, UseEngine } from './host.js';
import { isInvalidObject, readObjects } from './objects.js';

type Import = Serialized<ImportTableDescription>;

const encoder = new TextEncoder();

/** Returns the decompressed size of the objects, and a description of the first invalid item. */
export async function importObjects(
  use: UseEngine,
  lines: ImportLines,
  job: Import,
  bucket: Bucket,
): Promise<{ bytes: number; firstError: string | undefined }> {
  let firstError: string | undefined;
  let bytes = 0;
  for await (const { key, chunks } of readObjects(bucket, job.S3BucketSource?.S3KeyPrefix, job.InputCompressionType)) {
    const csv = job.InputFormat === 'CSV' ? csvReader(job) : undefined;
    const decoder = new TextReader();
    /** Returns false if the engine skips the rest of the object. */
    const send = (text: string): boolean => text === '' || use(() => lines.feed(encoder.encode(text)));
    const feed = (text: string, isLast = false): boolean => {
      if (csv === undefined) return send(text);
      let converted = '';
      try {
        for (const Item of csv.read(text, isLast)) converted += `${JSON.stringify({ Item })}\n`;
      } catch (error) {
        // The rows before an invalid one are imported.
        send(converted);
        throw error;
      }
      return send(converted);
    };
    try {
      let wantsMore = true;
      for await (const chunk of chunks) {
        bytes += chunk.length;
        wantsMore = feed(decoder.push(chunk));
        if (!wantsMore) break;
      }
      if (wantsMore) feed(decoder.end(), true);
      use(() => lines.endObject());
    } catch (error) {
      if (!isInvalidObject(error)) throw error;
      use(() => lines.refuseObject(error.message));
    }
    // The item's index, a space, and the message.
    const itemError = use(() => lines.takeFault());
    if (itemError === undefined) continue;
    const headerError = csv?.header && checkHeader(csv.header, job);
    firstError ??= headerError === undefined ? `${key}, item ${itemError.replace(' ', ': ')}` : `${key}: ${headerError}`;
  }
  return { bytes, firstError };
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
