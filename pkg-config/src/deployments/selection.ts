// Selects the deployment that the settings ask for.

import { type Settings, unsupportedArchive } from '../database/options/options.js';
import { traitsOf } from '../database/owner/storage-traits.js';
import { isStorageAdapter } from '../database/storage/adapter.js';
import { hostLocks } from '../hosts/remote/web-lock.js';
import { type Deployment, isInMemory, type OpenDatabase } from './deployment.js';
import { Location } from './locations.js';
import { memory } from './memory.js';
import { loadDeployment, loadFeature, platform } from './platform.js';

type Purpose = 'open' | 'restore' | 'delete';

const hasTabs = (storage: string): boolean =>
  'BroadcastChannel' in globalThis && (storage === 'opfs' ? hostLocks() !== undefined : 'indexedDB' in globalThis);

/** The name of the deployment in the platform, as far as it is known without I/O. */
function candidateOf(settings: Settings, purpose: Purpose): string {
  const { storage } = settings;
  if (settings.followers) return 'followers';
  if (typeof storage === 'string') return purpose === 'delete' || hasTabs(storage) ? 'tabs' : 'owner';
  if (settings.replica || !isStorageAdapter(storage)) return 'owner';
  const { deployment, archive } = traitsOf(storage);
  if (settings.archive && archive === undefined && purpose !== 'delete') throw unsupportedArchive();
  const name = deployment ?? (typeof storage.create === 'function' ? 'shared' : 'owner');
  // Core's page has only a single owner for adapters.
  return name in platform.deployments ? name : 'owner';
}

export async function deploymentOf(settings: Settings, purpose: Purpose): Promise<Deployment> {
  if (isInMemory(settings)) return memory;
  const candidate = await loadDeployment(candidateOf(settings, purpose));
  if (purpose === 'delete' || candidate.accepts === undefined) return candidate;
  return (await candidate.accepts(settings, purpose === 'restore')) ? candidate : loadDeployment('owner');
}

/** @throws Error if this host has no storage of the requested kind, or if the stored data cannot be read */
export async function openDatabase(settings: Settings, seed: number | undefined): Promise<OpenDatabase> {
  try {
    if (settings.readOnly)
      return await (await loadFeature('readOnly', 'readOnly in its build for browsers')).openReadOnly(settings);
    return await (await deploymentOf(settings, 'open')).open(settings, seed);
  } catch (error) {
    const mayBeMisnamed =
      Object(error).reason === 'busy' && typeof settings.storage === 'object' && !isStorageAdapter(settings.storage);
    // The remedies for a lock would lead to the same mistake.
    throw (mayBeMisnamed && (await (await loadFeature('directory')).wrongName(settings))) || error;
  }
}

/** It takes its turn among the openings of the same database, in call order. */
export function deleteDatabase(settings: Settings): Promise<void> {
  return Location.use(settings, true, (location) => {
    const remove = async () =>
      (await deploymentOf(settings, 'delete')).delete(settings, async () => location?.closeOutdated(null));
    return location?.deleting(remove) ?? remove();
  });
}
