// The entry for Node and Bun. The module lies beside this file, and is read when the first database is opened.

import { installPlatform } from '../deployments/platform.js';
import { provideFiles } from '../index.js';
import { server } from './platforms/server.js';

provideFiles({
  whole: () => new URL('../snowglobe_wasm_bg.wasm', import.meta.url),
  code: () => import.meta.url,
});

installPlatform(server);

export * from '../index.js';
