// Resolves `--archive` to a storage.
import { existsSync, statSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import type { StorageAdapter } from 'snowglobe';
import { UsageError } from '../usage.js';
import { openS3 } from './s3.js';

export const DAYS_MAX = 3_650;
export const locationHelp = 'a directory, a file: URL or s3://BUCKET/PREFIX';

/** @throws UsageError */
export async function archiveStorage(location: string | undefined): Promise<{ directory: string } | StorageAdapter> {
  if (!location) throw new UsageError(`--archive is required: ${locationHelp}`);
  // A single letter is a drive on Windows.
  const scheme = /^(file|s3|[a-z][a-z\d+.-]+(?=:\/)):/i.exec(location)?.[1]?.toLowerCase();
  if (scheme === undefined) return directoryAt(location);
  if (scheme === 's3') return openS3(location);
  if (scheme !== 'file')
    throw new UsageError(
      `--archive must be ${locationHelp}. For R2 or another S3-compatible store, use s3:// and set AWS_ENDPOINT_URL_S3`,
    );
  // The URL parser would resolve `file:backup` against the root.
  if (!/^file:\/(?:[^/]|\/(?:localhost)?\/)/i.test(location))
    throw new UsageError('--archive: a file: URL needs an absolute path, as in file:///mnt/archive');
  return directoryAt(fileURLToPath(location));
}

/** For the commands that read an archive. @throws UsageError */
export async function existingArchive(location: string | undefined): ReturnType<typeof archiveStorage> {
  const storage = await archiveStorage(location);
  if ('directory' in storage && !existsSync(storage.directory))
    throw new UsageError(`--archive: directory not found: ${storage.directory}`);
  return storage;
}

function directoryAt(directory: string): { directory: string } {
  if (existsSync(directory) && !statSync(directory).isDirectory())
    throw new UsageError(`--archive: ${directory} is not a directory`);
  return { directory };
}
