// Imports are real I/O, which simulated time does not wait for.

import { ID_TABLE } from '../../support/storage.mjs';
import { host } from '../model/host.mjs';

/** Makes the package import its code for storages, encryption and shared stores, which a read-only opening also uses. */
export async function preload({ MemoryStorage, Snowglobe }) {
  const options = { storage: new MemoryStorage(), encryptionKey: new Uint8Array(32), template: ID_TABLE };
  for (const readOnly of [false, true]) await host.until(Snowglobe.open({ ...options, readOnly }).then((db) => db.close()));
}
