// The text of files as people save them: in UTF-8 or UTF-16, with a byte-order mark or without.
import { FileError } from './file-error.js';

/** Enough bytes to see whether every other one is zero. */
export const HEAD_BYTES = 512;

/** The encoding that the beginning of a file shows. In UTF-16, every other byte of digits, separators and English letters is a zero. */
export function encodingOf(bytes: Uint8Array): string {
  const head = bytes.subarray(0, HEAD_BYTES);
  if (head[0] === 0xff && head[1] === 0xfe) return 'utf-16le';
  if (head[0] === 0xfe && head[1] === 0xff) return 'utf-16be';
  const zeros = [0, 0];
  for (const [at, byte] of head.entries()) if (byte === 0) zeros[at % 2]! += 1;
  const [even = 0, odd = 0] = zeros;
  if (odd > head.length / 4 && even === 0) return 'utf-16le';
  return even > head.length / 4 && odd === 0 ? 'utf-16be' : 'utf-8';
}

const PACKED = 'Unpack it first';
const OFFICE = { is: 'an office document, such as an Excel workbook', advice: 'Save its table as CSV' };
/** What files begin with that people take for text. */
const FOREIGN = [
  { begin: '\xd0\xcf\x11\xe0', ...OFFICE },
  { begin: 'PK\x03\x04', is: 'a zip archive', advice: PACKED },
  { begin: '\x1f\x8b', is: 'packed with gzip', advice: PACKED },
  { begin: '\x28\xb5\x2f\xfd', is: 'packed with Zstandard', advice: PACKED },
];
/** Office documents are zip archives too. The name of the first file in an archive stands behind 30 bytes. */
const IN_OFFICE = /^.{30}(\[Content_Types]|_rels\/|docProps\/|xl\/|mimetypeapplication\/vnd\.oasis)/s;

/** What a file is that has no text, and what helps. */
export function foreignFile(bytes: Uint8Array): { readonly is: string; readonly advice: string } | undefined {
  const head = String.fromCharCode(...bytes.subarray(0, HEAD_BYTES));
  const found = FOREIGN.find(({ begin }) => head.startsWith(begin));
  return found?.begin.startsWith('PK') && IN_OFFICE.test(head) ? OFFICE : found;
}

/** Turns a file's bytes into text, piece by piece. */
export class TextReader {
  private decoder: TextDecoder | undefined;
  private encoding: string | undefined;
  private lines = 1;
  private head: Uint8Array = new Uint8Array(0);

  /** `encoding` as `TextDecoder` names them; by default what the bytes show. */
  constructor(encoding?: string) {
    this.encoding = encoding;
  }

  /** @throws FileError if the bytes are no text of the encoding */
  push(piece: Uint8Array): string {
    let bytes = piece;
    if (this.decoder === undefined) {
      bytes = new Uint8Array(this.head.length + piece.length);
      bytes.set(this.head);
      bytes.set(piece, this.head.length);
      this.head = bytes;
      if (bytes.length < HEAD_BYTES) return '';
    }
    return this.decode(bytes, true);
  }

  /** The text that is left at the end. */
  end(): string {
    return this.decode(this.decoder === undefined ? this.head : new Uint8Array(0), false);
  }

  private decode(bytes: Uint8Array, stream: boolean): string {
    this.encoding ??= encodingOf(bytes);
    if (this.decoder === undefined) {
      const foreign = foreignFile(bytes);
      if (foreign !== undefined) throw new FileError(undefined, `this is ${foreign.is}`, undefined, foreign.advice);
      this.decoder = new TextDecoder(this.encoding, { fatal: true });
    }
    let text: string;
    try {
      text = this.decoder.decode(bytes, { stream });
    } catch {
      const readable = new TextDecoder(this.encoding).decode(bytes).split('\ufffd')[0] ?? '';
      const line = this.lines + newlines(readable);
      throw new FileError(
        line,
        `this is no text in ${this.encoding.toUpperCase()}`,
        'encoding',
        'Save it in UTF-8, or say its encoding',
      );
    }
    this.lines += newlines(text);
    return text;
  }
}

/** How many lines end in a text. */
export function newlines(text: string): number {
  let count = 0;
  for (let at = text.indexOf('\n'); at >= 0; at = text.indexOf('\n', at + 1)) count += 1;
  return count;
}

/** The whole text of a file. */
export function textOf(bytes: Uint8Array): string {
  const reader = new TextReader();
  return reader.push(bytes) + reader.end();
}
