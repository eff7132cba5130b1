// Without a lock, only a write makes a process the owner.

import { Snowglobe } from 'snowglobe';
import { readerOwnershipTests } from '../../support/reader-ownership.mjs';

async function open(t, options) {
  const db = await Snowglobe.open(options);
  t.after(() => db.close().catch(() => {}));
  return db;
}

readerOwnershipTests(open, open);
