// Unpacks Zstandard, which hosts cannot do by themselves.
import { Decompress } from 'fzstd';

/** The pieces of an object, unpacked. @throws TypeError for bytes that are not packed so, as the host's own streams do */
export async function* unpackedZstd(pieces: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  const unpacked: Uint8Array[] = [];
  const stream = new Decompress((piece) => void unpacked.push(piece));
  const push = (piece: Uint8Array, isLast: boolean): Uint8Array[] => {
    try {
      stream.push(piece, isLast);
    } catch (error) {
      throw new TypeError((error as Error).message, { cause: error });
    }
    return unpacked.splice(0);
  };
  for await (const piece of pieces) yield* push(piece, false);
  yield* push(new Uint8Array(0), true);
}
