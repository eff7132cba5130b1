// Opens the files of items that the commands read.
import { createReadStream } from 'node:fs';
import { stat } from 'node:fs/promises';
import { addAbortSignal, pipeline, type Readable } from 'node:stream';
import { createGunzip } from 'node:zlib';
import { ChecksumError, FileError } from '../../base/formats/file-error.js';
import { checkingPadding } from '../../base/formats/gzip-padding.js';
import { type ReadOptions, readItems } from '../../base/formats/read-items.js';
import type { ItemRecord, TableKeys } from '../../base/formats/reader.js';
import { detectBinaryFormat } from '../../base/formats/text.js';
import { decompressZstd } from '../../base/formats/zstd.js';
import { Spool } from './spool.js';

/**
 * Reads the items of a file, or of stdin for `-`, which may be compressed.
 *
 * @param onProgress receives the fraction that has been read, if the size is known
 * @param signal ends the reading with an error
 * @throws FileError
 */
export async function* readItemFile(
  file: string,
  table: TableKeys,
  options?: ReadOptions,
  onProgress?: (fraction: number) => void,
  signal = new AbortController().signal,
): AsyncGenerator<ItemRecord[]> {
  const stats = file === '-' ? undefined : await stat(file).catch(() => undefined);
  async function* readFile(isLastPass: boolean): AsyncGenerator<Uint8Array> {
    const stream = createReadStream(file, { signal });
    for await (const chunk of stream) {
      if (isLastPass) onProgress?.(stream.bytesRead / stats!.size);
      yield chunk;
    }
  }
  const open = (): Readable => addAbortSignal(signal, file === '-' ? process.stdin : createReadStream(file));
  const pipe = stats?.isFile() ? undefined : new ReplayedStream(open());
  try {
    yield* readItems((isLastPass) => decompressed(pipe?.read(isLastPass) ?? readFile(isLastPass)), table, options);
  } finally {
    await pipe?.close();
  }
}

/** Makes a pipe readable more than once. */
class ReplayedStream {
  private readonly spool = new Spool();
  private readonly chunks: AsyncIterator<Uint8Array>;
  private failure: unknown;
  /** An abandoned pass may still be waiting for a chunk, which the next pass must not miss. */
  private pending: Promise<unknown> = Promise.resolve();
  private pass = 0;

  constructor(private readonly stream: Readable) {
    this.chunks = stream[Symbol.asyncIterator]();
    // The next read reports it.
    stream.on('error', () => {});
  }

  async *read(isLastPass: boolean): AsyncGenerator<Uint8Array> {
    this.pass += 1;
    const { pass } = this;
    await this.pending;
    yield* this.spool.read();
    while (pass === this.pass) {
      const next = this.next(isLastPass);
      this.pending = next;
      const chunk = await next;
      if (this.failure !== undefined) throw this.failure;
      if (chunk === undefined) return;
      yield chunk;
    }
  }

  private async next(isLastPass: boolean): Promise<Uint8Array | undefined> {
    try {
      const { value } = await this.chunks.next();
      if (value !== undefined && !isLastPass) await this.spool.append(value);
      return value;
    } catch (error) {
      this.failure ??= error;
      return undefined;
    }
  }

  close(): Promise<void> {
    this.stream.destroy();
    return this.spool.close();
  }
}

async function* decompressed(source: AsyncGenerator<Uint8Array>): AsyncGenerator<Uint8Array> {
  try {
    const { value: first } = await source.next();
    if (first === undefined) return;
    const chunks = (async function* () {
      yield first;
      yield* source;
    })();
    const compression = detectBinaryFormat(first)?.compression;
    if (compression === 'GZIP') {
      // Unlike DecompressionStream, zlib is specified to read concatenated gzip files. Errors surface in the iteration, not the callback.
      const gunzip = createGunzip({ chunkSize: 2 ** 16 });
      yield* checkingPadding(chunks, gunzip, (input) => pipeline(input, gunzip, () => {}));
    } else yield* compression === 'ZSTD' ? decompressZstd(chunks) : chunks;
  } catch (error) {
    if (error instanceof FileError) throw error;
    const { code, message } = error as NodeJS.ErrnoException;
    if (code === 'Z_DATA_ERROR' && /^incorrect (?:data|length) check/.test(message)) throw new ChecksumError('gzip');
    throw new FileError(undefined, code?.startsWith('Z_') ? `invalid gzip data: ${message}` : message);
  } finally {
    // Not awaited: a pipe may be blocked in a read.
    source.return(undefined).catch(() => {});
  }
}
