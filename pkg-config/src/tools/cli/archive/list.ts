// `snowglobe archive list`: judges each incarnation from the bucket alone, as a database's own check does.

import { type ArchiveBucket, mapConcurrently } from '../../../database/archive/bucket.js';
import { ignoreDamage, isoTime } from '../../../database/archive/errors.js';
import { type History, readHistories, SHARDS_MAX } from '../../../database/archive/histories.js';
import { dataKeyKey, logKey } from '../../../database/archive/layout.js';
import { hasGrown } from '../../../database/archive/lineage.js';
import { readName } from '../../../database/archive/names.js';
import { rivalsOf, withoutSuperseded } from '../../../database/archive/rivals.js';
import { endOf, lostBackups, OPEN, surveyLog } from '../../../database/archive/survey.js';
import type { ArchiveId, Cut } from '../../../database/archive/types.js';
import { ArchiveValue } from '../../../database/archive/value.js';
import type { MasterKey } from '../../../database/storage/encryption/wrapped-key.js';
import { count } from '../usage.js';

export type Row = Awaited<ReturnType<typeof rowOf>>;

export const UNRESTORABLE = 'the latest state cannot be restored';

/** For the incarnations of one source. */
export async function listRows(
  bucket: ArchiveBucket,
  ids: readonly ArchiveId[],
  keys: readonly MasterKey[] | undefined,
): Promise<Row[]> {
  const all = await readHistories(bucket, ids, { keys });
  const needed = await withoutSuperseded(all);
  return mapConcurrently(all, (history) => rowOf(history, all, !needed.includes(history)));
}

async function surveyShard(history: History, shard: number, start: Cut | undefined) {
  const timeline = history.timeline(shard);
  const { bucket, id } = timeline;
  const log = await timeline.lastLog();
  const { from, losses } = await surveyLog(timeline, start, endOf(log));
  const last = await timeline.lastReadable(0, log);
  const isEncrypted = last && (await ArchiveValue.find(bucket, logKey(id, last.log)))?.isEncrypted;
  const lacksKey = isEncrypted && (await bucket.get(dataKeyKey(id))) === undefined;
  return { losses: lacksKey ? [{ from, to: OPEN }] : losses, uploadedAt: last?.header.uploadedAt ?? 0 };
}

async function conflictsOf(history: History, all: readonly History[]): Promise<string[]> {
  if (history.ending !== undefined) return [];
  // An empty incarnation is a sign of a loss only if it is the newest.
  const rivals = history.hasItems || (history === all.at(-1) && history.isComplete) ? await rivalsOf(history, all) : [];
  const diverged = (await history.notes.read('diverged'))?.header;
  const isStopped = diverged !== undefined && !hasGrown(await history.extent(SHARDS_MAX), diverged.extent);
  return [
    ...rivals.map(({ incarnation }) => `the incarnation ${incarnation} is live too, so the database was lost or runs twice`),
    ...(isStopped ? ['a copy or a rolled-back database has stopped its uploads'] : []),
  ];
}

async function rowOf(history: History, all: readonly History[], isSuperseded: boolean) {
  const { archive, notes, origin, ending } = history;
  const [start, shards, backups] = [await archive.windowStart(), await history.shards(), await archive.backupNames()];
  const window = await archive.window((shard) => history.timeline(shard)).catch(ignoreDamage);
  const surveys = await mapConcurrently(shards, (shard) => surveyShard(history, shard, start));
  const losses = surveys.flatMap((survey) => survey.losses);
  const lost = await lostBackups(archive, backups, ({ shard }) => history.timeline(shard), true);
  const isBroken = losses.some(({ to }) => to === OPEN) && !history.isErasing;
  const critical = [...(isBroken ? [UNRESTORABLE] : []), ...(isSuperseded ? [] : await conflictsOf(history, all))];
  const gaps = [...(window?.gaps ?? []), ...losses].sort((a, b) => a.from - b.from);
  const warnings = [
    ...((window === undefined || !history.isComplete) && !isBroken && !ending ? ['the first upload is incomplete'] : []),
    ...(gaps.length > 0 ? [`the window has ${count(gaps.length, 'gap')}`] : []),
    ...(lost.length > 0 ? [`${count(lost.length, 'backup')} cannot be restored`] : []),
  ];
  const uploadedAt = Math.max(...surveys.map((survey) => survey.uploadedAt));
  return {
    id: archive.id.source,
    name: await readName(archive, notes),
    incarnation: history.incarnation,
    state: ending?.kind ?? 'live',
    ...(isSuperseded && { superseded: true }),
    origin: origin?.kind ?? 'legacy',
    parent: origin?.parent?.incarnation,
    verdict: critical.length > 0 ? 'critical' : warnings.length > 0 ? 'warning' : 'ok',
    problems: [...critical, ...warnings],
    lastUpload: uploadedAt === 0 ? undefined : isoTime(uploadedAt),
    earliest: window && isoTime(window.earliest),
    latest: window && isoTime(window.latest),
    gaps: gaps.map(({ from, to }) => ({ from: isoTime(from), to: isoTime(to === OPEN ? Date.now() : to) })),
    shards: shards.length,
    backups: backups.length,
    destroyed: ending?.kind === 'destroyed' ? isoTime(ending.time) : undefined,
  };
}

/** A tenant may choose its name, which must not control the terminal. */
const quoted = (name: string): string =>
  JSON.stringify(name).replace(/[\p{Cc}\p{Cf}]/gu, (unit) => `\\u{${unit.codePointAt(0)!.toString(16)}}`);

export function rowLines(row: Row): string[] {
  const lines = [
    row.earliest === undefined ? 'not restorable' : `restorable from ${row.earliest} to ${row.latest}`,
    ...row.gaps.map(({ from, to }) => `gap from ${from} to ${to}`),
    row.destroyed !== undefined && `destroyed at ${row.destroyed}`,
    row.name !== undefined && `name: ${row.name === null ? 'encrypted (pass --key-file)' : quoted(row.name)}`,
    `state: ${row.state}${row.parent === undefined ? '' : `; ${row.origin} from ${row.parent}`}`,
    row.superseded && 'unchanged since its restore, and superseded by another live incarnation',
    row.lastUpload !== undefined && `last upload: ${row.lastUpload}`,
    `verdict: ${[row.verdict, ...row.problems].join('; ')}`,
  ];
  const title = `${row.id} (incarnation ${row.incarnation}): ${count(row.shards, 'shard')}, ${count(row.backups, 'backup')}`;
  return [title, ...lines.flatMap((line) => (line ? `  ${line}` : []))];
}
