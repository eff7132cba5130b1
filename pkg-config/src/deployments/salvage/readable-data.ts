// The steps of `Snowglobe.salvage()`: recovers as much of a damaged journal as possible, and copies or replaces the segments.

import { DatabaseClosedError } from '../../base/errors.js';
import { StorageError } from '../../base/storage-error.js';
import { isTrap } from '../../base/trap.js';
import { loaders } from '../../database/engine/loader.js';
import type { SalvageReport } from '../../database/engine/maintenance.js';
import type { StoredDatabase } from '../../database/owner/local-database.js';
import { supersededError } from '../../database/owner/read-only-persistence.js';
import { isDamage } from '../../database/owner/recovery.js';
import type { StorageAdapter, StorageOperation } from '../../database/storage/adapter.js';
import { allSegmentsPrefix, closeMarker, closeMarkerKey, journalPrefix, journalValue } from '../../database/storage/keys.js';
import { deleteKeys, getValue, storedKeys } from '../../database/storage/values.js';
import { missingDatabase, type Recovered, type Source } from '../source.js';
import type { Corrections } from './corrections.js';

export const SALVAGE_CACHE_BYTES = 8 * 1024 * 1024;

/** A recovery with edits. It returns undefined if it finds damage. */
type Trial = (edits: readonly StorageOperation[]) => Promise<Recovered | undefined>;

interface Truncation {
  readonly edits: StorageOperation[];
  /** Whether later values continue the journal after each damaged one. */
  readonly isBridged?: boolean;
}

/** Recovers the longest intact prefix of the journal. `damagedJournal` is the value in which that ends, if it ends early. */
export async function recoverPrefix(source: Source): Promise<Recovered & Pick<SalvageReport, 'damagedJournal'>> {
  try {
    return (await source.recover()) ?? Promise.reject(await missingDatabase(source.settings));
  } catch (error) {
    if (!isDamage(error)) throw error;
    if (!(await source.isUnchanged())) throw supersededError(source.settings.name);
    const unmarked = await withoutEnds(source);
    const recover: Trial = (edits) => source.recover([...unmarked, ...edits]).catch(ignoreDamage);
    let found = unmarked[0] && (await recover([]));
    const { edits, isBridged } = found === undefined ? await truncation(source, recover) : { edits: unmarked };
    // The close markers confirm that only failed attempts were dropped.
    const whole = isBridged && (await source.recover(edits).catch(ignoreDamage));
    if (whole) return whole;
    found ??= edits[0] && (await recover(edits));
    if (found !== undefined && (found.checkpoint !== undefined || found.group > 0))
      return { ...found, damagedJournal: (await valueWithBatch(source, found.group + 1)) ?? edits[0]!.key };
    found?.engine.free();
    throw error;
  }
}

/** The edits after which the close markers require no batch. They still void the writes of fenced owners. */
async function withoutEnds({ format, reads, log, settings: { name } }: Source): Promise<StorageOperation[]> {
  if (log?.closeMarkers.length) return log.closeMarkers.map((key) => ({ key }));
  const markers = (await reads.list(format.manifestPrefix(name))).flatMap((key) => closeMarker(key) ?? []);
  return markers.flatMap(({ key, term, first }) => [
    { key },
    { key: closeMarkerKey(name, term, first, 0), value: new Uint8Array(1) },
  ]);
}

/** A damaged batch at the end of a value looks torn, so it may precede the truncation. */
async function valueWithBatch({ reads, settings: { name } }: Source, batch: number): Promise<string | undefined> {
  const values = (await reads.list(journalPrefix(name))).flatMap((key) => journalValue(name, key) ?? []);
  return values.filter(({ first }) => first <= batch).at(-1)?.key;
}

/** The edits that make the damage look like torn writes. Recovery itself judges each candidate, so this works for all formats and ciphers. */
async function truncation(source: Source, recover: Trial): Promise<Truncation> {
  const { name } = source.settings;
  const edits: StorageOperation[] = [];
  const lastBatch = async (more: StorageOperation[]): Promise<number | undefined> => {
    const found = await recover([...edits, ...more]);
    found?.engine.free();
    return found?.group;
  };
  const recovers = async (more: StorageOperation[]): Promise<boolean> => (await lastBatch(more)) !== undefined;
  const slots = await source.log?.laterSlots();
  let keys = slots ?? inJournalOrder(await source.reads.list(journalPrefix(name)));
  const deleted = (first: number, end?: number): StorageOperation[] => keys.slice(first, end).map((key) => ({ key }));
  do {
    const intact = await greatest(keys.length, (count) => recovers(deleted(count)));
    const key = keys[intact];
    // A slot has only one batch.
    if (key === undefined || slots !== undefined) return { edits: [...edits, ...deleted(intact)] };
    const value = (await source.reads.get(key)) ?? new Uint8Array(0);
    const cutAt = (length: number): StorageOperation => (length === 0 ? { key } : { key, value: value.subarray(0, length) });
    edits.push(cutAt(await greatest(value.length, (length) => recovers([cutAt(length), ...deleted(intact + 1)]))));
    // A failed attempt may hold any bytes. Its retry, or the next owner's first value, begins with the batch that it lacks.
    const next = keys.findIndex((other, at) => at > intact && journalValue(name, other) !== undefined);
    const hasRetry = next >= 0 && journalValue(name, keys[next]!)!.first <= ((await lastBatch(deleted(intact + 1))) ?? 0) + 1;
    if (!hasRetry) return { edits: [...edits, ...deleted(intact + 1)] };
    edits.push(...deleted(intact + 1, next));
    keys = keys.slice(next);
  } while (!(await recovers([])));
  return { edits, isBridged: true };
}

/** Binary search for the greatest number below `limit` that passes, or 0. */
async function greatest(limit: number, passes: (candidate: number) => Promise<boolean>): Promise<number> {
  let [low, high] = [0, limit];
  while (high - low > 1) {
    const middle = Math.floor((low + high) / 2);
    if (await passes(middle)) low = middle;
    else high = middle;
  }
  return low;
}

/** The numbers of parts are not padded. */
function inJournalOrder(keys: readonly string[]): string[] {
  const padded = (key: string): string => key.replace(/\.(\d+)$/, (_, part: string) => `.${part.padStart(10, '0')}`);
  return [...keys].sort((a, b) => (padded(a) < padded(b) ? -1 : 1));
}

function ignoreDamage(error: unknown): undefined {
  if (!isDamage(error)) throw error;
}

/** Copies the segments into the database `name` of `target`. Returns those that could not be read. */
export async function copySegments(
  source: Source,
  found: Recovered,
  target: StorageAdapter,
  name: string,
): Promise<SalvageReport['skipped']> {
  const { segments, settings } = source;
  const skipped: { key: string; error: unknown }[] = [];
  const copied: string[] = [];
  try {
    for (const key of await storedKeys(segments, settings.name, allSegmentsPrefix(settings.name))) {
      const value = await getValue(segments, key).catch((error) => void skipped.push({ key, error }));
      if (value === undefined) continue;
      if (value.length > (target.maxValueBytes ?? value.length)) {
        throw new StorageError(
          'failed',
          `the value "${key}" is too large for the target: salvage into the same kind of storage`,
        );
      }
      copied.push(name + key.slice(settings.name.length));
      await target.put(copied.at(-1)!, value);
    }
    // Segments that a concurrent writer has garbage-collected are not data loss.
    if (!(await source.isValid(found)) || (await source.isSuperseded())) throw supersededError(settings.name);
    return skipped;
  } catch (error) {
    await deleteKeys(target, copied).catch(() => {});
    throw error;
  }
}

/** The values of segments in which a flipped bit was corrected. @throws if the database does not open */
export async function correctedSegments(source: Source, { repaired }: Corrections): Promise<Map<string, Uint8Array>> {
  const found = await source.recover();
  if (found === undefined) throw await missingDatabase(source.settings);
  found.engine.free();
  const { segments, settings } = source;
  const corrected = new Map<string, Uint8Array>();
  for (const key of await storedKeys(segments, settings.name, allSegmentsPrefix(settings.name))) {
    const value = await getValue(segments, key).catch(ignoreDamage);
    if (value !== undefined && repaired.has(key)) corrected.set(key, value);
  }
  return corrected;
}

/** Drops the damaged blocks of a database, and closes it. That is final, so it stops at a read that fails or is not repeatable. */
export async function dropDamage({ engine, persistence }: StoredDatabase): Promise<SalvageReport['losses']> {
  const loader = loaders.get(engine)!;
  const read = loader.source.read.bind(loader.source);
  loader.source.read = async (range) => {
    try {
      const [first, second] = [await read(range), await read(range)];
      if (first.every((byte, at) => byte === second[at])) return first;
      throw new StorageError('failed', 'the storage has returned different bytes for the same read');
    } catch (error) {
      loader.stop(error as Error);
      throw error;
    }
  };
  let hasTrapped = false;
  try {
    return await persistence.salvage();
  } catch (error) {
    hasTrapped = isTrap(error);
    throw error;
  } finally {
    await persistence.abandon(new DatabaseClosedError());
    if (!hasTrapped) engine.free();
  }
}
