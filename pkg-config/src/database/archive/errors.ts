// The errors of an archive.

import { serviceException } from '../../base/errors.js';
import { responseMetadata } from '../../base/metadata.js';
import { StorageError } from '../../base/storage-error.js';

/** A value of the archive is missing or damaged. */
export interface ArchiveDamage extends StorageError {
  readonly key: string;
  /** Set by a restore, unless no earlier time can be restored. */
  readonly latestRestorableTime?: Date;
}

export const isoTime = (time: number): string => new Date(time).toISOString();

export const archiveDamage = (key: string, problem: 'missing' | 'damaged'): ArchiveDamage =>
  Object.assign(new StorageError('damaged', `the archive value "${key}" is ${problem}`), { key });

export const isArchiveDamage = (error: unknown): error is ArchiveDamage =>
  error instanceof StorageError && error.reason === 'damaged' && 'key' in error;

export function ignoreDamage(error: unknown): undefined {
  if (!isArchiveDamage(error)) throw error;
}

export function withRestorableTime({ message, key }: ArchiveDamage, time: number | undefined): ArchiveDamage {
  const advice =
    time === undefined
      ? 'No earlier time can be restored'
      : `The latest time that can be restored before it is ${isoTime(time)}`;
  const error = new StorageError('damaged', `${message}. ${advice}`);
  return Object.assign(error, { key }, time !== undefined && { latestRestorableTime: new Date(time) });
}

/** The mark distinguishes it from the loss of a directory's lock, after which an opening with followers starts over. */
export const archiveTaken = (message: string): StorageError =>
  Object.assign(new StorageError('taken', message), { isInArchive: true });

export const archiveConflict = (key: string): StorageError =>
  Object.assign(
    archiveTaken(
      `the archive value "${key}" has commits that this database lacks: its storage was rolled back, or a copy of it uses the same archive`,
    ),
    { key },
  );

export const isArchiveConflict = (error: unknown): error is StorageError =>
  error instanceof StorageError && error.reason === 'taken' && 'key' in error;

const clientError = (name: string, message: string): Error =>
  serviceException({ name, message, status: 400, metadata: responseMetadata(400, 0, 0) });

export const invalidRestoreTime = (message: string): Error => clientError('InvalidRestoreTimeException', message);

export const isInvalidRestoreTime = (error: unknown): boolean => (error as Error).name === 'InvalidRestoreTimeException';

export const noArchive = (source: string, advice = ''): Error =>
  clientError('ResourceNotFoundException', `The archive has no database "${source}"${advice}`);

export const ambiguousSource = (message: string): Error => clientError('ValidationException', message);

export const leftoverNotice = (source: string, leftovers: readonly { readonly incarnation: string }[]): string =>
  `the archive of "${source}" keeps the ancestors of a deleted database, because another directory may still need them: ` +
  `${leftovers.map(({ incarnation }) => incarnation).join(', ')}. ` +
  "After a rehearsal, one of them is production's only archive. To continue from one, run 'snowglobe archive choose --incarnation ID --archive URL'. " +
  "To erase one for good, run 'snowglobe archive remove --incarnation ID'";
