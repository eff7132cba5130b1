// Packs and unpacks objects, piece by piece.
import { unpackedZstd } from './zstd.js';

/** The pieces of an object, unpacked as ImportTable's InputCompressionType says. */
export async function* unpacked(pieces: AsyncIterable<Uint8Array>, compression: string): AsyncGenerator<Uint8Array> {
  if (compression === 'GZIP') yield* through(pieces, new DecompressionStream('gzip'));
  else if (compression === 'ZSTD') yield* unpackedZstd(pieces);
  else yield* pieces;
}

/** The pieces packed with gzip. */
export function gzipped(pieces: AsyncIterable<Uint8Array>): AsyncIterable<Uint8Array> {
  return through(pieces, new CompressionStream('gzip'));
}

async function* through(
  pieces: AsyncIterable<Uint8Array>,
  { writable, readable }: CompressionStream | DecompressionStream,
): AsyncGenerator<Uint8Array> {
  const writer = writable.getWriter();
  const written = (async () => {
    for await (const piece of pieces) await writer.write(piece as Uint8Array<ArrayBuffer>);
    await writer.close();
  })();
  // Whoever reads meets the same error.
  written.catch((error) => writer.abort(error).catch(() => {}));
  const reader = readable.getReader();
  for (;;) {
    const { done, value } = await reader.read();
    if (done) break;
    yield value;
  }
  await written;
}
