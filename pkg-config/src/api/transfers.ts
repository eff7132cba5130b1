import type { Session } from '../database/engine/session.js';
import type { Settings } from '../database/options/options.js';
import { loadFeature } from '../deployments/platform.js';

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
    const begin = await loadFeature('transfers').then(
      ({ beginTransfers, transferHost }) =>
        () =>
          beginTransfers(transferHost(session, settings)),
      (error) => () => failWaitingTransfers(session, error),
    );
    // An export must not publish unstored writes.
    if (session.isOpen) await session.whenStored('state')?.catch(() => {});
    await session.whenRecovered();
    runTransfers(session, settings);
    if (!session.isOpen) return;
    await begin();
  };
  session.onTransfer = () => {
    session.onTransfer = undefined;
    void session.track(run());
  };
}
