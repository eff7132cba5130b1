// Detects a copy of a database that lies among the files of another state. See "The close record" in docs/internals/storage.md.
import { StorageError } from '../../base/storage-error.js';
import { closeMarker, journalValue } from '../storage/keys.js';
import type { Found } from './recovery.js';

/** What recovery must find: the generation of the root or 0, the last batch, and the latest writer epoch that has stored anything. */
export type ClosedState = readonly [generation: number, batch: number, epoch: number];

/** The states in which the databases of a directory were closed. */
export interface CloseRecord {
  readonly path: string;
  stateOf(database: string): Promise<ClosedState | undefined>;
}

export interface WritableCloseRecord extends CloseRecord {
  /** For a reader, which may outlive the lock. */
  readonly stored: CloseRecord;
  /** Takes the state of a database that was closed cleanly. It is stored when the lock is released. */
  note(database: string, state: ClosedState): void;
}

/** By adapter. An application's wrapper has none, because it may change the keys. */
export const closeRecords = /* @__PURE__ */ new WeakMap<object, WritableCloseRecord>();

function isClosedState([generation, batch, epoch]: ClosedState, found: Found): boolean {
  const recovered = found.checkpoint?.generation ?? 0;
  if (recovered > generation || found.group > batch || found.writtenTerm > epoch) return false;
  // A fallback from a damaged root has its own warning.
  return recovered === generation ? found.group === batch : found.refused.length > 0;
}

/** Whether any of the state keys was written after `state`. The batch that follows it may have been torn earlier. */
const hasLaterKeys = (database: string, [, batch, epoch]: ClosedState, keys: readonly string[]): boolean =>
  keys.some((key) => {
    const [marker, value] = [closeMarker(key), journalValue(database, key)];
    if (marker !== undefined) return marker.last > batch || marker.term > epoch;
    return value !== undefined && (value.first > batch + 1 || value.term > epoch);
  });

/** `cause` is set if the mixture cannot be recovered, and so has no state to keep. */
function mixedFilesError(database: string, { path }: CloseRecord, cause?: Error): StorageError {
  const remedy =
    cause === undefined
      ? `To keep the state that the files have instead, which is usually the newer one, delete ${path}`
      : `The files cannot be read as they are: ${cause.message}`;
  return new StorageError(
    'damaged',
    `the files of the database "${database}" are not those that it was closed with, as after a backup was copied over its directory. ` +
      `Stop the programs that use the directory, move it aside, and copy the backup into an empty one. ${remedy}`,
    { cause },
  );
}

/**
 * Checks the result of a recovery against the record. A reader has no lock, so the state counts only if it is still recorded afterwards:
 * a writer removes it before its first write. `mayBeMissing` accepts a database of which nothing is left.
 *
 * @throws StorageError `damaged`
 */
export async function recoverClosed<Result extends Found | undefined>(
  record: CloseRecord | undefined,
  database: string,
  recover: () => Promise<Result>,
  stateKeys: () => Promise<readonly string[]>,
  mayBeMissing = false,
): Promise<Result> {
  const state = await record?.stateOf(database);
  if (record === undefined || state === undefined) return recover();
  const isStillRecorded = async (): Promise<boolean> => String(await record.stateOf(database)) === String(state);
  const found = await recover().catch(async (error) => {
    const isMixed = error?.reason === 'damaged' && hasLaterKeys(database, state, await stateKeys().catch(() => []));
    throw isMixed && (await isStillRecorded()) ? mixedFilesError(database, record, error) : error;
  });
  const isExpected = found?.engine === undefined ? mayBeMissing : isClosedState(state, found);
  if (isExpected || !(await isStillRecorded())) return found;
  found?.engine?.free();
  throw mixedFilesError(database, record);
}
