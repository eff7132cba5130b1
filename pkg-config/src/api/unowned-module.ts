// The entry of the lazy module `unowned`: the code that uses a storage without owning it, for shared stores, read-only openings and salvage.

import { isCore } from '../base/edition.js';
import { Corrections } from './correction/corrections.js';
import { copySegments, correctedSegments, dropDamage, recoverPrefix, SALVAGE_CACHE_BYTES } from './salvage.js';
import { Source } from './source.js';

export { hasConditionalWrites, openShared } from '../database/shared-log/open.js';
export { PostgresTable } from '../hosts/object-stores/postgres.js';
export { openReadOnly } from './read-only.js';

export const salvage = isCore
  ? (undefined as never)
  : { Corrections, copySegments, correctedSegments, dropDamage, recoverPrefix, SALVAGE_CACHE_BYTES, Source };
