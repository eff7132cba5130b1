// The options on which the handles of a directory must agree.
import { shown } from '../../base/checks.js';
import { whileOwnerStays } from '../../base/transient.js';
import { ARCHIVE_DAYS, type Credentials, type Settings } from '../../database/options/options.js';
import { isStorageAdapter } from '../../database/storage/adapter.js';
import { optionMismatch, sharedOptions } from '../election/options.js';
import type { SharedOptions } from '../remote/protocol.js';
import { digestOf } from './address.js';

function credentialsDigest(credentials: Credentials): string {
  const keys = Object.entries(credentials).map(([id, key]) =>
    JSON.stringify(
      typeof key === 'string' ? [id, key, null, null] : [id, key.secretAccessKey, key.sessionToken, key.principal],
    ),
  );
  return digestOf(keys.sort().join());
}

export function directoryOptions(settings: Settings, seed: number | undefined): SharedOptions {
  const { archive, credentials } = settings;
  return {
    ...sharedOptions(settings, seed),
    archive: archive && {
      storage: isStorageAdapter(archive.storage) ? 'an adapter' : archive.storage,
      days: archive.days ?? ARCHIVE_DAYS,
      intervalMs: archive.intervalMs,
      restoreIfEmpty: archive.restoreIfEmpty,
    },
    credentials: credentials && credentialsDigest(credentials),
  };
}

/** The error for the first option that differs from the owner's; undefined if none does. */
export function directoryMismatch(own: SharedOptions, owner: SharedOptions): Error | undefined {
  if (own['replica'] !== owner['replica']) return optionMismatch(own, owner);
  const name = Object.keys(own).find((option) => shown(own[option]) !== shown(owner[option]));
  if (name === undefined) return undefined;
  const difference =
    name === 'credentials' ? 'has other keys here than' : `is ${shown(own[name])} here, and ${shown(owner[name])}`;
  return whileOwnerStays(new TypeError(`The option ${name} ${difference} in the process that owns this database`));
}
