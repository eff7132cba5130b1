// `snowglobe/core` for pages and workers: one file without the storages of servers. Only the readers of CloudFormation, Terraform and YAML
// are left to a dynamic import.

import * as encryption from '../../database/storage/encryption/encrypted-storage.js';
import * as browserStorage from '../../deployments/browser-storage.js';
import { owner } from '../../deployments/owner.js';
import { installPlatform } from '../../deployments/platform.js';
import { tabs } from '../../deployments/tabs.js';
import * as connection from '../../hosts/remote/connection.js';
import { provideFiles } from './index.js';

installPlatform({
  deployments: { owner: async () => owner, tabs: async () => tabs },
  features: {
    encryption: async () => encryption,
    connection: async () => connection,
    browserStorage: async () => browserStorage,
    template: () => import('../../database/template/template.js'),
  },
});

provideFiles({
  whole: () => new URL('./snowglobe_core_bg.wasm', import.meta.url),
  code: () => import.meta.url,
});

export * from './index.js';
