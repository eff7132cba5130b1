// Separates the archives of sources that differ only in case, and share a folder because the file system ignores case. Earlier releases wrote
// such folders, and so does a copy from a bucket. Incarnations are unique, so only their listings are ambiguous. The checksum of each
// incarnation's marker covers the exact source.
import { DATABASES, isIncarnation } from '../../database/archive/layout.js';
import { checksumDifference } from '../../database/archive/value.js';
import { objectName } from '../object-stores/object-store.js';
import { exists, namesIn, readFile } from './folder-files.js';
import { type FileSystem, ignoreAbsent } from './folder-host.js';

/** With more, some spelling would too often match the checksum of a damaged marker, or of an archive that was moved to another name. */
const VARIED_LETTERS_MAX = 16;

/** Filters `keys` if they are a listing of a source's incarnations. */
export async function withoutOtherSources(host: FileSystem, root: string, prefix: string, keys: string[]): Promise<string[]> {
  const [, marked, indexed] = /^(?:_databases\/([^_/][^/]*)|([^_/][^/]*)\/index)\/$/.exec(prefix) ?? [];
  const source = marked ?? indexed;
  if (source === undefined || keys.length === 0) return keys;
  const isOwnFolder = (await namesIn(host, marked ? `${root}/${DATABASES}` : root)).includes(objectName(source));
  const ignoresCase = !isOwnFolder || (await exists(host, `${root}/${DATABASES.toUpperCase()}`));
  if (!ignoresCase) return keys;
  const own: string[] = [];
  for (const key of keys) {
    const [incarnation] = key.slice(prefix.length).split('/');
    if (!isIncarnation(incarnation)) continue;
    const markerKey = (spelling: string): string => `${DATABASES}${spelling}/${incarnation}`;
    const marker = await readFile(host, `${root}/${objectName(markerKey(source))}`).catch(ignoreAbsent);
    const isOwn = marker && isWrittenBy(source, (spelling) => checksumDifference(markerKey(spelling), marker));
    if (isOwn ?? isOwnFolder) own.push(key);
  }
  return own;
}

/** False if the source matches in another case, and undefined if it does not match at all. */
function isWrittenBy(source: string, differenceOf: (spelling: string) => number): boolean | undefined {
  const own = differenceOf(source);
  if (own === 0) return true;
  // Capitals and initials come first, because they are the most likely to vary.
  const letters = [...source.matchAll(/[A-Z]|(?<![A-Za-z])[a-z]/g), ...source.matchAll(/(?<=[A-Za-z])[a-z]/g)];
  let differences = [own];
  for (const { index } of letters.slice(0, VARIED_LETTERS_MAX)) {
    const flipped = source.slice(0, index) + String.fromCharCode(source.charCodeAt(index) ^ 0x20) + source.slice(index + 1);
    // A CRC is linear, so each letter changes it independently of the others.
    const change = differenceOf(flipped) ^ own;
    differences = differences.concat(differences.map((difference) => difference ^ change));
  }
  return differences.includes(0) ? false : undefined;
}
