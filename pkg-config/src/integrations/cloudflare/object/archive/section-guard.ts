// Rejects the uploads that cannot work inside one of the application's critical sections.
import { StorageError } from '../../../../base/storage-error.js';
import type { Shipping } from '../../../../database/engine/shipping.js';
import { sectionListeners } from '../critical-sections.js';
import type { ServiceHost } from '../service.js';

/** The state at the opening of a section. */
interface Section {
  readonly isTransaction: boolean;
  /** Whether an upload or a check was in flight. It cannot continue before the section ends. */
  readonly isBusy: boolean;
  readonly shipper: Shipping | undefined;
  readonly storedBatch: number | undefined;
}

const rejected = (reason: string): StorageError =>
  new StorageError('busy', `${reason}. Call flushArchive() and CreateBackup outside transaction() and blockConcurrencyWhile()`);

export class SectionGuard {
  readonly #open = new Set<Section>();

  constructor(
    { ctx, waker }: ServiceHost,
    private readonly currentShipper: () => Shipping | undefined,
  ) {
    sectionListeners.set(ctx.storage, (isTransaction) => {
      const shipper = currentShipper();
      const isBusy = [...waker.jobs.all].some(({ kind, running }) => running && ['upload', 'archiveCheck'].includes(kind.name));
      const section = { isTransaction, isBusy, shipper, storedBatch: shipper?.storedBatch };
      this.#open.add(section);
      return () => void this.#open.delete(section);
    });
  }

  /** @throws StorageError `busy` if an upload would wait forever, or publish writes that may be rolled back */
  check(): void {
    const current = this.currentShipper();
    for (const { isTransaction, isBusy, shipper, storedBatch } of this.#open) {
      if (isBusy) throw rejected('an upload that began outside this critical section cannot continue within it');
      // After a reload, the batches of the transaction are not known.
      if (isTransaction && (current !== shipper || current?.storedBatch !== storedBatch))
        throw rejected('the writes of an open transaction cannot be archived');
    }
  }
}
