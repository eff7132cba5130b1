// The root of the bundle of `snowglobe/core` for pages and workers, which lies beside its module. As in browser.ts, storage and encryption
// are imported statically. Only the readers of CloudFormation, Terraform and YAML are left to a dynamic import.

import { provideLazyModules } from '../../api/lazy-modules.js';
import * as storing from '../../api/open-persistent.js';
import * as tabs from '../../api/tabs-module.js';
import * as encryption from '../../database/storage/encryption/encrypted-storage.js';
import { provideFiles } from './index.js';

provideLazyModules({ storing, tabs, encryption });

provideFiles({
  whole: () => new URL('./snowglobe_core_bg.wasm', import.meta.url),
  code: () => import.meta.url,
});

export * from './index.js';
