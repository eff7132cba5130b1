// StartBulkPutItems: puts the items of a bucket's objects into a table, and reports the failures.

import { joined } from '../../base/bytes.js';
import { gzip } from '../../base/formats/compression.js';
import { FileError } from '../../base/formats/file-error.js';
import type { BulkOperationDescription } from '../../base/types/api.js';
import { jobBreather } from '../engine/breathers.js';
import type { Bucket } from '../storage/bucket.js';
import { TransferFailure } from './failure.js';
import type { Serialized, TransferHost } from './host.js';
import { convert, ionConverter } from './lines.js';
import { chunksOf, collect, countBytes, isInvalidObject, readObjects, toJsonLines } from './objects.js';

export interface BulkPutResult {
  readonly items: number;
  readonly errors: number;
  readonly bytes: number;
  readonly isCancelled: boolean;
}

const EXAMPLES = { json: '{"Item": {"id": {"S": "a"}}}', ion: '{Item: {id: "a"}}' };

/** A line has the same size limit as a request. */
const LINE_BYTES_MAX = 16 * 2 ** 20;

export async function putObjects(
  host: TransferHost,
  id: string,
  job: Serialized<BulkOperationDescription>,
  from: Bucket,
  to: Bucket,
): Promise<BulkPutResult> {
  const { InputS3Configuration: input, OutputS3Configuration: output } = job;
  const reports = new Reports(output?.OutputType ?? []);
  const manifest: object[] = [];
  const breath = jobBreather(host.pauses);
  const readLines = input?.InputFormat === 'ION' ? ionLines : splitLines;
  const onProgress = (length: number): void => host.use((engine) => engine.addProcessedBytes(id, length));
  let [items, errors, bytes, isCancelled] = [0, 0, 0, false];
  for await (const { key, chunks } of readObjects(from, input?.S3KeyPrefix, input?.InputCompressionType)) {
    const inputSourceArn = `arn:aws:s3:::${input?.S3Bucket}/${key}`;
    let index = 0;
    let status = 'FULLY_PROCESSED';
    const counted = countBytes(chunks, (length) => {
      bytes += length;
    });
    try {
      for await (const line of readLines(counted, onProgress)) {
        if (line instanceof FileError) {
          items += 1;
          errors += 1;
          reports.add('ERROR', { itemLocation: { inputSourceArn, itemIndex: index++ }, errorMessages: [line.message] });
          continue;
        }
        await breath(line.length);
        isCancelled = host.use((engine) => engine.isCancelled(id));
        if (isCancelled) break;
        const content = withoutByteOrderMark(line);
        if (isBlank(content)) continue;
        items += 1;
        const failure = (await host.putLine(id, content)) as (Error & { Item?: unknown }) | undefined;
        const report = { itemLocation: { inputSourceArn, itemIndex: index }, errorMessages: [failure?.message] };
        index += 1;
        if (failure === undefined) continue;
        if (failure.name === 'ConditionalCheckFailedException') {
          reports.add('CONDITION_CHECK_FAILURE', { ...report, newImage: parseItem(content), oldImage: failure.Item });
        } else if (failure.name === 'ValidationException') {
          errors += 1;
          reports.add('ERROR', report);
        } else if (failure.name === 'SerializationException') {
          // The rest of the object is skipped.
          throw new TypeError(
            `Item ${index - 1} is malformed. Each line must be one item in UTF-8, such as ${EXAMPLES[input?.InputFormat === 'ION' ? 'ion' : 'json']}`,
          );
        } else throw new TransferFailure(failure.name, failure.message);
      }
    } catch (error) {
      if (!isInvalidObject(error)) throw error;
      errors += 1;
      status = index > 0 ? 'PARTIALLY_PROCESSED' : 'NOT_PROCESSED';
      reports.add('ERROR', { itemLocation: { inputSourceArn }, errorMessages: [error.message] });
    }
    if (isCancelled) status = index > 0 ? 'PARTIALLY_PROCESSED' : 'NOT_PROCESSED';
    manifest.push({ inputSourceArn, fileProcessingStatus: status, processedRanges: index > 0 ? [[0, index - 1]] : [] });
    if (isCancelled) break;
  }
  const [, , , , account] = (job.BulkOperationArn as string).split(':');
  const prefix = output?.S3KeyPrefix ? `${output.S3KeyPrefix.replace(/\/$/, '')}/` : '';
  const root = `${prefix}AWSDynamoDB/BulkOperation/${account}:${id}`;
  await to.put(`${root}/manifest-files.json`, toJsonLines(manifest));
  await reports.write(to, `${root}-1/output`);
  return { items, errors, bytes, isCancelled };
}

/** The failure reports that the job's OutputType requests. */
class Reports {
  private readonly lines = new Map<string, object[]>();

  constructor(private readonly requested: readonly string[]) {}

  add(kind: string, line: object): void {
    if (!this.requested.includes(kind)) return;
    const lines = this.lines.get(kind) ?? [];
    lines.push(line);
    this.lines.set(kind, lines);
  }

  async write(bucket: Bucket, folder: string): Promise<void> {
    for (const [kind, lines] of this.lines) {
      const name = kind === 'ERROR' ? 'errors' : 'condition-check-failures';
      await bucket.put(`${folder}/${name}/output-00000.json.gz`, await collect(gzip(chunksOf(toJsonLines(lines)))));
    }
  }
}

/** The item of a line; undefined if only the engine accepts its JSON. */
function parseItem(line: Uint8Array): unknown {
  try {
    return JSON.parse(new TextDecoder().decode(line)).Item;
  } catch {
    return undefined;
  }
}

function withoutByteOrderMark(line: Uint8Array): Uint8Array {
  return line[0] === 0xef && line[1] === 0xbb && line[2] === 0xbf ? line.subarray(3) : line;
}

function isBlank(line: Uint8Array): boolean {
  return line.every((byte) => byte === 0x20 || byte === 0x0d || byte === 0x09);
}

async function* ionLines(
  chunks: AsyncIterable<Uint8Array>,
  onProgress: (bytes: number) => void,
): AsyncGenerator<Uint8Array | FileError> {
  const encoder = new TextEncoder();
  const converter = ionConverter(['ConditionExpression', 'ExpressionAttributeNames', 'ExpressionAttributeValues']);
  for await (const records of convert(chunks, converter, onProgress)) {
    for (const record of records) yield typeof record === 'string' ? encoder.encode(record) : record;
  }
}

async function* splitLines(chunks: AsyncIterable<Uint8Array>, onProgress: (bytes: number) => void): AsyncGenerator<Uint8Array> {
  let rest: Uint8Array[] = [];
  let length = 0;
  for await (const chunk of chunks) {
    let from = 0;
    for (let end = chunk.indexOf(0x0a); end >= 0; end = chunk.indexOf(0x0a, from)) {
      onProgress(length + end + 1 - from);
      yield joined([...rest, chunk.subarray(from, end)]);
      rest = [];
      length = 0;
      from = end + 1;
    }
    rest.push(chunk.subarray(from));
    length += chunk.length - from;
    if (length > LINE_BYTES_MAX) throw new TypeError('The line exceeds the maximum size of an item');
  }
  const last = joined(rest);
  onProgress(last.length);
  if (last.length > 0) yield last;
}
