// The deployments and features of this host's entry. Servers import each part on first use, which keeps their start-up short. Browsers and Workers import
// all parts statically: a service worker has no `import()`, and a failed or terminated one cannot be retried.
//
// A part that uses the platform itself is described by an interface here, because its own type would close an import cycle.

import { missingFeature } from '../base/missing-feature.js';
import type { ArchiveSource } from '../database/archive/local-restore.js';
import type { SalvageReport } from '../database/engine/maintenance.js';
import type { Settings } from '../database/options/options.js';
import type { Opener } from '../emulator/regions/joined-regions.js';
import type { Deployment, OpenDatabase } from './deployment.js';

export interface Features {
  encryption: typeof import('../database/storage/encryption/encrypted-storage.js');
  template: typeof import('../database/template/template.js');
  transfers: typeof import('./transfers.js');
  archive: typeof import('./archive/archive.js');
  archiveRestore: {
    restoreArchived(settings: Settings, seed: number | undefined, source: ArchiveSource): Promise<OpenDatabase>;
  };
  regions: Pick<typeof import('../emulator/regions/joined-regions.js'), 'openRegions'> & Omit<Opener, 'settingsOf'>;
  readOnly: { openReadOnly(settings: Settings): Promise<OpenDatabase> };
  salvage: {
    salvageDatabase(from: Settings, to: Settings): Promise<SalvageReport>;
    salvageInPlace(settings: Settings): Promise<SalvageReport>;
  };
  connection: typeof import('../hosts/remote/connection.js');
  directory: typeof import('./directory.js');
  browserStorage: typeof import('./browser-storage.js');
  postgres: typeof import('../hosts/object-stores/postgres.js');
  jointOpening: typeof import('./joint-opening.js');
  termination: typeof import('../database/engine/termination.js');
}

export interface Platform {
  /** By the names that `selection.ts` chooses. A database in memory needs none. */
  readonly deployments: Readonly<Record<string, () => Promise<Deployment>>>;
  readonly features: { readonly [Name in keyof Features]?: () => Promise<Features[Name]> };
}

export let platform: Platform = { deployments: {}, features: {} };

/** Each entry calls it once. */
export function installPlatform(offered: Platform): void {
  platform = offered;
}

export const loadDeployment = (name: string): Promise<Deployment> =>
  platform.deployments[name]?.() ?? Promise.reject(new TypeError(`${name} requires the entry for Node, Bun or Deno`));

/** `description` names the feature in the error of an entry that lacks it. */
export const loadFeature = <Name extends keyof Features>(name: Name, description: string = name): Promise<Features[Name]> =>
  platform.features[name]?.() ?? Promise.reject(missingFeature(description));
