// `GET /_snowglobe/buckets` of `snowglobe serve`: which buckets there are, and `GET /_snowglobe/buckets/NAME?prefix=...`: what an import would
// read. The console asks for both before somebody begins a job. They only read.
import { joined } from '../../base/bytes.js';
import { decompress } from '../../base/formats/compression.js';
import { detectBinaryFormat } from '../../base/formats/text.js';
import { chunksOf, isInvalidObject } from '../../database/transfers/objects.js';
import { FolderBucket } from '../../hosts/directory/folder-bucket.js';
import { type BodyReply, json } from './messages.js';

export const bucketsPath = '/_snowglobe/buckets';

/** The folders that `--buckets` names. */
export interface ServedBuckets {
  /** The folder that they are in, as it was given. */
  readonly folder: string;
  names(): Promise<string[]>;
  /** The folder of a bucket; undefined if there is none. */
  find(name: string): string | undefined;
}

/** So many objects are named. */
const NAMED_MAX = 1_000;
/** The length of an object's preview. */
const SHOWN_BYTES = 64 * 1_024;

/** Answers a request for a path that begins with {@link bucketsPath}. */
export async function answerBuckets(buckets: ServedBuckets | undefined, url: string): Promise<BodyReply> {
  const { pathname, searchParams } = new URL(url, 'http://local');
  // No bucket's name has a character that would be encoded.
  const name = pathname.slice(bucketsPath.length + 1);
  if (name === '') {
    const value = buckets === undefined ? {} : { folder: buckets.folder, names: await buckets.names() };
    return json(200, value);
  }
  const directory = buckets?.find(name);
  if (directory === undefined) return json(404, { message: `Bucket ${name} does not exist` });
  return json(200, await shown(await FolderBucket.open(directory), searchParams.get('prefix') ?? ''));
}

/** The objects below a prefix, and how the first one begins that has something in it. */
async function shown(bucket: FolderBucket, prefix: string): Promise<object> {
  const keys = await bucket.list(prefix);
  const objects = { count: keys.length, keys: keys.slice(0, NAMED_MAX) };
  for (const key of objects.keys) {
    const object = await bucket.get(key);
    const packed = object && (await beginningOf(chunksOf(object)));
    if (packed === undefined || packed.length === 0) continue;
    const compression = detectBinaryFormat(packed)?.compression ?? 'NONE';
    try {
      // The first bytes may not hold a whole compressed block, so the object is read again.
      const bytes = await beginningOf(decompress(chunksOf((await bucket.get(key)) ?? packed), compression));
      return { ...objects, first: { key, compression, text: new TextDecoder().decode(bytes, { stream: true }) } };
    } catch (error) {
      if (!isInvalidObject(error)) throw error;
      return { ...objects, first: { key, compression, text: '', error: error.message } };
    }
  }
  return objects;
}

/** The first bytes of what comes in pieces. What is cut off cannot be decompressed to its end, and what came before is good all the same. */
async function beginningOf(pieces: AsyncIterable<Uint8Array>): Promise<Uint8Array> {
  const found: Uint8Array[] = [];
  let length = 0;
  try {
    for await (const piece of pieces) {
      found.push(piece);
      length += piece.length;
      if (length >= SHOWN_BYTES) break;
    }
  } catch (error) {
    if (found.length === 0) throw error;
  }
  return joined(found).subarray(0, SHOWN_BYTES);
}
