// The entry for pages, workers, service workers and unknown hosts. When the first database is opened, the module is fetched from beside this file.
// Bundlers that know `new URL(..., import.meta.url)` copy it along. With others, the application serves the file and calls `provideModule`.

import * as archive from '../api/archive-module.js';
import * as lifeCycle from '../api/life-cycle.js';
import * as storing from '../api/open-persistent.js';
import * as tabs from '../api/tabs-module.js';
import * as transfers from '../api/transfers-module.js';
import * as unowned from '../api/unowned-module.js';
import * as encryption from '../database/storage/encryption/encrypted-storage.js';
import * as template from '../database/template/template.js';
import * as regions from '../emulator/regions/joined-regions.js';
import { provideFiles } from '../index.js';

storing.provideLazyModules({ lifeCycle, storing, tabs, unowned, regions, encryption, template, transfers, archive });

provideFiles({
  whole: () => new URL('../snowglobe_wasm_bg.wasm', import.meta.url),
  code: () => import.meta.url,
});

export * from '../index.js';
