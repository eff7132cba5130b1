// Reads encryption keys from a file or the environment. Arguments are visible to other users, so no flag takes a key, and no message shows one.
import { createReadStream } from 'node:fs';
import { buffer } from 'node:stream/consumers';
import { detectEncoding } from '../../base/formats/text.js';
import { count, UsageError } from './usage.js';

const VARIABLE = 'SNOWGLOBE_ENCRYPTION_KEY';
const KEY_BYTES = 32;
/** The file may be an endless device. */
const FILE_BYTES_MAX = 65_536;
const EXPECTED = "A key is 64 hexadecimal digits or 44 characters of base64, as from 'openssl rand -hex 32'";

export const keyOptions = { 'key-file': { type: 'string' } } as const;
export const keyHelp = `encryption keys, one per line, the current one first (default $${VARIABLE})`;
export const keyAdvice = `Keys are read from --key-file FILE, or else from ${VARIABLE}.`;

export interface KeyFlags {
  readonly 'key-file'?: string | undefined;
}

/** Returns the option for `Snowglobe.open()`. The file overrides the environment. @throws UsageError */
export async function readKeys({ 'key-file': file }: KeyFlags): Promise<{ encryptionKey?: Uint8Array[] }> {
  if (file !== undefined) return { encryptionKey: parseKeyFile(await readKeyFile(file), file) };
  const text = process.env[VARIABLE];
  // An empty variable is an error: a secret that failed to load must not result in an unencrypted database.
  return text === undefined ? {} : { encryptionKey: parseKeys(text, VARIABLE) };
}

async function readKeyFile(file: string): Promise<Uint8Array> {
  try {
    return await buffer(createReadStream(file, { end: FILE_BYTES_MAX }));
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    const cause = { ENOENT: 'does not exist', EISDIR: 'is a directory' }[String(code)] ?? `cannot be read (${code})`;
    const mayBeKey = /[\da-f]{32}|[\w+/-]{43}=|(?:^|,)[\w+/-]{43}(?:,|$)/i.test(file);
    throw new UsageError(
      mayBeKey
        ? `--key-file: the file ${cause}. Pass its path, or set ${VARIABLE} to the key itself`
        : `--key-file: '${file}' ${cause}`,
    );
  }
}

/** @throws UsageError */
export function parseKeyFile(bytes: Uint8Array, file: string): Uint8Array[] {
  if (bytes.length === KEY_BYTES) return [bytes];
  if (bytes.length > FILE_BYTES_MAX) throw new UsageError(`${file} is too large for a key file`);
  const text = new TextDecoder(detectEncoding(bytes)).decode(bytes);
  // Comments may be in any encoding.
  if (!/(?!\s)[\p{Cc}\ufffd]/u.test(text.replace(/^\s*#.*|\s#.*/gm, ''))) return parseKeys(text, file);
  throw new UsageError(
    `${file} is not text, and has ${count(bytes.length, 'byte')}. A binary key has exactly ${KEY_BYTES}, without a line break`,
  );
}

function parseKeys(text: string, origin: string): Uint8Array[] {
  if (text.includes('-----BEGIN ')) throw new UsageError(`${origin} is in PEM format. ${EXPECTED}`);
  const keys = text.split(/\r\n|[\r\n]/).flatMap((line, index, lines) => {
    const words = line.replace(/(?:^|\s)#.*/, '').match(/[^\s,"']+/g) ?? [];
    return words.map((word) => parseKey(word, lines.length > 1 ? `${origin}, line ${index + 1}` : origin));
  });
  if (keys.length === 0) throw new UsageError(`${origin} contains no key. ${EXPECTED}`);
  return keys;
}

function parseKey(word: string, place: string): Uint8Array {
  const digits = /^(?:0x)?([\da-f]+)$/i.exec(word)?.[1];
  if (digits?.length === 2 * KEY_BYTES) return Buffer.from(digits, 'hex');
  if (digits === undefined && /^[\w+/-]{43}=?$/.test(word)) return Buffer.from(word, 'base64');
  throw new UsageError(
    `${place}: found ${digits === undefined ? describe(word) : count(digits.length, 'hexadecimal digit')}. ${EXPECTED}`,
  );
}

function describe(word: string): string {
  if (/^[\w+/-]+=*$/.test(word)) return `a word of ${count(word.length, 'character')}`;
  if (/^\w+=/.test(word)) return 'NAME=VALUE instead of only the value';
  return `an invalid character at position ${word.search(/[^\w+/-]/) + 1}`;
}
