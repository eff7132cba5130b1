// The entry for pages, workers, service workers and unknown hosts. When the first database is opened, the module is fetched from beside this file.
// Bundlers that know `new URL(..., import.meta.url)` copy it along. With others, the application serves the file and calls `provideModule`.

import { installPlatform } from '../deployments/platform.js';
import { provideFiles } from '../index.js';
import { staticFull } from './platforms/static.js';

installPlatform(staticFull);

provideFiles({
  whole: () => new URL('../snowglobe_wasm_bg.wasm', import.meta.url),
  code: () => import.meta.url,
});

export * from '../index.js';
