// Reads log values in order, with read-ahead. A quiet shard has thousands of short ones, so latency dominates its restore.

import { type LogHeader, lastGroup } from './headers.js';
import { logKey } from './layout.js';
import type { Timeline } from './timeline.js';
import { ArchiveValue, type DataKeySource } from './value.js';

/** A log's length is unknown until it is read, so a read-ahead requests at most this range. A longer log is read again when it is needed. */
const SHORT_LOG_BYTES = 256 << 10;
/** The size of the window, if the next logs are as long as the last. */
const WINDOW_BYTES = 1 << 20;
/** The window grows from here by one with each short log, so a short log among long ones wastes few calls. */
const INITIAL_WINDOW = 3;

/** It may have batches that are in the base, or beyond the position. */
export interface ArchivedLog {
  readonly key: string;
  readonly first: number;
  readonly last: number;
  readonly body: Uint8Array;
}

export async function* readLogs(
  { bucket, id }: Timeline,
  dataKey: DataKeySource,
  numbers: readonly number[],
): AsyncGenerator<ArchivedLog, undefined> {
  const ahead: Promise<ArchiveValue<LogHeader>>[] = [];
  let windowSize = 0;
  for (const [index, number] of numbers.entries()) {
    const value = await (ahead.shift() ?? ArchiveValue.open<LogHeader>(bucket, logKey(id, number), 'whole'));
    const { key, header, bodyBytes } = value;
    const body = await value.body(dataKey);
    const limit = bodyBytes < SHORT_LOG_BYTES ? Math.min(bucket.concurrentReads, Math.floor(WINDOW_BYTES / bodyBytes)) : 0;
    windowSize = Math.min(Math.max(windowSize + 1, INITIAL_WINDOW), limit);
    for (const next of numbers.slice(index + 1 + ahead.length, index + 1 + windowSize)) {
      const read = ArchiveValue.open<LogHeader>(bucket, logKey(id, next), SHORT_LOG_BYTES);
      // It is reported if the log is needed.
      read.catch(() => {});
      ahead.push(read);
    }
    yield { key, first: header.first, last: lastGroup(header), body };
  }
}
