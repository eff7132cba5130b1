// `Snowglobe.salvage()`: stores the readable data of a damaged database, as a copy or in place.

import { DatabaseClosedError } from '../../base/errors.js';
import { isFull } from '../../base/storage-error.js';
import { isTrap } from '../../base/trap.js';
import { backfilled } from '../../database/engine/backfilled.js';
import { engineModule } from '../../database/engine/engine.js';
import { compact, type SalvageReport, verify } from '../../database/engine/maintenance.js';
import type { StoredFormat } from '../../database/engine/stored-format.js';
import { masterKeys, type Settings } from '../../database/options/options.js';
import type { LocalDatabase, StoredDatabase } from '../../database/owner/local-database.js';
import { isDamage, survey } from '../../database/owner/recovery.js';
import { release, withShared } from '../../database/owner/sharing.js';
import type { StorageAdapter } from '../../database/storage/adapter.js';
import { type OpenDatabase, withSession } from '../deployment.js';
import { encrypted, formatOf, openAlone, openStorage, persist, surveyEmpty, withDeadline, withIndexes } from '../owner.js';
import { deploymentOf } from '../selection.js';
import { shared } from '../shared.js';
import { Source } from '../source.js';
import { Corrections } from './corrections.js';
import { copySegments, correctedSegments, dropDamage, recoverPrefix, SALVAGE_CACHE_BYTES } from './readable-data.js';

/** The copy is committed like a restore, by a single root. */
export async function salvageDatabase(from: Settings, to: Settings): Promise<SalvageReport> {
  return withShared(to.storage, async () => {
    const format = formatOf(await engineModule());
    const corrections = new Corrections(from.name);
    // A resident database would load its segments in each trial recovery.
    const source = await Source.open(format, { ...from, cacheBytes: SALVAGE_CACHE_BYTES, onProgress: undefined }, corrections);
    const report = await storeReadable(format, source, to).finally(() => source.close());
    await finishSalvage(to);
    return { ...report, ...(corrections.repaired.size > 0 && { repaired: [...corrections.repaired] }) };
  });
}

async function withOwner<Result>(settings: Settings, use: (opened: OpenDatabase) => Promise<Result>): Promise<Result> {
  const opened = withSession(await openAlone({ ...settings, isSalvage: true }), settings);
  try {
    return await use(opened);
  } finally {
    await opened.backend.drain(false);
    await opened.close();
  }
}

/** The damaged segments are garbage only for the next owner. */
const finishSalvage = (settings: Settings): Promise<void> =>
  withOwner(settings, async (opened) => compact((await withIndexes(opened, settings)).backend.session!));

/** A single root replaces the damaged segments, so an interruption loses nothing else. The database must be closed. */
export async function salvageInPlace(given: Settings): Promise<SalvageReport> {
  const settings = { ...given, cacheBytes: SALVAGE_CACHE_BYTES, onProgress: undefined, isSalvage: true };
  const salvage = async (): Promise<SalvageReport> => {
    if ((await deploymentOf(settings, 'open')) === shared)
      throw new TypeError('A database in a shared store cannot be salvaged in place: pass another name');
    const repaired = await storeCorrections(settings);
    const problems = await withOwner(settings, async ({ backend: { session } }) => {
      // Afterwards, only the segments around the damage have to be rewritten.
      await compact(session!).catch((error) => (isDamage(error) || isFull(error) ? undefined : Promise.reject(error)));
      return verify(session!);
    });
    const report = { losses: [], skipped: [], ...(repaired.length > 0 && { repaired }) };
    if (problems.length === 0) return report;
    const losses = await dropDamage((await openAlone(settings)) as LocalDatabase & StoredDatabase);
    // The losses are final by now, and have to be reported. The next opening continues the backfills.
    await finishSalvage(settings).catch((error) => console.warn('snowglobe: call compact() to complete the salvage', error));
    return { ...report, losses };
  };
  return withShared(settings.storage, salvage);
}

/** Overwrites the segments in which a flipped bit can be corrected. Returns their keys. */
async function storeCorrections(settings: Settings): Promise<string[]> {
  const { name } = settings;
  const [format, corrections] = [formatOf(await engineModule()), new Corrections(name)];
  const source = await Source.open(format, settings, corrections);
  const corrected = await correctedSegments(source, corrections).finally(() => source.close());
  let storage: StorageAdapter = withDeadline(await openStorage(settings), settings);
  try {
    if (settings.encryptionKey)
      storage = await encrypted(name, masterKeys(settings), storage, await survey(format, storage, name));
    for (const [key, value] of corrected) await storage.put(key, value);
    return [...corrected.keys()];
  } finally {
    await release(storage);
  }
}

async function storeReadable(format: StoredFormat, source: Source, to: Settings): Promise<SalvageReport> {
  const found = await recoverPrefix(source);
  const { engine, damagedJournal } = found;
  let storage: StorageAdapter | undefined;
  let persistence: StoredDatabase['persistence'] | undefined;
  let hasTrapped = false;
  try {
    const adapter = await openStorage(to);
    const timed = withDeadline(adapter, to);
    storage = timed;
    const { empty, ...surveyed } = await surveyEmpty(format, storage, to.name, 'salvage');
    if (to.encryptionKey) storage = await encrypted(to.name, masterKeys(to), storage, surveyed);
    const skipped = await copySegments(source, found, storage, to.name);
    // With a later epoch, no new segment has the name of a copied one.
    const start = { ...empty, term: Math.max(empty.term, found.term), isSnapshot: true, refused: [] };
    persistence = persist(format, to, adapter, timed, storage, await backfilled(engine), start, () => {});
    return { losses: await persistence.salvage(), skipped, ...(damagedJournal !== undefined && { damagedJournal }) };
  } catch (error) {
    hasTrapped = isTrap(error);
    throw error;
  } finally {
    await (persistence?.abandon(new DatabaseClosedError()) ?? (storage && release(storage)));
    if (!hasTrapped) engine.free();
  }
}
