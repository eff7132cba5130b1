// Node's zlib takes a zero byte after a gzip member for the end of the file, and ignores whatever follows.
import { FileError } from './file-error.js';

/**
 * Yields the output of `inflate`, which passes its chunks through `gunzip`.
 *
 * @throws FileError if zlib has ignored anything but zeros
 */
export async function* checkingPadding(
  chunks: AsyncIterable<Uint8Array>,
  gunzip: { readonly bytesWritten: number },
  inflate: (chunks: AsyncIterable<Uint8Array>) => AsyncIterable<Uint8Array>,
): AsyncGenerator<Uint8Array> {
  const source = chunks[Symbol.asyncIterator]();
  let [length, dataLength] = [0, 0];
  async function next(): Promise<IteratorResult<Uint8Array>> {
    const result = await source.next();
    if (result.done) return result;
    let end = result.value.length;
    while (result.value[end - 1] === 0) end -= 1;
    if (end > 0) dataLength = length + end;
    length += result.value.length;
    return result;
  }
  try {
    // Without `return`, so that the source stays open after zlib has ended.
    yield* inflate({ [Symbol.asyncIterator]: () => ({ next }) });
    do {
      if (dataLength > gunzip.bytesWritten)
        throw new FileError(undefined, 'invalid gzip data: it continues after zero padding');
    } while (!(await next()).done);
  } finally {
    // Not awaited: a pipe may be blocked in a read.
    source.return?.().catch(() => {});
  }
}
