// The entry for Cloudflare Workers and Durable Objects. They may not compile bytes, so the bundler gives them a compiled module.

import { installPlatform } from '../deployments/platform.js';
import { provideModule } from '../index.js';
import module from '../snowglobe_wasm_bg.wasm';
import { staticFull } from './platforms/static.js';

installPlatform(staticFull);

provideModule(() => module);

export * from '../index.js';
