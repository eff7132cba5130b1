// Stops the uploads of a child after a rollback of the whole database. If the rollback has not changed that child, its own log shows no
// conflict, and it would append a second history to the incarnation. The root witnesses the writes of all shards, so its log does show one.

import { StorageError } from '../../../../base/storage-error.js';
import type { Archive } from '../../../../database/archive/archive.js';
import { archiveConflict } from '../../../../database/archive/errors.js';
import { logKey } from '../../../../database/archive/layout.js';
import type { Session } from '../../../../database/engine/session.js';
import { ROOT } from '../../shard-map.js';
import type { ServiceHost } from '../service.js';
import { decodeJson, NO_BYTES, within } from '../spread/peers.js';
import { poll } from './calls.js';

/** A root that is down must not keep the children from uploading. */
const ROOT_TIMEOUT_MS = 5_000;

/** The response to `archiveProgress`. It is null if only the root was rolled back, because the children then still have the true history. */
type RootProgress = { readonly incarnation: string; readonly log: number | undefined; readonly isStopped: boolean } | null;

export function progressOf(session: Session, incarnation: string): RootProgress {
  if (session.use((engine) => engine.shardHealth())?.rollback !== null) return null;
  const shipper = session.persistence!.shipper!;
  return { incarnation, log: shipper.lastLog, isStopped: shipper.status().isStopped === true };
}

/** Returns whether the root has responded. @throws a conflict if the bucket has commits that the root lacks */
export async function checkRoot(host: ServiceHost, archive: Archive): Promise<boolean> {
  const response = host.callShard(ROOT, 'archiveProgress', NO_BYTES).then(decodeJson<RootProgress>, () => undefined);
  const root = await within(ROOT_TIMEOUT_MS, response, () => undefined);
  if (root?.incarnation !== archive.id.incarnation) return root !== undefined;
  const nextKey = logKey({ ...archive.id, shard: ROOT }, (root.log ?? -1) + 1);
  if (root.isStopped) throw archiveConflict(nextKey);
  if (await archive.timeline(ROOT).endsWith(root.log ?? -1)) return true;
  // The root may have uploaded since its response, and only its journal can tell.
  await poll(host, ROOT, 'archiveUpload').catch((error) => {
    throw error instanceof StorageError && error.reason === 'taken' ? archiveConflict(nextKey) : error;
  });
  return true;
}
