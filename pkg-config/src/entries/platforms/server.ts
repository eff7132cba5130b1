// `snowglobe` in Node, Bun and Deno.

import type { Platform } from '../../deployments/platform.js';
import { serverCore } from './server-core.js';

export const server: Platform = {
  deployments: serverCore.deployments,
  features: {
    ...serverCore.features,
    transfers: () => import('../../deployments/transfers.js'),
    archive: () => import('../../deployments/archive/archive.js'),
    archiveRestore: () => import('../../deployments/archive/restore.js'),
    regions: () => import('../../deployments/regions.js'),
    salvage: () => import('../../deployments/salvage/salvage.js'),
  },
};
