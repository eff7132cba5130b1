// An evicted object leaves its engine in the isolate. Its next instance takes that engine instead of replaying the journal, if the storage
// proves that nothing has changed. Only the recovery is skipped: every other step of the load runs as usual.

import type { Engine } from '../../database/engine/engine.js';
import { type Settings, storedEngineOptions } from '../../database/options/options.js';
import type { StoredDatabase } from '../../database/owner/local-database.js';
import type { Found } from '../../database/owner/recovery.js';
import type { CipherSession } from '../../database/storage/encryption/encrypted-storage.js';
import type { Fingerprint } from './fingerprint.js';
import type { GuardedStorage } from './guarded-storage.js';
import type { Handle, Lease } from './lease.js';
import { track } from './leased-module.js';
import { registry } from './registry.js';

/** Replaces the result of a recovery. */
export interface Continued extends Found {
  readonly cipherSession: CipherSession | undefined;
}

/** The state that the next instance needs besides the engine. It must not refer to the object, its storage or its keys. */
export interface Handover {
  /** See {@link identityOf}. */
  readonly identity: string;
  readonly fingerprint: Fingerprint;
  readonly opened: Omit<Continued, 'engine'>;
}

/** The object, and the options that its engine depends on. Undefined if each instance has to load its own. */
export function identityOf(settings: Settings): string | undefined {
  const { host, encryptionKey, archive } = settings;
  if (host.keepsEngineFor === undefined) return undefined;
  // These two are new in each load.
  const options = { ...storedEngineOptions(settings), seed: undefined, clock: undefined };
  return JSON.stringify([host.keepsEngineFor, options, encryptionKey !== undefined, archive !== undefined]);
}

/** Undefined if the load has found anything that the next one should report or migrate. */
export function handoverOf(identity: string, guard: GuardedStorage, loaded: StoredDatabase): Handover | undefined {
  const { persistence, encryption } = loaded;
  const opened = { ...persistence.opened, engine: undefined, cipherSession: encryption?.session };
  const isClean = !persistence.isLegacy && opened.refused.length === 0 && opened.tornTail === undefined;
  return isClean ? { identity, fingerprint: guard.fingerprint, opened } : undefined;
}

/** Reads the values of a fingerprint again. The guard takes its witnesses from those reads, as it does in a recovery. */
async function isUnchanged(guard: GuardedStorage, kept: Fingerprint): Promise<boolean> {
  const found = guard.fingerprint;
  await guard.list(kept.journalPrefix);
  if (!found.hasSameJournal(kept)) return false;
  await guard.list(kept.rootPrefix);
  for (const key of kept.recordKeys) await guard.get(key);
  return found.hasSameRoots(kept) && found.hasSameRecords(kept);
}

/** Moves the engine of an earlier instance to `lease`, and sets `guard.continued`, unless the database has to be recovered. */
export async function takeKeptEngine(
  identity: string,
  lease: Lease,
  guard: GuardedStorage,
  revoked: () => Error,
): Promise<void> {
  const predecessor = registry.predecessorsOf(lease).find((other) => other.isKept && other.handover?.identity === identity);
  if (predecessor?.handover === undefined || predecessor.terms.module !== lease.terms.module) return;
  const { fingerprint, opened } = predecessor.handover;
  const { usedTick } = predecessor;
  const isUntouched = (): boolean => !registry.check(predecessor) && predecessor.usedTick === usedTick;
  // Listings then begin with the newest value.
  guard.journalAfter = fingerprint.newestKey.slice(0, -1) || undefined;
  if ((await isUnchanged(guard, fingerprint)) && isUntouched() && !lease.isRevoked) {
    const engine = track(predecessor.passTo(lease), lease, revoked) as Engine & Handle;
    registry.revoke(predecessor);
    const [group, journalBytes = 0, journalValues = 0] = engine.detach(Date.now()) ?? [];
    if (group !== undefined) return guard.continueWith({ ...opened, engine, group, journalBytes, journalValues });
    engine.free();
  }
  guard.journalAfter = undefined;
}
