// The error of a directory that lacks the database of its archive, with the commands that restore it.

import type { StorageError } from '../../base/storage-error.js';
import type { Offer } from '../../database/archive/contenders.js';
import { archiveTaken } from '../../database/archive/errors.js';
import type { ArchiveSettings, Settings } from '../../database/options/options.js';
import { isStorageAdapter } from '../../database/storage/adapter.js';
import { storeIdentity } from '../../hosts/object-stores/object-store.js';

/** An archive as the command line takes it. It has no secret: `S3Storage` rejects a URL with credentials or a query. */
interface Location {
  readonly archive: string;
  readonly variable?: readonly [name: string, value: string];
}

/** What is known about the loss. `snowglobe serve` adds what its flags say. */
export interface Loss {
  readonly name: string;
  readonly offers: readonly Offer[];
  readonly program: readonly string[];
  /** Undefined for an adapter. */
  readonly directory: string | undefined;
  /** Undefined if the command line cannot reach the bucket. */
  readonly location: Location | undefined;
  readonly isEncrypted: boolean;
  readonly keyFile?: string | undefined;
  readonly hasFlags?: boolean;
}

export const isObjectId = (source: string): boolean => /^[\da-f]{64}$/.test(source);

function shellWord(word: string): string {
  if (/^[\w./:=@+-]+$/.test(word)) return word;
  return globalThis.process?.platform === 'win32' ? `"${word}"` : `'${word.replaceAll("'", "'\\''")}'`;
}

/** A separate value that starts with a dash would be taken for a flag. */
const flag = (name: string, value: string): string[] => (value.startsWith('-') ? [`--${name}=${value}`] : [`--${name}`, value]);

/** For each history, a comment and the command that restores it. */
export function commandsFor(offers: readonly Offer[], words: readonly string[], variable?: Location['variable']): string {
  const command = [...(variable ? [`${variable[0]}=${shellWord(variable[1])}`] : []), ...words.map(shellWord)].join(' ');
  return offers.map(({ incarnation, summary }) => `  # ${summary}\n  ${command} --incarnation ${incarnation}`).join('\n');
}

function locationOf(storage: ArchiveSettings['storage']): Location | undefined {
  if (!isStorageAdapter(storage)) return { archive: storage.directory };
  const [, url] = storeIdentity(storage);
  const [, hosted, region] = /^https:\/\/([\w.-]+)\.s3\.([a-z]+-[a-z-]+-\d+)\.amazonaws\.com(?:\.cn)?$/.exec(url) ?? [];
  if (hosted !== undefined) return { archive: `s3://${hosted}`, variable: ['AWS_REGION', region!] };
  const [, endpoint, bucket] = /^(https?:\/\/[^/]+)\/(\w[\w.-]*)$/.exec(url) ?? [];
  return bucket === undefined ? undefined : { archive: `s3://${bucket}`, variable: ['AWS_ENDPOINT_URL_S3', endpoint!] };
}

export const lossOf = ({ name, storage, archive, encryptionKey }: Settings, offers: readonly Offer[]): Loss => ({
  name,
  offers,
  program: ['npx', 'snowglobe'],
  directory: typeof storage === 'object' && !isStorageAdapter(storage) ? storage.directory : undefined,
  location: locationOf(archive!.storage),
  isEncrypted: encryptionKey !== undefined,
});

function restoreAdvice({ name, offers, program, directory, location, isEncrypted, keyFile }: Loss): string {
  const which = offers.length > 1 ? 'one of these' : 'this';
  if (directory === undefined || location === undefined) {
    const calls = offers.map(
      ({ incarnation, summary }) =>
        `  // ${summary}\n  await Snowglobe.restore({ archive: options.archive, incarnation: '${incarnation}' }, options)`,
    );
    return `call ${which} once, with the options of this opening:\n${calls.join('\n')}`;
  }
  const words = [
    ...[...program, 'restore', ...flag('archive', location.archive), ...flag('from', name), ...flag('data', directory)],
    ...(isObjectId(name) ? flag('name', name) : []),
    ...(keyFile === undefined ? [] : flag('key-file', keyFile)),
  ];
  const needs = [
    ...(/^s3:/i.test(location.archive) ? ["the bucket's AWS_ variables"] : []),
    ...(isEncrypted && keyFile === undefined ? ['the key as SNOWGLOBE_ENCRYPTION_KEY'] : []),
  ];
  const environment = needs.length === 0 ? '' : `, with ${needs.join(' and ')} in the environment`;
  return `run ${which}${environment}:\n${commandsFor(offers, words, location.variable)}`;
}

export function lostDatabase(loss: Loss): StorageError {
  const { name, offers, directory = 'the directory', hasFlags } = loss;
  const { incarnation } = offers.at(-1)!;
  const option = hasFlags ? `--archive-replaces ${incarnation}` : `replaces: '${incarnation}' to the option archive`;
  const error = archiveTaken(
    `the database "${name}" is missing in ${directory}, but its archive has items, so no empty one was created. ` +
      `If its disk is not mounted, mount it. If the data is lost, ${restoreAdvice(loss)}\n` +
      `To start an empty database instead, add ${option}. The archived one stays restorable. ` +
      'A second database, such as that of a staging system, needs another name or archive.',
  );
  // An uncaught error would print an enumerable field.
  return Object.defineProperty(error, 'loss', { value: loss });
}
