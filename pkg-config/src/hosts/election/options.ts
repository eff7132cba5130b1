import { shown } from '../../base/checks.js';
import { isCore } from '../../base/edition.js';
import { StorageError } from '../../base/storage-error.js';
import { whileOwnerStays } from '../../base/transient.js';
import { replicaMismatch } from '../../database/engine/replica-hooks.js';
import type { DatabaseOptions, Settings } from '../../database/options/options.js';
import type { SharedOptions } from '../remote/protocol.js';

/** The options that must be equal in all tabs. `seed` is the application's option: without it, each tab draws its own. */
export function sharedOptions(settings: Settings, seed: number | undefined): SharedOptions {
  const { region, account, history, cluster, durability, clock, encryptionKey } = settings;
  // A function cannot be sent.
  const sentClock = typeof clock === 'function' ? 'a function' : clock;
  const options = {
    region,
    account,
    seed,
    history,
    cluster,
    durability,
    clock: sentClock,
    encryptionKey: encryptionKey && 'a key',
    ...(settings.replica && { replica: settings.replica.user }),
  };
  // Nor can a reactive proxy. Objects are compared as JSON anyway.
  const plain = (value: unknown): unknown => (typeof value === 'object' ? JSON.parse(JSON.stringify(value)) : value);
  return Object.fromEntries(Object.entries(options).map(([name, value]) => [name, plain(value)]));
}

/** The options of a connected database, which its forks inherit. A clock function is replaced by the real clock. */
export function inheritedOptions({ region, account, history, cluster, clock }: SharedOptions): DatabaseOptions {
  const start = (clock as { virtual?: string | number } | undefined)?.virtual;
  const ownClock = start !== undefined ? { virtual: new Date(start) } : clock === 'virtual' ? clock : 'real';
  return { storage: 'memory', region, account, ...(!isCore && { history, cluster }), clock: ownClock } as DatabaseOptions;
}

export const missingKeyError = () => new StorageError('key', 'the database is encrypted: open it with its encryptionKey');

/** The error for the first option that differs from the leader's; undefined if none does. */
export function optionMismatch(own: SharedOptions, leader: SharedOptions): Error | undefined {
  if (leader['encryptionKey'] !== undefined && own['encryptionKey'] === undefined) return missingKeyError();
  if (leader['replica'] !== own['replica']) return replicaMismatch(leader['replica'], own['replica']);
  const name = Object.keys(own).find((option) => shown(own[option]) !== shown(leader[option]));
  if (name === undefined) return undefined;
  const message =
    name === 'encryptionKey'
      ? 'Another tab has this database open without an encryptionKey. Close that tab, and opening with a key will encrypt the database'
      : `The option ${name} is ${shown(own[name])} here, and ${shown(leader[name])} in the tab that has this database open`;
  return whileOwnerStays(new TypeError(message));
}
