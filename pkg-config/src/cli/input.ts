// Opens the files of items that the commands read.
import { createReadStream } from 'node:fs';
import { pipeline } from 'node:stream';
import { createGunzip } from 'node:zlib';
import { FileError } from '../formats/file-error.js';
import { detectBinaryFormat } from '../formats/text.js';

/** Streams a file, or stdin for `-`, and decompresses gzip. `onRead` receives the size of each chunk before decompression. @throws FileError */
export async function* readInput(file: string, onRead?: (bytes: number) => void): AsyncGenerator<Uint8Array> {
  const source = (async function* () {
    for await (const chunk of (file === '-' ? process.stdin : createReadStream(file)) as AsyncIterable<Buffer>) {
      onRead?.(chunk.length);
      yield chunk;
    }
  })();
  try {
    const { value: first } = await source.next();
    if (first === undefined) return;
    const chunks = (async function* () {
      yield first;
      yield* source;
    })();
    // Unlike DecompressionStream, zlib is specified to read concatenated gzip files. Errors surface in the iteration, not the callback.
    yield* detectBinaryFormat(first)?.compression === 'GZIP' ? pipeline(chunks, createGunzip(), () => {}) : chunks;
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException;
    throw new FileError(undefined, code?.startsWith('Z_') ? `invalid gzip data: ${message}` : message);
  }
}
