// The objects of a bucket, as jobs read them.
import { FileError } from '../formats/file-error.js';

/** The pieces of an object. */
export async function* piecesOf(object: Uint8Array | AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  if (object instanceof Uint8Array) yield object;
  else yield* object;
}

/** Whether an error says that one object cannot be read: unpacking reports a TypeError, or Node's own errors of zlib. */
export function isOfObject(error: unknown): boolean {
  const { code } = error as { code?: unknown };
  return error instanceof FileError || error instanceof TypeError || (typeof code === 'string' && code.startsWith('Z_'));
}
