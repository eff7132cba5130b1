// Streaming Zstandard (RFC 8878). The decoder expands all its input at once and allocates any window that a frame declares, so this module
// checks each frame header and passes it one block at a time. It also ignores checksums, so they are verified here.
// `node:zlib` is no replacement: in Bun and workerd it silently drops what follows junk, and in Deno it accepts a truncated file.
import { Decompress } from 'fzstd';
import { joined } from '../bytes.js';
import { ChecksumError, FileError } from './file-error.js';
import { Xxh64 } from './xxh64.js';

const MAGIC = 0xfd2fb528;
/** The magic numbers of skippable frames differ in their lowest four bits. */
const SKIPPABLE_MAGIC = 0x184d2a5;
const BLOCK_BYTES_MAX = 2 ** 17;
/** The default limit of the `zstd` command. */
const WINDOW_MB_MAX = 128;
const RLE_BLOCK = 1;

const invalid = (reason: string): FileError => new FileError(undefined, `invalid Zstandard data: ${reason}`);
const littleEndian = (bytes: Uint8Array): number => bytes.reduceRight((value, byte) => value * 256 + byte, 0);

/** @throws FileError */
export async function* decompressZstd(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  const iterator = chunks[Symbol.asyncIterator]();
  const input = new ByteReader(iterator);
  try {
    while (await input.hasMore()) {
      const magic = await input.take(4);
      if (littleEndian(magic) === MAGIC) yield* decompressFrame(magic, input);
      else if (littleEndian(magic) >>> 4 !== SKIPPABLE_MAGIC) throw invalid('unknown frame type');
      else {
        for (let left = littleEndian(await input.take(4)); left > 0; left -= BLOCK_BYTES_MAX)
          await input.take(Math.min(left, BLOCK_BYTES_MAX));
      }
    }
  } finally {
    await iterator.return?.();
  }
}

async function* decompressFrame(magic: Uint8Array, input: ByteReader): AsyncGenerator<Uint8Array> {
  const flags = littleEndian(await input.take(1));
  const isSingleSegment = (flags & 0x20) !== 0;
  const window = await input.take(isSingleSegment ? 0 : 1);
  const dictionary = await input.take([0, 1, 2, 4][flags & 3]!);
  const contentSize = await input.take([Number(isSingleSegment), 2, 4, 8][flags >> 6]!);
  if (littleEndian(dictionary) !== 0) throw invalid('dictionaries are not supported');
  const windowBytes = isSingleSegment ? littleEndian(contentSize) : 2 ** (7 + (window[0]! >> 3)) * (8 + (window[0]! & 7));
  if (windowBytes > WINDOW_MB_MAX * 2 ** 20)
    throw new FileError(undefined, `the Zstandard window exceeds the limit of ${WINDOW_MB_MAX} MB`);

  const output: Uint8Array[] = [];
  const decoder = new Decompress((chunk) => void output.push(chunk));
  const hash = (flags & 4) === 0 ? undefined : new Xxh64();
  let size = 0;
  const pending = [magic, Uint8Array.of(flags), window, dictionary, contentSize];
  for (let isLast = false; !isLast;) {
    const blockHeader = await input.take(3);
    const fields = littleEndian(blockHeader);
    isLast = (fields & 1) === 1;
    if (fields >> 3 > BLOCK_BYTES_MAX) throw invalid('a block exceeds 128 KB');
    const block = await input.take(((fields >> 1) & 3) === RLE_BLOCK ? 1 : fields >> 3);
    const checksum = await input.take(isLast && hash !== undefined ? 4 : 0);
    pending.push(blockHeader, block, checksum);
    try {
      decoder.push(joined(pending.splice(0)), isLast);
    } catch (error) {
      throw invalid((error as Error).message);
    }
    for (const chunk of output) {
      hash?.update(chunk);
      size += chunk.length;
    }
    if (isLast && hash !== undefined && Number(hash.digest() & 0xffffffffn) !== littleEndian(checksum))
      throw new ChecksumError('Zstandard');
    // A size of two bytes has an offset.
    if (isLast && contentSize.length > 0 && size !== littleEndian(contentSize) + (contentSize.length === 2 ? 256 : 0))
      throw invalid('a frame does not have its declared size');
    yield* output.splice(0);
  }
}

class ByteReader {
  private chunk: Uint8Array = new Uint8Array(0);

  constructor(private readonly chunks: AsyncIterator<Uint8Array>) {}

  async hasMore(): Promise<boolean> {
    while (this.chunk.length === 0) {
      const next = await this.chunks.next();
      if (next.done) return false;
      this.chunk = next.value;
    }
    return true;
  }

  /** @throws FileError if fewer bytes remain */
  async take(length: number): Promise<Uint8Array> {
    const parts: Uint8Array[] = [];
    for (let left = length; left > 0;) {
      if (!(await this.hasMore())) throw invalid('unexpected end of file');
      const part = this.chunk.subarray(0, left);
      parts.push(part);
      this.chunk = this.chunk.subarray(part.length);
      left -= part.length;
    }
    return joined(parts);
  }
}
