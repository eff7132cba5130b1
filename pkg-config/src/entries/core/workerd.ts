// The entry for Cloudflare Workers and Durable Objects. They may not compile bytes, so the bundler gives them a compiled module.

import { installPlatform } from '../../deployments/platform.js';
import { staticCore } from '../platforms/static-core.js';
import module from '../snowglobe_core_bg.wasm';
import { provideModule } from './index.js';

installPlatform(staticCore);

provideModule(() => module);

export * from './index.js';
