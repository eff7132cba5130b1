// Opens a database with the option `readOnly`.

import { makeClock } from '../base/clock.js';
import { isTrap } from '../base/trap.js';
import { isWorkerd } from '../base/workerd.js';
import { backfilled } from '../database/engine/backfilled.js';
import { type Engine, type EngineModule, engineModule } from '../database/engine/engine.js';
import { newerVersionError, schemaState } from '../database/engine/schema-version.js';
import { Session } from '../database/engine/session.js';
import type { Settings } from '../database/options/options.js';
import { reasonOf } from '../database/owner/driver.js';
import { ReadOnlyPersistence, readOnlyError, supersededError } from '../database/owner/read-only-persistence.js';
import { warnOfFallback } from '../database/owner/recovery.js';
import { withShared } from '../database/owner/sharing.js';
import { StorageEvents } from '../database/owner/storage-events.js';
import { traitsOf } from '../database/owner/storage-traits.js';
import { isInMemory, type OpenDatabase } from './deployment.js';
import { engineJobs } from './jobs.js';
import { formatOf } from './owner.js';
import { missingDatabase, type Recovered, Source } from './source.js';

/** How often an opening starts because a writer has invalidated what it read. */
const ATTEMPTS_MAX = 10;

export async function openReadOnly(settings: Settings): Promise<OpenDatabase> {
  const module = await engineModule();
  if (isInMemory(settings)) throw new TypeError('readOnly cannot be used with a database in memory: set storage');
  if (settings.storage === 'opfs')
    throw new TypeError("readOnly cannot be used with storage: 'opfs', whose file is locked by every reader");
  // The requests of a Worker cannot wait for each other's cache misses.
  const isResident = isWorkerd && traitsOf(settings.storage).deployment !== 'object';
  const cacheBytes = settings.cacheBytes ?? (isResident ? Number.POSITIVE_INFINITY : undefined);
  return withShared(settings.storage, async () => {
    for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt += 1) {
      const opened = await tryOpen(module, await Source.open(formatOf(module), { ...settings, cacheBytes }));
      if (opened !== undefined) return opened;
    }
    throw supersededError(settings.name);
  });
}

/** Returns undefined if a writer has interfered. */
async function tryOpen(module: EngineModule, source: Source): Promise<OpenDatabase | undefined> {
  let found: Recovered | undefined;
  let opened: OpenDatabase | undefined;
  try {
    found = await tryRecover(source);
    if (found !== undefined && source.settings.pinsState) await source.pin();
    if (found !== undefined && (await source.isValid(found))) opened = await start(module, source, found);
    return opened;
  } catch (error) {
    if (isTrap(error)) found = undefined;
    throw error;
  } finally {
    if (opened === undefined) {
      found?.engine.free();
      await source.close();
    }
  }
}

/** Returns undefined instead of a failure that a writer may have caused. */
async function tryRecover(source: Source): Promise<Recovered | undefined> {
  let failure: unknown;
  try {
    const found = await source.recoverChecked();
    if (found !== undefined) return found;
    failure = await missingDatabase(source.settings);
  } catch (error) {
    if (['taken', 'busy'].includes(reasonOf(error))) return undefined;
    if (!['damaged', 'newer', 'key'].includes(reasonOf(error))) throw error;
    failure = error;
  }
  if (await source.isUnchanged()) throw failure;
  return undefined;
}

async function start(module: EngineModule, source: Source, { engine, refused }: Recovered): Promise<OpenDatabase> {
  const { name, seed, clock, host } = source.settings;
  checkVersion(engine, source.settings);
  const journalBytes = source.reads.dropJournal();
  for (const reason of refused) warnOfFallback(name, reason);
  engine.makeReadOnly();
  await backfilled(engine);
  const events = new StorageEvents();
  const persistence = new ReadOnlyPersistence(source, name, engine, refused, engineJobs(host), (event) => events.tell(event));
  const backend = new Session(engine, module, makeClock(clock, engine.now()), { seed, sequence: 0 }, persistence);
  backend.retainInstance();
  return {
    backend,
    events,
    journalBytes,
    encryption: source.encryption,
    changeKey: () => Promise.reject(readOnlyError(name, 'change its key')),
    close: () => backend.close(),
  };
}

function checkVersion(engine: Engine, { name, version }: Settings): void {
  if (version === undefined) return;
  const stored = schemaState(engine);
  if (stored.target > version) throw newerVersionError(name, stored, version);
  if (stored.version < version) throw readOnlyError(name, `upgrade it from version ${stored.version} to ${version}`);
}
