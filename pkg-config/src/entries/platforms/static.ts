// `snowglobe` in browsers and Workers.

import * as archive from '../../deployments/archive/archive.js';
import * as archiveRestore from '../../deployments/archive/restore.js';
import type { Platform } from '../../deployments/platform.js';
import * as regions from '../../deployments/regions.js';
import * as salvage from '../../deployments/salvage/salvage.js';
import * as transfers from '../../deployments/transfers.js';
import { staticCore } from './static-core.js';

export const staticFull: Platform = {
  deployments: staticCore.deployments,
  features: {
    ...staticCore.features,
    transfers: async () => transfers,
    archive: async () => archive,
    archiveRestore: async () => archiveRestore,
    regions: async () => regions,
    salvage: async () => salvage,
  },
};
