// The entry for Node and Bun. The module lies beside this file, and is read when the first database is opened.

import { installPlatform } from '../../deployments/platform.js';
import { serverCore } from '../platforms/server-core.js';
import { provideFiles } from './index.js';

provideFiles({
  whole: () => new URL('../snowglobe_core_bg.wasm', import.meta.url),
  code: () => import.meta.url,
});

installPlatform(serverCore);

export * from './index.js';
