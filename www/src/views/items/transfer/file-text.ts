// The text of a file, piece by piece.
import { TextReader } from '../../../data/item-files.js';

const PIECE = 1 << 20;

export interface Part {
  readonly text: string;
  /** How many of the file's bytes were read. */
  readonly read: number;
}

/** @throws FileError */
export async function* textOf(file: Blob, encoding: string): AsyncGenerator<Part> {
  // Only a reader that detects the encoding rejects UTF-16 without a byte-order mark.
  const reader = new TextReader(encoding === 'utf-8' ? undefined : encoding);
  for (let from = 0; from < file.size; from += PIECE) {
    const bytes = new Uint8Array(await file.slice(from, from + PIECE).arrayBuffer());
    const isLast = from + PIECE >= file.size;
    const text = reader.push(bytes) + (isLast ? reader.end() : '');
    yield { text, read: Math.min(from + PIECE, file.size) };
  }
}
