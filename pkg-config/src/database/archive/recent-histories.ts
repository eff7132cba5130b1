// Lets a disposable server start from the newest incarnations alone. See "Bounded starts" in docs/internals/archive.md.

import type { MasterKey } from '../storage/encryption/wrapped-key.js';
import type { ArchiveBucket } from './bucket.js';
import { type History, readHistories } from './histories.js';
import { databasesPrefix, isIncarnation } from './layout.js';
import { Timeline } from './timeline.js';
import { type ArchiveId, ROOT_SHARD } from './types.js';

/** Writers and readers of the note `overlap` must agree on it. */
export const RECENT_MAX = 4;
/** Background uploads share a listing for this long. Hiding one takes several starts in sequence. */
const LISTING_MS = 5_000;

/** Whether the start of the newest one has accounted for all earlier incarnations, and nothing has contradicted it since. */
function isSettled(recent: readonly History[]): boolean {
  const newest = recent.at(-1)!;
  const { origin, ending, isComplete } = newest;
  return (
    origin?.kind === 'continued' &&
    origin.start !== undefined &&
    ending === undefined &&
    isComplete &&
    recent.some(({ incarnation }) => incarnation === origin.parent?.incarnation) &&
    recent.every((other) => other === newest || other.ending?.kind === 'continued' || newest.covers(other)) &&
    recent.every(({ notes }) => notes.lastNumber('overlap') < 0)
  );
}

/** A crash loop can push a running server out of the recent incarnations, and that server may be killed before it adds a note. */
async function hasStaleStart({ archive, origin }: History, older: readonly ArchiveId[]): Promise<boolean> {
  const { incarnation, log } = origin!.start!;
  const id = older.find((one) => one.incarnation === incarnation);
  return id !== undefined && !(await new Timeline(archive.bucket, { ...id, shard: ROOT_SHARD }).endsWith(log));
}

/** The histories that decide a start: the recent ones if they are settled, and otherwise all. */
export async function historiesForStart(
  bucket: ArchiveBucket,
  ids: readonly ArchiveId[],
  keys: readonly MasterKey[],
): Promise<History[]> {
  const recent = await readHistories(bucket, ids.slice(-RECENT_MAX), { keys });
  const older = ids.slice(0, -RECENT_MAX);
  const suffices = older.length === 0 || (isSettled(recent) && !(await hasStaleStart(recent.at(-1)!, older)));
  return suffices ? recent : readHistories(bucket, ids, { keys });
}

/** Makes the next start read all histories, if it would otherwise miss one of `active`. `known` includes the newest ones. */
export async function recordOverlap(active: readonly History[], known: readonly History[]): Promise<void> {
  const recent = known.toSorted((a, b) => (a.incarnation < b.incarnation ? -1 : 1)).slice(-RECENT_MAX);
  if (!active.every((history) => recent.includes(history))) await addOverlapNotes(recent);
}

/** Each gets the note, so that it outlasts the removal of one. */
async function addOverlapNotes(recent: readonly History[]): Promise<void> {
  for (const { origin, isErasing, notes } of recent)
    if (origin?.kind === 'continued' && !isErasing && notes.lastNumber('overlap') < 0) await notes.add('overlap', {});
}

/** Records an overlap before a disposable server uploads, because the server may be killed before its next check. */
export class OverlapGuard {
  #listedAt = Number.NaN;
  /** The newest incarnation at the last notes. */
  #noted: string | undefined;

  async beforeUpload(bucket: ArchiveBucket, { source, incarnation: own }: ArchiveId, isAwaited: boolean): Promise<void> {
    const now = Date.now();
    if (!isAwaited && Math.abs(now - this.#listedAt) < LISTING_MS) return;
    const later = (await bucket.names(databasesPrefix(source))).filter((name) => isIncarnation(name) && name > own).sort();
    if (later.length >= RECENT_MAX && later.at(-1) !== this.#noted) {
      const ids = later.slice(-RECENT_MAX).map((incarnation) => ({ source, incarnation }));
      const recent = await readHistories(bucket, ids);
      await addOverlapNotes(recent);
      if (recent.some(({ notes }) => notes.lastNumber('overlap') >= 0)) this.#noted = later.at(-1);
    }
    this.#listedAt = now;
  }
}
