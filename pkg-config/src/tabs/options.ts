import { shown } from '../base/checks.js';
import type { Settings } from '../options/options.js';
import type { SharedOptions } from '../remote/protocol.js';

/** The options that have to be alike in all tabs. `seed` is what the application has given: otherwise each tab draws its own. */
export function sharedOptions(settings: Settings, seed: number | undefined): SharedOptions {
  const { region, account, history, cluster, durability, clock, encryptionKey } = settings;
  // A function cannot be sent.
  const timed = typeof clock === 'function' ? 'a function' : clock;
  const key = encryptionKey && 'a key';
  const options = { region, account, seed, history, cluster, durability, clock: timed, encryptionKey: key };
  // Nor can a reactive proxy. Objects are compared as JSON anyway.
  const plain = (value: unknown): unknown => (typeof value === 'object' ? JSON.parse(JSON.stringify(value)) : value);
  return Object.fromEntries(Object.entries(options).map(([name, value]) => [name, plain(value)]));
}

/** Says which option is another one at the owner; undefined if none is. */
export function differing(own: SharedOptions, owners: SharedOptions): string | undefined {
  for (const name of Object.keys(own)) {
    if (shown(own[name]) === shown(owners[name])) continue;
    if (name === 'encryptionKey') {
      return 'Another tab has this database open without an encryptionKey. Close that tab: then the database is encrypted when it is opened with a key';
    }
    return `The option ${name} is ${shown(own[name])} here, and ${shown(owners[name])} in the tab that has this database open`;
  }
  return undefined;
}
