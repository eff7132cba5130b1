// The parts of a database directory that both its owner and its readers use.
import { differInCase, ENTRIES, mayKeepCapitals, nameOf, textOf } from '../../database/storage/file-names.js';
import { listFiles } from './folder-files.js';
import { type FileSystem, ignoreAbsent } from './folder-host.js';

/** The file of a committed batch. */
export const JOURNAL = 'JOURNAL';
/** The file of a batch that may not be committed yet, and otherwise the close record. */
export const DRAFT = 'JOURNAL.new';

export interface BatchJournal {
  readonly put: readonly string[];
  readonly delete: readonly string[];
}

/** @throws Error if the path would be that of another key */
export function entryPath({ paths, syncFiles }: FileSystem, root: string, key: string): string {
  const names = key.split('/').map(nameOf);
  const has = (...parts: string[]): boolean => syncFiles.existsSync(paths.join(...parts));
  for (const [at, name] of names.entries()) {
    if (!mayKeepCapitals(name) || !has(root, ENTRIES.toUpperCase())) continue;
    const folder = paths.join(root, ENTRIES, ...names.slice(0, at));
    if (has(folder, name) && syncFiles.readdirSync(folder).some((other) => differInCase(name, other)))
      throw new Error(
        `"${textOf(name)}" differs from a stored name only in case, and is too long to be escaped: use a shorter name`,
      );
  }
  return paths.join(root, ENTRIES, ...names);
}

/** The keys that begin with `prefix`, sorted. It skips temporary files, whose names end in `~`. */
export async function listEntries(host: FileSystem, prefix: string, pathOf: (key: string) => string): Promise<string[]> {
  const parent = prefix.slice(0, prefix.lastIndexOf('/') + 1);
  const folder = host.paths.dirname(pathOf(`${parent}any`));
  const found = await listFiles(host, folder, prefix.slice(parent.length), textOf).catch(ignoreAbsent);
  return Array.from(found?.keys() ?? [], (key) => parent + key).sort();
}
