// `snowglobe/core` in a Worker. A module whose evaluation is terminated stays broken, so all are evaluated at start-up, outside a request's
// CPU limit. It lacks followers, whose `node:net` would fail a bundler.

import * as termination from '../../database/engine/termination.js';
import * as encryption from '../../database/storage/encryption/encrypted-storage.js';
import * as template from '../../database/template/template.js';
import * as browserStorage from '../../deployments/browser-storage.js';
import * as directory from '../../deployments/directory.js';
import * as jointOpening from '../../deployments/joint-opening.js';
import { object } from '../../deployments/object.js';
import { owner } from '../../deployments/owner.js';
import type { Platform } from '../../deployments/platform.js';
import * as readOnly from '../../deployments/read-only.js';
import { shared } from '../../deployments/shared.js';
import { tabs } from '../../deployments/tabs.js';
import * as postgres from '../../hosts/object-stores/postgres.js';
import * as connection from '../../hosts/remote/connection.js';

// At start-up, so that the deployment fails. No module may use weak references while it is evaluated.
if (typeof WeakRef !== 'function') throw new Error('Snowglobe requires a compatibility_date of 2025-05-05 or later');

export const staticCore: Platform = {
  deployments: {
    owner: async () => owner,
    tabs: async () => tabs,
    object: async () => object,
    shared: async () => shared,
  },
  features: {
    encryption: async () => encryption,
    template: async () => template,
    readOnly: async () => readOnly,
    connection: async () => connection,
    directory: async () => directory,
    browserStorage: async () => browserStorage,
    postgres: async () => postgres,
    jointOpening: async () => jointOpening,
    termination: async () => termination,
  },
};
