// The databases of `Snowglobe.openRegions()`, which share one storage.

import type { Settings, StorageOption } from '../database/options/options.js';
import { release } from '../database/owner/sharing.js';
import { hiddenDatabase } from '../hosts/directory/neighbours.js';
import { isEmpty, openAlone, openStorage } from './owner.js';
import { loadFeature } from './platform.js';

export { openRegions } from '../emulator/regions/joined-regions.js';
export { openAlone };

/** Opens the databases of regions in one storage: a folder can be opened only once, so they share it. */
export async function openTogether(
  settings: Settings,
  names: readonly string[],
  open: (storage: StorageOption) => Promise<void>,
): Promise<void> {
  const { name, storage } = settings;
  if (typeof storage === 'string') {
    await rejectHidden(name, names, async (one) =>
      (await loadFeature('browserStorage')).existsInBrowser({ ...settings, name: one }),
    );
    return open(storage);
  }
  const shared = await openStorage(settings);
  try {
    if (shared === storage)
      await rejectHidden(name, names, async (one) => !(await isEmpty(shared, { ...settings, name: one })));
    await open(shared);
  } finally {
    await release(shared);
  }
}

/**
 * Regions are databases of their own, so new ones would hide an existing database of their name. A `{ directory }` checks that itself.
 *
 * @throws StorageError if the database exists, and none of the regions does
 */
async function rejectHidden(
  name: string,
  regions: readonly string[],
  exists: (name: string) => Promise<boolean>,
): Promise<void> {
  if (!(await exists(name))) return;
  for (const region of regions) if (await exists(region)) return;
  throw hiddenDatabase(name, regions[0]!, 'this storage');
}
