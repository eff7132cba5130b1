// A database in memory: one engine, and no storage.

import { backfilled } from '../database/engine/backfilled.js';
import { engineModule } from '../database/engine/engine.js';
import { engineOptions, type Settings } from '../database/options/options.js';
import type { LocalDatabase } from '../database/owner/local-database.js';
import { type Deployment, inMemory, withSession } from './deployment.js';
import { readSnapshot } from './snapshot-reader.js';

export const memory: Deployment = {
  open: async (settings) => withSession(await openInMemory(settings), settings),
  async restore(settings, _seed, source) {
    const module = await engineModule();
    return withSession(inMemory(module, await backfilled(await readSnapshot(module, settings, source))), settings);
  },
  delete: async () => {},
};

/** @throws TypeError if there is an encryption key */
export async function openInMemory(settings: Settings): Promise<LocalDatabase> {
  const module = await engineModule();
  rejectKey(settings);
  return inMemory(module, new module.Engine(engineOptions(settings)));
}

function rejectKey({ encryptionKey }: Settings): void {
  if (encryptionKey === undefined) return;
  throw new TypeError('encryptionKey cannot be used with a database in memory: set storage, or omit the key');
}
