// The envelope of every archive value: a JSON header that is readable without a key, and a body in chunks that can be read by range.
// docs/internals/storage-format.md has the format.

import { joined, viewOf } from '../../base/bytes.js';
import { crc32 } from '../../base/checksum.js';
import { derivedCipher, randomBytes, TAG_BYTES } from '../../base/cipher.js';
import { StorageError } from '../../base/storage-error.js';
import type { ArchiveBucket } from './bucket.js';
import { archiveDamage } from './errors.js';

export const CHUNK_BYTES = 64 * 1024;

const utf8 = new TextEncoder();
const MAGIC = utf8.encode('SNOWARCH');
const VERSION = 1;
const AT = { version: 8, cipher: 9, headerLength: 10, bodyLength: 14, salt: 18, checksum: 34, header: 38 };
const CHECKSUM_BYTES = 4;
/** Covers most headers. */
const FIRST_READ_BYTES = 16 * 1024;
const NO_BYTES: Uint8Array = new Uint8Array(0);

/** How much of a value the first call reads. A number is a length in bytes. */
type FirstRead = 'header' | 'whole' | number;

/** Called only for an encrypted value. */
export type DataKeySource = () => Promise<Uint8Array>;

/** Binds a value to its key. It omits the source, so that an archive can be moved to another name. */
const contextOf = (key: string): Uint8Array => utf8.encode(key.slice(key.indexOf('/')));

const headChecksum = (key: string, head: Uint8Array): number =>
  crc32(head.subarray(AT.header), crc32(head.subarray(0, AT.checksum), crc32(contextOf(key))));

/** Zero if a value without a body was written under this key. Otherwise the XOR of the stored and the expected checksum. */
export const checksumDifference = (key: string, value: Uint8Array): number =>
  value.length < AT.header
    ? -1
    : viewOf(value).getUint32(AT.checksum, true) ^ headChecksum(key, value.subarray(0, -CHECKSUM_BYTES));

/** There is always a first chunk, because it authenticates the header. */
const chunkCount = (bodyBytes: number): number => Math.max(Math.ceil(bodyBytes / CHUNK_BYTES), 1);

/** The nonce and the associated data of a chunk. Each value has its own salt, and so its own subkey. */
function sealing(key: string, head: Uint8Array, index: number): [Uint8Array, Uint8Array] {
  const nonce = new Uint8Array(12);
  viewOf(nonce).setUint32(0, index, true);
  return [nonce, index === 0 ? joined([contextOf(key), head]) : contextOf(key)];
}

export async function encodeValue(key: string, header: object, body = NO_BYTES, dataKey?: Uint8Array): Promise<Uint8Array> {
  const json = utf8.encode(JSON.stringify(header));
  const chunks = chunkCount(body.length);
  let at = AT.header + json.length;
  const value = new Uint8Array(at + body.length + chunks * (CHECKSUM_BYTES + (dataKey ? TAG_BYTES : 0)));
  const [view, head] = [viewOf(value), value.subarray(0, at)];
  value.set([...MAGIC, VERSION, dataKey ? 1 : 0]);
  view.setUint32(AT.headerLength, json.length, true);
  view.setUint32(AT.bodyLength, body.length, true);
  if (dataKey) value.set(randomBytes(AT.checksum - AT.salt), AT.salt);
  value.set(json, AT.header);
  const checksum = headChecksum(key, head);
  view.setUint32(AT.checksum, checksum, true);
  const cipher = dataKey && (await derivedCipher(dataKey, head.subarray(AT.salt, AT.checksum)));
  for (let index = 0; index < chunks; index += 1) {
    const plain = body.subarray(index * CHUNK_BYTES, (index + 1) * CHUNK_BYTES);
    const chunk = cipher ? await cipher.seal(plain, ...sealing(key, head, index)) : plain;
    value.set(chunk, at);
    view.setUint32(at + chunk.length, crc32(chunk, checksum + index), true);
    at += chunk.length + CHECKSUM_BYTES;
  }
  return value;
}

/** A value whose header has been read. Its methods throw `ArchiveDamage`. */
export class ArchiveValue<Header> {
  readonly header: Header;
  readonly isEncrypted: boolean;
  readonly bodyBytes: number;

  /** `start` has the bytes that were read, which may be all. */
  private constructor(
    private readonly bucket: ArchiveBucket,
    readonly key: string,
    private readonly head: Uint8Array,
    private readonly start: Uint8Array,
  ) {
    if (viewOf(head).getUint32(AT.checksum, true) !== headChecksum(key, head)) throw archiveDamage(key, 'damaged');
    if (head[AT.version] !== VERSION || head[AT.cipher]! > 1)
      throw new StorageError('newer', `the archive value "${key}" was written by a newer release of Snowglobe`);
    this.header = JSON.parse(new TextDecoder().decode(head.subarray(AT.header)));
    this.isEncrypted = head[AT.cipher] === 1;
    this.bodyBytes = viewOf(head).getUint32(AT.bodyLength, true);
  }

  /** Undefined if it is missing. */
  static async find<Header>(bucket: ArchiveBucket, key: string, part: FirstRead = 'header') {
    const length = part === 'header' ? FIRST_READ_BYTES : part;
    let start = await (length === 'whole' ? bucket.get(key) : bucket.getRange(key, 0, length));
    if (start === undefined) return undefined;
    const headBytes = AT.header + (start.length < AT.header ? 0 : viewOf(start).getUint32(AT.headerLength, true));
    if (start.length < headBytes && part !== 'whole') start = (await bucket.getRange(key, 0, headBytes)) ?? NO_BYTES;
    if (start.length < headBytes) throw archiveDamage(key, 'damaged');
    return new ArchiveValue<Header>(bucket, key, start.subarray(0, headBytes), start);
  }

  static async open<Header>(bucket: ArchiveBucket, key: string, part?: FirstRead): Promise<ArchiveValue<Header>> {
    return (await ArchiveValue.find<Header>(bucket, key, part)) ?? Promise.reject(archiveDamage(key, 'missing'));
  }

  /** Reads `count` chunks, by default all. Without `dataKey`, it only verifies their checksums, and returns them as stored. */
  async body(dataKey?: DataKeySource, first = 0, count = Number.POSITIVE_INFINITY): Promise<Uint8Array> {
    const { bodyBytes, head, key, start } = this;
    const end = Math.min(first + count, chunkCount(bodyBytes));
    const overhead = CHECKSUM_BYTES + (this.isEncrypted ? TAG_BYTES : 0);
    const offsetOf = (index: number): number => head.length + Math.min(index * CHUNK_BYTES, bodyBytes) + index * overhead;
    const [from, to] = [offsetOf(first), offsetOf(end)];
    if (from >= to) throw archiveDamage(key, 'damaged');
    const stored = to <= start.length ? start.subarray(from, to) : await this.bucket.getRange(key, from, to - from);
    if (stored?.length !== to - from) throw archiveDamage(key, stored === undefined ? 'missing' : 'damaged');
    const cipher = this.isEncrypted && dataKey && (await derivedCipher(await dataKey(), head.subarray(AT.salt, AT.checksum)));
    const checksum = viewOf(head).getUint32(AT.checksum, true);
    const chunks: Uint8Array[] = [];
    for (let index = first; index < end; index += 1) {
      const checksumAt = offsetOf(index + 1) - from - CHECKSUM_BYTES;
      const chunk = stored.subarray(offsetOf(index) - from, checksumAt);
      const isIntact = crc32(chunk, checksum + index) === viewOf(stored).getUint32(checksumAt, true);
      const plain = isIntact && (cipher ? await cipher.open(chunk, ...sealing(key, head, index)) : chunk);
      if (!plain) throw archiveDamage(key, 'damaged');
      chunks.push(plain);
    }
    return joined(chunks);
  }
}
