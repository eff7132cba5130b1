// A forgotten `name` creates an empty database beside the intended one, which looks like data loss.
import { ENTRIES } from '../database/storage/file-names.js';
import { DEFAULT_NAME, databasesIn, isDatabase } from '../hosts/directory/database-names.js';
import type { Folder } from '../hosts/directory/folder.js';

const NAMES_SHOWN = 3;
/** A database is new at every opening until its first write. */
const warned = /* @__PURE__ */ new Set<string>();

/** Warns if either the new database or an existing one has the default name. `isEmpty` recognizes the files of a deleted one. */
export async function warnOfNeighbours(
  { location: { host, root } }: Folder,
  name: string,
  isEmpty: (name: string) => Promise<boolean>,
): Promise<void> {
  const entries = host.paths.join(root, ENTRIES);
  const key = JSON.stringify([root, name]);
  if (warned.has(key) || (name !== DEFAULT_NAME && !isDatabase(host, host.paths.join(entries, DEFAULT_NAME)))) return;
  const shown: string[] = [];
  for (const other of name === DEFAULT_NAME ? databasesIn(host, entries).sort() : [DEFAULT_NAME]) {
    if (other !== name && shown.length < NAMES_SHOWN && !(await isEmpty(other))) shown.push(`"${other}"`);
  }
  if (shown.length === 0) return;
  warned.add(key);
  console.warn(
    `snowglobe: creating the database "${name}" in ${root}, which already has ${shown.join(', ')}. ` +
      `To use an existing database, pass its name as the option name or as --name. The default is "${DEFAULT_NAME}".`,
  );
}
