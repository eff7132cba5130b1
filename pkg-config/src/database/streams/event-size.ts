// How many changes fit into one event. Lambda takes events of up to 6 MB, whatever the size of a batch may be.
import type { StreamEventRecord } from '../../base/types/streams.js';

/** Largest event, as JSON. */
export const eventBytesMax = 6 * 1024 * 1024;

/** What a record is in JSON beside its images, at most. */
const recordBytesMax = 1_024;
/** A byte that DynamoDB counts is at most so many in JSON: an empty text under a name of one letter. */
const expansionMax = 16;

const utf8 = new TextEncoder();

/** How many of the first records one event takes: one at least. */
export function recordsThatFit(records: readonly StreamEventRecord[]): number {
  const sizes = records.map((record) => record.dynamodb.SizeBytes);
  const most = sizes.reduce((sum, size) => sum + size * expansionMax + recordBytesMax, 0);
  // To write records as JSON takes as long as to make them; few batches come near the bound.
  if (most <= eventBytesMax) return records.length;
  let bytes = '{"Records":[]}'.length;
  const beyond = records.findIndex((record) => {
    bytes += utf8.encode(JSON.stringify(record)).length + ','.length;
    return bytes > eventBytesMax;
  });
  return beyond === -1 ? records.length : Math.max(beyond, 1);
}
