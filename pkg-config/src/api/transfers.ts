import type { Session } from '../database/engine/session.js';
import type { BucketsOption } from '../database/storage/bucket.js';
import type { TransferHost } from '../database/transfers/host.js';
import { lazyModule } from './lazy-modules.js';

export const transferHost = (session: Session, buckets: BucketsOption): TransferHost => ({
  use: (use) => session.use(use),
  useLoaded: (use) => session.useLoaded(use),
  change: (change) => session.change(change),
  putLine: (id, line) => session.putLine(id, line),
  whenReserved: () => session.persistence?.whenReserved?.(),
  now: () => session.clock.now(),
  isOpen: () => session.isOpen,
  buckets,
  openFolder: async (directory) => (await lazyModule('transfers')).FolderBucket.open(directory),
});

/** Runs the exports, imports and bulk operations that a session's engine starts. */
export function runTransfers(session: Session, buckets: BucketsOption): void {
  const run = async (): Promise<void> => {
    const { beginTransfers } = await lazyModule('transfers');
    // An export must not publish unstored writes.
    if (session.isOpen) await session.whenStored('state')?.catch(() => {});
    await session.whenRecovered();
    runTransfers(session, buckets);
    if (!session.isOpen) return;
    await beginTransfers(transferHost(session, buckets));
  };
  session.onTransfer = () => {
    session.onTransfer = undefined;
    void session.track(run());
  };
}
