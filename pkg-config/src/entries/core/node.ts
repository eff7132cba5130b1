// The entry for Node and Bun. The module lies beside this file, and is read when the first database is opened.

import { provideFollowers } from '../../api/lazy-modules.js';
import { provideFiles } from './index.js';

provideFiles({
  whole: () => new URL('../snowglobe_core_bg.wasm', import.meta.url),
  code: () => import.meta.url,
});

provideFollowers(() => import('../../api/followers.js'));

export * from './index.js';
