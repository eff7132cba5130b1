// Limits the large uploads of an isolate, whose objects share 128 MB. An object cannot wait for another's promise, so it polls.
import { elapsedMs } from '../../../../base/host-timers.js';
import type { ObjectPauses } from '../../../../hosts/durable-object/pauses.js';

const SLOTS = 2;
const SMALL_BYTES = 128 * 1024;
const POLL_MS = 50;
const RENEWAL_MS = 1_000;
/** An object may be reset without notice. */
const STALE_MS = 5_000;

/** The uploads that run or wait, in the order of their arrival. */
const tickets = new Set<{ renewedAt: number }>();

export async function inUploadSlot(pauses: ObjectPauses, bytes: number, upload: () => Promise<void>): Promise<void> {
  if (bytes <= SMALL_BYTES) return upload();
  const ticket = { renewedAt: 0 };
  const renew = (): number => {
    ticket.renewedAt = elapsedMs();
    for (const other of tickets.add(ticket)) if (ticket.renewedAt - other.renewedAt > STALE_MS) tickets.delete(other);
    return [...tickets].indexOf(ticket);
  };
  let cancelRenewal = (): void => {};
  const keepRenewing = (): void => {
    renew();
    cancelRenewal = pauses.timeout(keepRenewing, RENEWAL_MS);
  };
  try {
    while (renew() >= SLOTS) await pauses.delay(POLL_MS);
    keepRenewing();
    await upload();
  } finally {
    cancelRenewal();
    tickets.delete(ticket);
  }
}
