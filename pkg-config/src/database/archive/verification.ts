// Reads every value of an archive, and checks that none is missing.

import type { Archive } from './archive.js';
import { mapConcurrently } from './bucket.js';
import { type ArchiveDamage, archiveDamage, ignoreDamage } from './errors.js';
import type { BaseHeader, LogHeader } from './headers.js';
import { archivePrefix, baseKey, databaseKey, dataKeyKey, indexKey, logKey, segmentKey } from './layout.js';
import { type Position, ROOT_SHARD } from './types.js';
import { ArchiveValue } from './value.js';

export interface ArchiveReport {
  readonly values: number;
  /** The length of their bodies. */
  readonly bytes: number;
  readonly problems: readonly ArchiveDamage[];
}

const OWN_KEY = /^(?:(\d+)\/(?:key|(?:log|base|segment|head)\/[0-9a-f-]+)|backup\/.+|window\/[0-9a-f]+|destroyed)$/;

/** Checksums need no key. With one, the values are also authenticated. */
export async function verifyArchive(
  archive: Archive,
  onProgress?: (progress: { done: number; total: number }) => void,
): Promise<ArchiveReport> {
  const { bucket, id } = archive;
  const problems = new Map<string, ArchiveDamage>();
  const report = (error: unknown): undefined => {
    ignoreDamage(error);
    problems.set((error as ArchiveDamage).key, error as ArchiveDamage);
  };
  const names = (await bucket.names(archivePrefix(id))).filter((name) => OWN_KEY.test(name));
  const encrypted = new Set<number>();
  /** By shard, the bases that its log names. */
  const chains = new Map<number, Set<string>>([[ROOT_SHARD, new Set()]]);
  let [done, bytes] = [0, 0];
  const read = async (name: string): Promise<void> => {
    const shard = Number(OWN_KEY.exec(name)![1] ?? ROOT_SHARD);
    // Retention may have deleted it meanwhile.
    const value = await ArchiveValue.find<Partial<LogHeader>>(bucket, archivePrefix(id) + name, 'whole');
    if (value?.isEncrypted) encrypted.add(shard);
    if (value?.header.chain !== undefined) chains.set(shard, (chains.get(shard) ?? new Set<string>()).add(value.header.chain));
    await value?.body(archive.keys.length > 0 ? archive.dataKey(shard) : undefined);
    bytes += value?.bodyBytes ?? 0;
  };
  await mapConcurrently(names, async (name) => {
    await read(name).catch(report);
    onProgress?.({ done: ++done, total: names.length });
  });
  const start = await archive.windowStart();
  const markers = [databaseKey(id), ...[...encrypted].map((shard) => dataKeyKey({ ...id, shard }))];
  for (const shard of new Set([...chains.keys(), ...(await archive.shards())])) {
    markers.push(indexKey({ ...id, shard }));
    const position = start?.positions.find((other) => other.shard === shard);
    await checkShard(archive, shard, position, [...(chains.get(shard) ?? [])], report).catch(report);
  }
  for (const key of markers) {
    const value = await ArchiveValue.open(bucket, key).catch(report);
    await value?.body().catch(report);
  }
  for (const name of await archive.backupNames()) {
    const cut = await archive.backupCut(name).catch(report);
    if (cut !== undefined) await archive.check(cut).catch(report);
  }
  return { values: names.length, bytes, problems: [...problems.values()] };
}

async function checkShard(
  archive: Archive,
  shard: number,
  start: Position | undefined,
  chains: readonly string[],
  report: (error: unknown) => undefined,
): Promise<void> {
  const timeline = archive.timeline(shard);
  const { bucket, id } = timeline;
  const last = await timeline.lastLog();
  const first = await timeline.baseOf(start ?? (await timeline.start(0)) ?? { log: 0, group: 0 });
  const missing = (await timeline.missingLogs(first.log, last)).map((log) => logKey(id, log));
  const stored = new Set(await bucket.names(segmentKey(id, '')));
  const others = (await timeline.bases()).filter(({ startsChain }) => !startsChain).map(({ name }) => name);
  for (const name of [...chains, ...others].filter((base) => base >= first.name)) {
    const base = await ArchiveValue.open<BaseHeader>(bucket, baseKey(id, name)).catch(report);
    for (const segment of base?.header.segments ?? []) if (!stored.has(segment)) missing.push(segmentKey(id, segment));
  }
  for (const key of missing) report(archiveDamage(key, 'missing'));
}
