// Carries out a bulk operation: puts the items of a bucket's objects into a table, and reports what could not be put.
import { joined } from '../base/bytes.js';
import { breather } from '../base/host-timers.js';
import { gzipped, unpacked } from '../formats/compression.js';
import type { Bucket } from '../storage/bucket.js';
import type { BulkOperationDescription } from '../types/api.js';
import type { Told, UseEngine } from './export-table.js';
import { TransferFailure } from './failure.js';
import { isOfObject, piecesOf } from './objects.js';

/** What the job may do with the database. */
export interface BulkHost {
  use: UseEngine;
  putLine(id: string, line: Uint8Array): unknown;
}

/** What a bulk operation has come to. */
export interface BulkPut {
  readonly items: number;
  readonly errors: number;
  readonly bytes: number;
  readonly isCancelled: boolean;
}

const text = new TextEncoder();

/** How long a line may be: as long as a request. */
const LINE_BYTES_MAX = 16 * 2 ** 20;

export async function putObjects(
  host: BulkHost,
  id: string,
  told: Told<BulkOperationDescription>,
  from: Bucket,
  to: Bucket,
): Promise<BulkPut> {
  const { InputS3Configuration: input, OutputS3Configuration: output } = told;
  const reports = new Reports(output?.OutputType ?? []);
  const manifest: object[] = [];
  const breath = breather();
  let [items, errors, bytes, isCancelled] = [0, 0, 0, false];
  for (const key of await from.list(input?.S3KeyPrefix ?? '')) {
    const object = await from.get(key);
    if (object === undefined) throw new TransferFailure('ObjectModifiedInS3DuringImport', `The object ${key} is gone`);
    const inputSourceArn = `arn:aws:s3:::${input?.S3Bucket}/${key}`;
    let at = 0;
    let status = 'FULLY_PROCESSED';
    try {
      for await (const line of linesOf(unpacked(piecesOf(object), input?.InputCompressionType ?? 'NONE'))) {
        await breath(line.length);
        isCancelled = host.use((engine) => engine.isCancelled(id));
        if (isCancelled) break;
        bytes += line.length + 1;
        if (isBlank(line)) continue;
        items += 1;
        const failure = (await host.putLine(id, line)) as (Error & { Item?: unknown }) | undefined;
        const place = { itemLocation: { inputSourceArn, itemIndex: at }, errorMessages: [failure?.message] };
        at += 1;
        if (failure === undefined) continue;
        if (failure.name === 'ConditionalCheckFailedException') {
          reports.add('CONDITION_CHECK_FAILURE', { ...place, newImage: itemOf(line), oldImage: failure.Item });
        } else if (failure.name === 'ValidationException') {
          errors += 1;
          reports.add('ERROR', place);
        } else if (failure.name === 'SerializationException') {
          // Nothing behind such a line is read.
          throw new TypeError('This line is no item');
        } else throw new TransferFailure(failure.name, failure.message);
      }
    } catch (error) {
      if (error instanceof TransferFailure || !isOfObject(error)) throw error;
      errors += 1;
      status = at > 0 ? 'PARTIALLY_PROCESSED' : 'NOT_PROCESSED';
      reports.add('ERROR', { itemLocation: { inputSourceArn }, errorMessages: [(error as Error).message] });
    }
    if (isCancelled) status = at > 0 ? 'PARTIALLY_PROCESSED' : 'NOT_PROCESSED';
    manifest.push({ inputSourceArn, fileProcessingStatus: status, processedRanges: at > 0 ? [[0, at - 1]] : [] });
    if (isCancelled) break;
  }
  const [, , , , account] = (told.BulkOperationArn as string).split(':');
  const prefix = output?.S3KeyPrefix ? `${output.S3KeyPrefix.replace(/\/$/, '')}/` : '';
  const root = `${prefix}AWSDynamoDB/BulkOperation/${account}:${id}`;
  await to.put(`${root}/manifest-files.json`, linesBytes(manifest));
  await reports.write(to, `${root}-1/output`);
  return { items, errors, bytes, isCancelled };
}

/** The lines that say what was not put, as far as they are asked for. */
class Reports {
  private readonly lines = new Map<string, object[]>();

  constructor(private readonly wanted: readonly string[]) {}

  add(kind: string, line: object): void {
    if (!this.wanted.includes(kind)) return;
    const lines = this.lines.get(kind) ?? [];
    lines.push(line);
    this.lines.set(kind, lines);
  }

  async write(bucket: Bucket, folder: string): Promise<void> {
    for (const [kind, lines] of this.lines) {
      const packed: Uint8Array[] = [];
      for await (const piece of gzipped(piecesOf(linesBytes(lines)))) packed.push(piece);
      const name = kind === 'ERROR' ? 'errors' : 'condition-check-failures';
      await bucket.put(`${folder}/${name}/output-00000.json.gz`, joined(packed));
    }
  }
}

function linesBytes(lines: readonly object[]): Uint8Array {
  return text.encode(lines.map((line) => `${JSON.stringify(line)}\n`).join(''));
}

/** The item of a line in JSON; nothing for Ion. */
function itemOf(line: Uint8Array): unknown {
  try {
    return JSON.parse(new TextDecoder().decode(line)).Item;
  } catch {
    return undefined;
  }
}

function isBlank(line: Uint8Array): boolean {
  return line.every((byte) => byte === 0x20 || byte === 0x0d || byte === 0x09);
}

async function* linesOf(pieces: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  let rest: Uint8Array[] = [];
  let length = 0;
  for await (const piece of pieces) {
    let from = 0;
    for (let end = piece.indexOf(0x0a); end >= 0; end = piece.indexOf(0x0a, from)) {
      yield joined([...rest, piece.subarray(from, end)]);
      rest = [];
      length = 0;
      from = end + 1;
    }
    rest.push(piece.subarray(from));
    length += piece.length - from;
    if (length > LINE_BYTES_MAX) throw new TypeError('This line is longer than an item may be');
  }
  const last = joined(rest);
  if (last.length > 0) yield last;
}
