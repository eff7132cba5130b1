// Reads and writes the objects of a bucket.
import { joined } from '../../base/bytes.js';
import { toBase64 } from '../../base/codec/base64-json.js';
import { decompress } from '../../base/formats/compression.js';
import { FileError } from '../../base/formats/file-error.js';
import type { Bucket } from '../storage/bucket.js';
import { TransferFailure } from './failure.js';

export async function* chunksOf(object: Uint8Array | AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  if (object instanceof Uint8Array) yield object;
  else yield* object;
}

export async function collect(chunks: AsyncIterable<Uint8Array>): Promise<Uint8Array> {
  const all: Uint8Array[] = [];
  for await (const chunk of chunks) all.push(chunk);
  return joined(all);
}

export async function* countBytes(chunks: AsyncIterable<Uint8Array>, add: (bytes: number) => void): AsyncGenerator<Uint8Array> {
  for await (const chunk of chunks) {
    add(chunk.length);
    yield chunk;
  }
}

/** Yields the decompressed objects under a prefix. @throws TransferFailure if one is deleted meanwhile */
export async function* readObjects(
  bucket: Bucket,
  prefix: string | undefined,
  compression: string | undefined,
): AsyncGenerator<{ key: string; chunks: AsyncIterable<Uint8Array> }> {
  for (const key of await bucket.list(prefix ?? '')) {
    const object = await bucket.get(key);
    if (object === undefined)
      throw new TransferFailure('ObjectModifiedInS3DuringImport', `The object ${key} was deleted during the import`);
    yield { key, chunks: decompress(chunksOf(object), compression) };
  }
}

/** Whether an error concerns the content of one object, and not the whole job. Decompression throws a TypeError or Node's zlib errors. */
export function isInvalidObject(error: unknown): error is Error {
  const { code } = error as { code?: unknown };
  return error instanceof FileError || error instanceof TypeError || (typeof code === 'string' && code.startsWith('Z_'));
}

export function toJsonLines(values: readonly object[]): Uint8Array {
  return new TextEncoder().encode(values.map((value) => `${JSON.stringify(value, toBase64)}\n`).join(''));
}
