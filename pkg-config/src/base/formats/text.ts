// Decodes text files: UTF-8, unless a byte-order mark or the user says otherwise.
import { joined } from '../bytes.js';
import { FileError } from './file-error.js';

/** The number of bytes from which the encoding and binary formats are detected. */
export const HEAD_BYTES = 512;

/** The encoding of the byte-order mark, or UTF-8. */
export function detectEncoding([first, second]: Uint8Array): string {
  if (first === 0xff && second === 0xfe) return 'utf-16le';
  return first === 0xfe && second === 0xff ? 'utf-16be' : 'utf-8';
}

/** A format that users mistake for a text file. */
export interface BinaryFormat {
  readonly description: string;
  readonly advice: string;
  /** As in ImportTable's `InputCompressionType`. */
  readonly compression?: 'GZIP' | 'ZSTD';
}

const OFFICE = { description: 'an office document, such as an Excel workbook', advice: 'Save the sheet as CSV' };
const ZSTANDARD = { description: 'compressed with Zstandard', advice: 'Decompress it first', compression: 'ZSTD' } as const;
/** Office documents are zip archives too. The name of the first entry, at offset 30, identifies them. */
const OFFICE_ARCHIVE = /^PK.{28}(\[Content_Types]|_rels\/|docProps\/|xl\/|mimetypeapplication\/vnd\.oasis)/s;
const BINARY_FORMATS: readonly (readonly [magic: string, format: BinaryFormat])[] = [
  ['\xd0\xcf\x11\xe0', OFFICE],
  [
    'SQLite format 3\0',
    {
      description: 'a SQLite database, such as a data file of DynamoDB Local',
      advice:
        "To copy its tables, start DynamoDB Local with it and run: snowglobe copy '*' --from http://127.0.0.1:8000 --data DIR",
    },
  ],
  ['PK\x03\x04', { description: 'a zip archive', advice: 'Extract it first' }],
  ['\xe0\x01\x00\xea', { description: 'binary Ion', advice: 'Convert it to Ion text' }],
  ['PAR1\x15', { description: 'a Parquet file', advice: 'Convert it to CSV or JSON Lines' }],
  ['\xfd7zXZ\0', { description: 'compressed with xz', advice: 'Decompress it first' }],
  ['\x1f\x8b', { description: 'compressed with gzip', advice: 'Decompress it first', compression: 'GZIP' }],
  ['\x28\xb5\x2f\xfd', ZSTANDARD],
  // A skippable frame, with which `pzstd` starts its files.
  ['P*M\x18', ZSTANDARD],
];

const headText = (bytes: Uint8Array): string => String.fromCharCode(...bytes.subarray(0, HEAD_BYTES));

export function detectBinaryFormat(bytes: Uint8Array): BinaryFormat | undefined {
  const head = headText(bytes);
  const found = BINARY_FORMATS.find(([magic]) => head.startsWith(magic))?.[1];
  return found !== undefined && OFFICE_ARCHIVE.test(head) ? OFFICE : found;
}

const ADVICE = 'Save it as UTF-8, or specify its encoding';

/** A streaming decoder that reports the line of invalid bytes. */
export class TextReader {
  private decoder: TextDecoder | undefined;
  private line = 1;
  private head: Uint8Array = new Uint8Array(0);

  /** @param encoding a label of `TextDecoder`; detected by default */
  constructor(private readonly encoding?: string) {}

  /** @throws FileError if the bytes are not valid in the encoding */
  push(chunk: Uint8Array): string {
    if (this.decoder !== undefined) return this.decode(chunk, true);
    this.head = joined([this.head, chunk]);
    return this.head.length < HEAD_BYTES ? '' : this.decode(this.head, true);
  }

  /** Returns the remaining text. */
  end(): string {
    return this.decode(this.decoder === undefined ? this.head : new Uint8Array(0), false);
  }

  private decode(bytes: Uint8Array, stream: boolean): string {
    this.decoder ??= this.createDecoder(bytes);
    try {
      const text = this.decoder.decode(bytes, { stream });
      this.line += countNewlines(text);
      return text;
    } catch {
      const { encoding } = this.decoder;
      const valid = new TextDecoder(encoding).decode(bytes).split('\ufffd')[0] ?? '';
      throw new FileError(
        this.line + countNewlines(valid),
        `the file is not valid ${encoding.toUpperCase()}`,
        'encoding',
        ADVICE,
      );
    }
  }

  private createDecoder(head: Uint8Array): TextDecoder {
    const binary = detectBinaryFormat(head);
    if (binary !== undefined) throw new FileError(undefined, `this is ${binary.description}`, undefined, binary.advice);
    const encoding = this.encoding ?? detectEncoding(head);
    // ASCII text in UTF-16 is valid UTF-8 too, with a zero beside each character.
    if (this.encoding === undefined && encoding === 'utf-8' && /[^\0]\0[^\0]\0/.test(headText(head)))
      throw new FileError(undefined, 'the file has zero bytes, like UTF-16 without a byte-order mark', 'utf16', ADVICE);
    return new TextDecoder(encoding, { fatal: true });
  }
}

export const countNewlines = (text: string): number => countCharacter(text, '\n');

export function countCharacter(text: string, character: string): number {
  let count = 0;
  for (let offset = text.indexOf(character); offset >= 0; offset = text.indexOf(character, offset + 1)) count += 1;
  return count;
}

/** Whether an odd number of backslashes precedes the character at this offset. */
export function isEscaped(text: string, offset: number): boolean {
  let start = offset;
  while (start > 0 && text.charCodeAt(start - 1) === 0x5c) start -= 1;
  return (offset - start) % 2 === 1;
}

/** Removes a Markdown code fence around text that was copied from a README. Line numbers do not change. */
export function stripCodeFence(text: string): string {
  const opening = /^(\s*)```.*/;
  return opening.test(text) ? text.replace(opening, '$1').replace(/^```\s*$(?![\s\S])/m, '') : text;
}

/** Decodes a whole file. @throws FileError */
export function decodeText(bytes: Uint8Array): string {
  const reader = new TextReader();
  return reader.push(bytes) + reader.end();
}

/** Decodes a stream. @throws FileError */
export async function* decodeChunks(chunks: AsyncIterable<Uint8Array>, encoding?: string): AsyncGenerator<string> {
  const reader = new TextReader(encoding);
  for await (const chunk of chunks) yield reader.push(chunk);
  yield reader.end();
}
