// The steps of a schema upgrade, which are the same on every host. The host decides when they run, and holds requests back meanwhile.

import { isPageBuild } from '../base/edition.js';
import type { Backend } from '../database/engine/backend.js';
import type { Engine } from '../database/engine/engine.js';
import { isIncomplete, type SchemaState } from '../database/engine/schema-policy.js';
import { newerVersionError, schemaState, setSchemaState } from '../database/engine/schema-version.js';
import type { StoredEngine } from '../database/engine/stored-format.js';
import type { Lease } from '../database/shared-log/lease.js';
import { forgetReleasedTables } from './held-ttl.js';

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

/** @throws what a step throws; StorageError `newer` */
export async function runUpgrade(steps: UpgradeSteps): Promise<void> {
  const { backend, name, version, lease, upgrade } = steps;
  await backend.control('database.version', [], (session) => checkIncomplete(session.use(schemaState), steps));
  let stopMarking: (() => void) | undefined;
  if (upgrade !== undefined) {
    // An earlier attempt may have deleted a table that it redefines.
    await steps.applyTemplate(true);
    const forgetting = !isPageBuild && forgetReleasedTables(backend);
    if (forgetting) await forgetting;
    backend.check();
    stopMarking = markOnChange(backend, version, lease);
    steps.onMarking?.(stopMarking);
    await upgrade();
  }
  // Marking continues, because a lower version must not sweep the TTL that this enables.
  await steps.applyTemplate(false);
  await storeVersion(backend, name, version);
  stopMarking?.();
}

/** `atomicUpgrade: false`, or a release up to 0.8.0, may have left some items converted. Such steps are idempotent, so they run again. */
function checkIncomplete(stored: SchemaState, { name, version, upgrade, isAtomic }: UpgradeSteps): void {
  if (!isIncomplete(stored) || stored.target > version) return;
  const finding = `database "${name}" has an incomplete upgrade to version ${stored.target}`;
  if (upgrade === undefined)
    throw new Error(`The ${finding}. Pass the upgrade that completes it, or an empty function to accept the data as it is`);
  if (isAtomic) console.warn(`snowglobe: the ${finding}, so upgrade runs on partly converted data`);
}

/** An upgrading tab is the leader or is disconnected, so this never runs elsewhere. */
async function storeVersion(backend: Backend, name: string, version: number): Promise<void> {
  await backend.control('database.flush', [], async (session) => {
    await session.flush();
    session.change((engine) => {
      // An instance of an earlier release takes no lease, and may have upgraded further.
      const stored = schemaState(engine);
      if (stored.target <= version) setSchemaState(engine, { version, target: version });
      else if (isIncomplete(stored)) throw newerVersionError(name, stored, version);
    });
    await session.flush();
  });
}

/**
 * Stores an upgrade's target together with its first change, so that older code is locked out exactly if the data has changed. Listeners
 * run synchronously after each engine call, and commit batches are taken later. Returns the function that stops it.
 */
function markOnChange(backend: Backend, target: number, lease?: Lease): () => void {
  const revisionOf = (engine: Engine): number => (engine as Engine & StoredEngine).revision();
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
  if (!isPageBuild && lease !== undefined) {
    lease.aroundChange = (engine, change) => {
      change();
      [first, revision] = [engine, revisionOf(engine)];
    };
  }
  return backend.onChange(mark, false);
}
