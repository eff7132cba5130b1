// The entry for pages, workers, service workers and unknown hosts. When the first database is opened, the module is fetched from beside this file.
// Bundlers that know `new URL(..., import.meta.url)` copy it along. With others, the application serves the file and calls `provideModule`.

import * as archive from '../archive/module.js';
import * as storing from '../database/open-persistent.js';
import { provideFiles } from '../index.js';
import * as regions from '../regions/joined-regions.js';
import * as encryption from '../storage/encryption/encrypted-storage.js';
import * as template from '../template/template.js';
import * as transfers from '../transfers/transfers.js';

storing.provideLazyModules({ storing, regions, encryption, template, transfers, archive });

provideFiles({
  whole: () => new URL('../snowglobe_wasm_bg.wasm', import.meta.url),
  code: () => import.meta.url,
});

export * from '../index.js';
