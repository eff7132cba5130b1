// A database that could have an archive, but is opened without one.

import { warnOnce } from '../base/warn-once.js';
import type { SessionPersistence } from '../database/engine/session-persistence.js';
import type { Settings } from '../database/options/options.js';
import type { StorageAdapter } from '../database/storage/adapter.js';
import { archiveKey } from '../database/storage/keys.js';
import { getValue } from '../database/storage/values.js';

/** The storages of the databases that could have an archive, and were opened without the option. */
export const unarchived = /* @__PURE__ */ new WeakMap<SessionPersistence['hooks'], StorageAdapter>();

/** For an opening without the option. It is not an error, because that would stop the rollback of a release that has added it. */
export async function warnIfDropped(storage: StorageAdapter, { name }: Settings): Promise<void> {
  // The storage has its own deadline, and the opening does not depend on this read.
  if (!(await getValue(storage, archiveKey(name)).catch(() => {}))) return;
  warnOnce(
    `the database "${name}" had an archive, but is open without it. Its writes are not backed up until it is opened with its archive, ` +
      'which may get a gap. If the application needs none, give it archive: false, or give snowglobe serve --no-archive',
  );
}
