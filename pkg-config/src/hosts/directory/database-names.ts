// Finds the databases of a directory by their folders, without opening them.
import { textOf } from '../../database/storage/file-names.js';
import type { FileSystem } from './folder-host.js';

export const DEFAULT_NAME = 'snowglobe';
/** Every commit changes a file in one of these folders of its database. */
export const COMMIT_FOLDERS = ['journal', 'manifest'];

type Files = Pick<FileSystem, 'paths' | 'syncFiles'>;

export const isDatabase = ({ paths, syncFiles }: Files, folder: string): boolean =>
  COMMIT_FOLDERS.some((kind) => syncFiles.existsSync(paths.join(folder, kind)));

/** A name may have slashes, so databases can be nested. An unreadable folder has none: the opening reports an error that matters. */
export function databasesIn(host: Files, folder: string): string[] {
  try {
    return host.syncFiles.readdirSync(folder).flatMap((file) => {
      const [name, path] = [textOf(file), host.paths.join(folder, file)];
      if (name === undefined) return [];
      return isDatabase(host, path) ? [name] : databasesIn(host, path).map((rest) => `${name}/${rest}`);
    });
  } catch {
    return [];
  }
}
