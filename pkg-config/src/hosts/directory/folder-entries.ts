// The parts of a database directory that both its owner and its readers use.
import { ENTRIES, nameOf, textOf } from '../../database/storage/file-names.js';
import { type FolderHost, ignoreAbsent } from './folder-host.js';

/** The file of a committed batch. */
export const JOURNAL = 'JOURNAL';

export interface BatchJournal {
  readonly put: readonly string[];
  readonly delete: readonly string[];
}

export const entryPath = ({ paths }: FolderHost, root: string, key: string): string =>
  paths.join(root, ENTRIES, ...key.split('/').map(nameOf));

/** The keys that begin with `prefix`, sorted. */
export async function listEntries(
  { files, paths }: Pick<FolderHost, 'files' | 'paths'>,
  prefix: string,
  pathOf: (key: string) => string,
): Promise<string[]> {
  const keys: string[] = [];
  const collect = async (folder: string, parent: string): Promise<void> => {
    for (const entry of (await files.readdir(folder, { withFileTypes: true }).catch(ignoreAbsent)) ?? []) {
      // Undefined for a temporary file, whose name ends in `~`.
      const text = textOf(entry.name);
      if (text === undefined || !(parent + text).startsWith(prefix)) continue;
      if (entry.isDirectory()) await collect(paths.join(folder, entry.name), `${parent}${text}/`);
      else keys.push(parent + text);
    }
  };
  const parent = prefix.slice(0, prefix.lastIndexOf('/') + 1);
  await collect(paths.dirname(pathOf(`${parent}any`)), parent);
  return keys.sort();
}
