// Streaming gzip and Zstandard.
import { Decompress } from 'fzstd';

/** @param compression as in ImportTable's `InputCompressionType` @throws TypeError, or Node's zlib errors, for invalid data */
export function decompress(chunks: AsyncIterable<Uint8Array>, compression = 'NONE'): AsyncIterable<Uint8Array> {
  if (compression === 'GZIP') return pipeThrough(chunks, new DecompressionStream('gzip'));
  return compression === 'ZSTD' ? decompressZstd(chunks) : chunks;
}

export function gzip(chunks: AsyncIterable<Uint8Array>): AsyncIterable<Uint8Array> {
  return pipeThrough(chunks, new CompressionStream('gzip'));
}

async function* pipeThrough(
  chunks: AsyncIterable<Uint8Array>,
  { writable, readable }: CompressionStream | DecompressionStream,
): AsyncGenerator<Uint8Array> {
  const writer = writable.getWriter();
  const written = (async () => {
    for await (const chunk of chunks) await writer.write(chunk as Uint8Array<ArrayBuffer>);
    await writer.close();
  })();
  // Aborting passes the error to the reader.
  written.catch((error) => writer.abort(error).catch(() => {}));
  const reader = readable.getReader();
  for (;;) {
    const { done, value } = await reader.read();
    if (done) break;
    yield value;
  }
  await written;
}

/** `DecompressionStream` does not support Zstandard. Invalid data causes a TypeError, as it does there. */
async function* decompressZstd(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  const output: Uint8Array[] = [];
  const stream = new Decompress((chunk) => void output.push(chunk));
  const push = (chunk: Uint8Array, isLast: boolean): Uint8Array[] => {
    try {
      stream.push(chunk, isLast);
    } catch (error) {
      throw new TypeError((error as Error).message, { cause: error });
    }
    return output.splice(0);
  };
  for await (const chunk of chunks) yield* push(chunk, false);
  yield* push(new Uint8Array(0), true);
}
