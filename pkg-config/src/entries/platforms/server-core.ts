// `snowglobe/core` in Node, Bun and Deno, which import each part on first use.

import type { Platform } from '../../deployments/platform.js';

export const serverCore: Platform = {
  deployments: {
    owner: async () => (await import('../../deployments/owner.js')).owner,
    followers: async () => (await import('../../deployments/followers.js')).followers,
    tabs: async () => (await import('../../deployments/tabs.js')).tabs,
    object: async () => (await import('../../deployments/object.js')).object,
    shared: async () => (await import('../../deployments/shared.js')).shared,
  },
  features: {
    encryption: () => import('../../database/storage/encryption/encrypted-storage.js'),
    template: () => import('../../database/template/template.js'),
    readOnly: () => import('../../deployments/read-only.js'),
    connection: () => import('../../hosts/remote/connection.js'),
    directory: () => import('../../deployments/directory.js'),
    browserStorage: () => import('../../deployments/browser-storage.js'),
    postgres: () => import('../../hosts/object-stores/postgres.js'),
    jointOpening: () => import('../../deployments/joint-opening.js'),
    termination: () => import('../../database/engine/termination.js'),
  },
};
