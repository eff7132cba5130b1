// The entry for Cloudflare Workers and Durable Objects. They may not compile bytes, so the bundler gives them a compiled module.

import * as lifeCycle from '../../api/life-cycle.js';
import * as storing from '../../api/open-persistent.js';
import * as unowned from '../../api/unowned-module.js';
import * as encryption from '../../database/storage/encryption/encrypted-storage.js';
import * as template from '../../database/template/template.js';
import module from '../snowglobe_core_bg.wasm';
import { provideModule } from './index.js';

// A module whose evaluation is terminated stays broken. So all that a Worker can use are evaluated at start-up, outside a request's CPU limit.
storing.provideLazyModules({ lifeCycle, storing, unowned, encryption, template });

provideModule(() => module);

export * from './index.js';
