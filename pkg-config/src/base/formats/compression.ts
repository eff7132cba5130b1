// Streaming compression. Output is produced on demand, so memory use does not depend on the compression ratio.
import { checkingPadding } from './gzip-padding.js';
import { decompressZstd } from './zstd.js';

/** Deflate expands its input at most 1,032 times. */
const SLICE_BYTES = 2 ** 14;

/** @param compression as in ImportTable's `InputCompressionType` @throws FileError, TypeError or Node's zlib errors for invalid data */
export function decompress(chunks: AsyncIterable<Uint8Array>, compression = 'NONE'): AsyncIterable<Uint8Array> {
  if (compression === 'GZIP') return decompressGzip(chunks);
  return compression === 'ZSTD' ? decompressZstd(chunks) : chunks;
}

/** A gzip file may have several members, as `cat` and bgzip write it. The standard stream rejects those, and so does Node's from version 24. */
function decompressGzip(chunks: AsyncIterable<Uint8Array>): AsyncIterable<Uint8Array> {
  if (!globalThis.navigator?.userAgent.startsWith('Node.js'))
    return pipeThrough(chunks, new DecompressionStream('gzip'), SLICE_BYTES);
  const gunzip = globalThis.process.getBuiltinModule('node:zlib').createGunzip();
  const stream = globalThis.process.getBuiltinModule('node:stream').Duplex.toWeb(gunzip) as unknown as DecompressionStream;
  return checkingPadding(chunks, gunzip, (input) => pipeThrough(input, stream, SLICE_BYTES));
}

export function gzip(chunks: AsyncIterable<Uint8Array>): AsyncIterable<Uint8Array> {
  return pipeThrough(chunks, new CompressionStream('gzip'), Number.POSITIVE_INFINITY);
}

/** These streams expand whatever is written to them, without backpressure. So a slice is written only when no output is waiting. */
async function* pipeThrough(
  chunks: AsyncIterable<Uint8Array>,
  { writable, readable }: CompressionStream | DecompressionStream,
  sliceBytes: number,
): AsyncGenerator<Uint8Array> {
  const [writer, reader] = [writable.getWriter(), readable.getReader()];
  const ignore = (): undefined => undefined;
  let read = reader.read();
  /** Yields output until the write is complete and none is waiting. The reader also receives the error of a write. */
  async function* drain(write: Promise<void>): AsyncGenerator<Uint8Array> {
    const written = write.then(ignore, ignore);
    for (;;) {
      const result = await Promise.race([read, written]);
      if (result === undefined || result.done) return;
      yield result.value;
      read = reader.read();
    }
  }
  try {
    read.catch(ignore);
    for await (const chunk of chunks) {
      for (let offset = 0; offset < chunk.length; offset += sliceBytes)
        yield* drain(writer.write(chunk.subarray(offset, offset + sliceBytes) as Uint8Array<ArrayBuffer>));
    }
    writer.close().catch(ignore);
    for (let result = await read; !result.done; result = await reader.read()) yield result.value;
  } catch (error) {
    // From version 22, Node wraps zlib's error in one without a message.
    const { message, cause } = Object(error) as Partial<Error>;
    throw message === '' && cause !== undefined ? cause : error;
  } finally {
    reader.cancel().catch(ignore);
  }
}
