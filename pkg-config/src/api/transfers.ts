import { dateOf } from '../base/clock.js';
import { absolutePath } from '../base/paths.js';
import type { Session } from '../database/engine/session.js';
import type { Settings } from '../database/options/options.js';
import type { TransferHost } from '../database/transfers/host.js';
import { lazyModule } from './lazy-modules.js';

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
  openFolder: async (directory) => (await lazyModule('transfers')).FolderBucket.open(absolutePath(directory, settings.cwd)),
});

/** Fails a job whose script cannot be loaded, as while the package is reinstalled. The next job tries again. */
export function failTransfer(session: Session, id: string, error: unknown): void {
  if (session.isOpen)
    session.change((engine) => engine.endTransfer(id, engine.now(), 0, 0, 0, ['InternalServerError', String(error)]));
}

function failWaitingTransfers(session: Session, error: unknown): void {
  const take = () => session.change((engine) => engine.takeTransfer());
  for (let job = take(); job !== undefined; job = take()) failTransfer(session, job.split(' ')[0]!, error);
}

/** Runs the exports, imports and bulk operations that a session's engine starts. */
export function runTransfers(session: Session, settings: Settings): void {
  const run = async (): Promise<void> => {
    const { beginTransfers } = await lazyModule('transfers').catch((error) => ({
      beginTransfers: () => failWaitingTransfers(session, error),
    }));
    // An export must not publish unstored writes.
    if (session.isOpen) await session.whenStored('state')?.catch(() => {});
    await session.whenRecovered();
    runTransfers(session, settings);
    if (!session.isOpen) return;
    await beginTransfers(transferHost(session, settings));
  };
  session.onTransfer = () => {
    session.onTransfer = undefined;
    void session.track(run());
  };
}
