// Decides whether a Durable Object that has replayed a long journal takes a checkpoint at its first write, so that later loads are faster.

import type { Engine } from '../engine/engine.js';
import { resourcesOf } from '../engine/resources.js';
import { journalValue } from '../storage/keys.js';
import type { Opened } from './fencing.js';

/**
 * Half of the journal's limit, before compression. A checkpoint writes and deletes about 24 rows, and each costs as much as 625 ms of an
 * object's time. So these minimums keep it from adding much to the price of a write.
 */
const BYTES_MIN = 256 * 1024;
const COMMITS_MIN = 32;
/** Each load is billed for reading every value. From this number on, that costs more than the checkpoints. */
const VALUES_MIN = 32;

export function needsEarlyCheckpoint(engine: Engine, database: string, opened: Opened): boolean {
  const checkpointed = opened.checkpoint?.group ?? 0;
  if (opened.journalTail !== undefined || opened.group - checkpointed < COMMITS_MIN) return false;
  const { storedBytes, isStorageFull } = resourcesOf(engine);
  const segmentBytes = (engine.storageStats() as { storedBytes: number }).storedBytes;
  const isLong = opened.journalValues >= VALUES_MIN || storedBytes - segmentBytes >= BYTES_MIN;
  if (isStorageFull || !isLong) return false;
  // Each attempt adds an epoch, so trying at powers of two is an exponential backoff that needs no billed record.
  const values = [...opened.keys].flatMap((key) => journalValue(database, key) ?? []);
  const epochs = new Set(values.filter(({ first }) => first > checkpointed).map(({ term }) => term));
  return Number.isInteger(Math.log2(epochs.size));
}
