// The seeded entries of the data sets. LZ4 cannot compress their values.

import { createCipheriv, createHash } from 'node:crypto';

export const MB = 2 ** 20;
export const DATA_SETS = {
  kv: { title: '`openKv()`', megabytes: 500, valueBytes: 4096 },
  gsi: { title: 'Two GSIs', megabytes: 100, valueBytes: 1024 },
};
export const CLEANUPS = ['first-cleanup', 'second-cleanup'];
const REQUEST_BYTES = 100 * 1024;
const LOAD_BATCH_MB = 2;
/** Enough that one is near the end of each tree. */
const MARKERS = 32;

function randomBytesOf(seed) {
  const cipher = createCipheriv('aes-256-ctr', createHash('sha256').update(seed).digest(), Buffer.alloc(16));
  return (length) => cipher.update(Buffer.alloc(length));
}

export const keyOf = (index) => `items/${index}`;
export const countOf = (dataSet, megabytes) => Math.ceil((megabytes * MB) / DATA_SETS[dataSet].valueBytes);

function* batches(dataSet, megabytes, size, random, indexOf) {
  const count = countOf(dataSet, megabytes);
  const value = () => random(DATA_SETS[dataSet].valueBytes * 0.75).toString('base64');
  for (let first = 0; first < count; first += size) {
    yield Array.from({ length: Math.min(size, count - first) }, (_, at) => [keyOf(indexOf(first + at)), value()]);
  }
}

/** The entries that are deleted before `cleanup`. Only their values contain `text`. */
export function markersOf(cleanup) {
  const random = randomBytesOf(cleanup);
  const string = () => random(24).toString('base64');
  const text = string();
  return { text, entries: Array.from({ length: MARKERS }, (_, at) => [`${cleanup}/${at}`, string() + text + string()]) };
}

export function* loadBatches({ dataSet, megabytes }) {
  yield CLEANUPS.flatMap((cleanup) => markersOf(cleanup).entries);
  yield* batches(dataSet, megabytes, countOf(dataSet, LOAD_BATCH_MB), randomBytesOf('load'), (index) => index);
}

export function overwriteBatches({ dataSet, megabytes, overwriteMb }) {
  const random = randomBytesOf('overwrites');
  const size = REQUEST_BYTES / DATA_SETS[dataSet].valueBytes;
  return batches(dataSet, overwriteMb, size, random, () => random(4).readUInt32LE() % countOf(dataSet, megabytes));
}
