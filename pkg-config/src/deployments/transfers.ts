// Connects exports, imports and bulk operations with a session and its buckets.

import { dateOf } from '../base/clock.js';
import { absolutePath } from '../base/paths.js';
import type { Session } from '../database/engine/session.js';
import type { Settings } from '../database/options/options.js';
import type { TransferHost } from '../database/transfers/host.js';
import { FolderBucket } from '../hosts/directory/folder-bucket.js';

export { beginTransfers, runExport } from '../database/transfers/transfers.js';

export const transferHost = (session: Session, settings: Settings): TransferHost => ({
  use: (use) => session.use(use),
  useLoaded: (use) => session.useLoaded(use),
  change: (change) => session.change(change),
  putLine: (id, line) => session.putLine(id, line),
  whenReserved: () => session.persistence?.whenReserved(),
  now: () => dateOf(session.clock),
  isOpen: () => session.isOpen,
  buckets: settings.buckets,
  pauses: session.loader?.pauses,
  openFolder: (directory) => FolderBucket.open(absolutePath(directory, settings.cwd)),
});
