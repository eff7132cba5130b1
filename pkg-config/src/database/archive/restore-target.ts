// The engine's operations for restore jobs: see src/database/restore.rs. Each is idempotent, and is acknowledged like a write.
import { joined } from '../../base/bytes.js';
import { StorageError } from '../../base/storage-error.js';
import { Pending } from '../engine/pending.js';
import type { Session } from '../engine/session.js';

const ROWS = 1100;
const COMMAND = 1101;
const COMMANDS = { beginDatabase: 0, beginTable: 1, finish: 2, discard: 3 };

async function execute(session: Session, operation: number, job: number, ...parts: Uint8Array[]): Promise<void> {
  const id = Uint8Array.of(job, job >>> 8, job >>> 16, job >>> 24);
  const result = session.executeOnce(operation, joined([id, ...parts]), { read: () => undefined });
  if (result instanceof Pending) await result.promise();
}

export const command = (
  session: Session,
  job: number,
  name: keyof typeof COMMANDS,
  ...definitions: Uint8Array[]
): Promise<void> => execute(session, COMMAND, job, Uint8Array.of(COMMANDS[name]), ...definitions);

/** No request is in flight when it settles, so none can follow those of the next piece. */
export async function writePiece(session: Session, job: number, piece: Uint8Array): Promise<void> {
  const bounds = session.use((engine) => engine.restoreBounds(piece));
  if (bounds === undefined) throw new StorageError('damaged', 'the archive has rows that cannot be decoded');
  const writes = [...bounds.subarray(1)].map((end, at) => execute(session, ROWS, job, piece.subarray(bounds[at], end)));
  await Promise.allSettled(writes);
  await Promise.all(writes);
}
