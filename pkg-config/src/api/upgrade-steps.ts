// The steps of a schema upgrade, which are the same on every host. The host decides when they run, and holds requests back meanwhile.

import { isFull } from '../base/storage-error.js';
import type { Backend } from '../database/engine/backend.js';
import type { Engine } from '../database/engine/engine.js';
import { isIncomplete, type SchemaState } from '../database/engine/schema-policy.js';
import { newerVersionError, schemaState, setSchemaState } from '../database/engine/schema-version.js';
import type { Session } from '../database/engine/session.js';
import { noRoomError } from '../database/engine/upgrade-errors.js';
import type { Lease } from '../database/shared-log/lease.js';
import { forgetReleasedTables } from './held-ttl.js';
import { upgradingBackends } from './upgrade-guard.js';

export interface UpgradeSteps {
  readonly backend: Backend;
  readonly name: string;
  readonly version: number;
  readonly lease?: Lease | undefined;
  /** The option `atomicUpgrade`. */
  readonly isAtomic: boolean;
  /** Calls the application's `upgrade`, if it has one. */
  readonly upgrade: (() => unknown) | undefined;
  /** The argument is that of `schemaPolicy()`. */
  applyTemplate(awaitsUpgrade: boolean): Promise<void>;
  /** After a failure, the requests that `upgrade` has not awaited may still change data. So only the host knows when to call `stop`. */
  onMarking?(stop: () => void): void;
}

/**
 * After a failure, the engine may still be in its attempt, and the host has to close or discard it.
 *
 * @throws what a step throws; StorageError; Error if an incomplete upgrade would be skipped
 */
export async function runUpgrade(steps: UpgradeSteps): Promise<void> {
  const { backend, name, version, lease, upgrade } = steps;
  await backend.control('database.version', [], (session) => checkIncomplete(session.use(schemaState), steps));
  if (upgrade === undefined) return steps.applyTemplate(false).then(() => storeVersion(backend, name, version));
  // An earlier attempt may have deleted a table that it redefines.
  await steps.applyTemplate(true);
  const forgetting = forgetReleasedTables(backend);
  if (forgetting) await forgetting;
  const convert = async (owner?: Session): Promise<void> => {
    backend.check();
    // An attempt never stores the mark, but a snapshot from inside it has to show it.
    const stopMarking = markOnChange(backend, version, lease);
    steps.onMarking?.(stopMarking);
    await upgrade();
    // Marking continues, because a lower version must not sweep the TTL that this enables.
    await steps.applyTemplate(false);
    await storeVersion(backend, name, version, owner);
    stopMarking();
  };
  return steps.isAtomic ? inAttempt(backend, convert) : convert();
}

/** A database in memory needs no attempt, because a failed opening loses it. */
async function inAttempt(backend: Backend, convert: (owner: Session) => Promise<void>): Promise<void> {
  let owner: Session | undefined;
  try {
    await backend.control('database.flush', [], async (session) => {
      owner = session;
      await session.whenExecuted();
      await session.persistence?.attempt?.begin();
    });
    upgradingBackends.add(backend);
    await convert(owner!);
  } catch (error) {
    // A step only sees that its requests are unavailable, and may have thrown anything in response.
    const failure = owner?.persistence?.attempt?.failure;
    throw isFull(failure) ? noRoomError(failure) : (failure ?? error);
  } finally {
    upgradingBackends.delete(backend);
  }
}

/** `atomicUpgrade: false`, or a release up to 0.8.0, may have left some items converted. Such steps are idempotent, so they run again. */
function checkIncomplete(stored: SchemaState, { name, version, upgrade, isAtomic }: UpgradeSteps): void {
  if (!isIncomplete(stored) || stored.target > version) return;
  const finding = `database "${name}" has an incomplete upgrade to version ${stored.target}`;
  if (upgrade === undefined)
    throw new Error(`The ${finding}. Pass the upgrade that completes it, or an empty function to accept the data as it is`);
  if (isAtomic) console.warn(`snowglobe: the ${finding}, so upgrade runs on partly converted data`);
}

/** An upgrading tab is the leader or is disconnected, so this never runs elsewhere. `owner` is the session of an attempt. */
async function storeVersion(backend: Backend, name: string, version: number, owner?: Session): Promise<void> {
  await backend.control('database.flush', [], async (session) => {
    // Its successor has none of the attempt's changes.
    owner?.check();
    await session.flush();
    // With simulated latency, a write that `upgrade` has not awaited is still on its way.
    const { lastOrder } = session;
    while (owner?.isWaitingThrough(lastOrder)) await owner.nextTick();
    session.change((engine) => {
      // An instance of an earlier release takes no lease, and may have upgraded further.
      const stored = schemaState(engine);
      if (stored.target <= version) setSchemaState(engine, { version, target: version });
      else if (isIncomplete(stored)) throw newerVersionError(name, stored, version);
    });
    await owner?.persistence?.attempt?.publish();
    await session.flush();
  });
}

/**
 * Stores an upgrade's target together with its first change, so that older code is locked out exactly if the data has changed. Listeners
 * run synchronously after each engine call, and commit batches are taken later. Returns the function that stops it.
 */
function markOnChange(backend: Backend, target: number, lease?: Lease): () => void {
  const revisionOf = (engine: Engine): number => engine.revision();
  let first = backend.session?.engine;
  let revision = backend.session?.use(revisionOf);
  const mark = (): void => {
    const engine = backend.session?.engine;
    if (engine === undefined || backend.hasFailed) return;
    // A shared store or a Durable Object may replace the engine, and execute a request again.
    const isUnchanged = engine === first ? revisionOf(engine) === revision : backend.storageState()?.isSaved;
    if (isUnchanged) return;
    const stored = schemaState(engine);
    if (stored.target < target) setSchemaState(engine, { ...stored, target });
  };
  // A renewal of the lease is no change of the data.
  if (lease !== undefined) {
    lease.aroundChange = (engine, change) => {
      change();
      [first, revision] = [engine, revisionOf(engine)];
    };
  }
  return backend.onChange(mark, false);
}
