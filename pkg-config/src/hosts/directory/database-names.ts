// Finds the databases of a directory by their folders, without opening them.
import { ENTRIES, nameOf, textOf } from '../../database/storage/file-names.js';
import { deletionKey } from '../../database/storage/keys.js';
import type { FileSystem } from './folder-host.js';

export const DEFAULT_NAME = 'snowglobe';
/** Every commit changes a file in one of these folders of its database. */
export const COMMIT_FOLDERS = ['journal', 'manifest'];
const VALUE_FOLDERS = [...COMMIT_FOLDERS, 'segment', 'page'];

type Files = Pick<FileSystem, 'paths' | 'syncFiles'>;

/** An unreadable folder counts as empty: the opening reports an error that matters. */
function filesIn({ syncFiles }: Files, folder: string): string[] {
  try {
    return syncFiles.readdirSync(folder);
  } catch {
    return [];
  }
}

/** An interrupted deletion leaves its marker, or empty folders. */
function isDatabase(host: Files, folder: string): boolean {
  const { paths, syncFiles } = host;
  const hasCommit = COMMIT_FOLDERS.some((kind) => filesIn(host, paths.join(folder, kind)).length > 0);
  return hasCommit && !syncFiles.existsSync(paths.join(folder, deletionKey('.')));
}

/** It misses a database whose folder has the name that an earlier release gave it. */
export const hasDatabase = (host: Files, directory: string, name: string): boolean =>
  isDatabase(host, host.paths.join(directory, ENTRIES, ...name.split('/').map(nameOf)));

/** A name may have slashes, so databases can be nested. */
export function databasesIn(host: Files, folder: string): string[] {
  const below = (parent: string, skipped: readonly string[]): string[] =>
    filesIn(host, parent).flatMap((file) => {
      const [name, path] = [textOf(file), host.paths.join(parent, file)];
      if (name === undefined || skipped.includes(file)) return [];
      const own = isDatabase(host, path) ? [name] : [];
      return [...own, ...below(path, own.length > 0 ? VALUE_FOLDERS : []).map((rest) => `${name}/${rest}`)];
    });
  return below(folder, []);
}
