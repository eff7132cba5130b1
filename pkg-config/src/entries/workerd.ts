// The entry for Cloudflare Workers and Durable Objects. They may not compile bytes, so the bundler gives them a compiled module.

import * as archive from '../api/archive-module.js';
import * as lifeCycle from '../api/life-cycle.js';
import * as storing from '../api/open-persistent.js';
import * as transfers from '../api/transfers-module.js';
import * as unowned from '../api/unowned-module.js';
import * as encryption from '../database/storage/encryption/encrypted-storage.js';
import * as template from '../database/template/template.js';
import * as regions from '../emulator/regions/joined-regions.js';
import { provideModule } from '../index.js';
import module from '../snowglobe_wasm_bg.wasm';

// At start-up, so that the deployment fails. No module may use weak references while it is evaluated.
if (typeof WeakRef !== 'function') throw new Error('Snowglobe requires a compatibility_date of 2025-05-05 or later');

// A module whose evaluation is terminated stays broken. So all that a Worker can use are evaluated at start-up, outside a request's CPU limit.
storing.provideLazyModules({ lifeCycle, storing, unowned, encryption, template, archive, transfers, regions });

provideModule(() => module);

export * from '../index.js';
