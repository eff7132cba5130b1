// The headers of log values and bases. They are a stored format: members may be added, but never changed.

import type { Change, Gap, Progress } from './types.js';

const GAPS_MAX = 8;
export const STEPS_MAX = 16;
/** An overlap of dates up to this length is clock skew. */
export const OVERLAP_MS = 1000;

/** A batch whose time, `to`, is before that of its predecessor, or before a reading of the clock in between. */
export interface ClockStep extends Progress {
  readonly from: number;
  readonly to: number;
}

/** From a commit batch on, a cut must include this revision of that shard. */
type Dependency = readonly [group: number, shard: number, revision: number];

/** It summarizes all earlier values too, so neither a cut nor the next upload reads them. */
export interface LogHeader {
  /** The name of the base from which the batches are contiguous. The first value of a chain stands for that base, and has no body. */
  readonly chain: string;
  readonly first: number;
  /** For each batch, the difference from the one before it. Trailing zeros of `revisions` are omitted. */
  readonly times: readonly number[];
  readonly revisions: readonly number[];
  /** In the order of their batches. */
  readonly needs: readonly Dependency[];
  /** The batches at which a restore into this database begins and ends, alternately. */
  readonly restores: readonly number[];
  /** The first batch with a row. */
  readonly rowsFrom: number | undefined;
  readonly hasCatalog: boolean;
  /** The last earlier value of the chain that `hasCatalog`. */
  readonly catalogLog: number | undefined;
  /** The earliest value with a lock or a decision that is still stored at any batch of this one. */
  readonly pendingLog: number;
  /** Those that are stored after its last batch, each with the value that has written it. */
  readonly pending: Readonly<Record<string, number>>;
  readonly gaps: readonly Gap[];
  /** Whether the last of them directly precedes this value. */
  readonly followsGap: boolean;
  /** Those of this value, after the last {@link STEPS_MAX} earlier ones. Omitted if there are none. */
  readonly steps?: readonly ClockStep[];
  /** Likewise, the steps that were noticed before these batches: `from` the previous batch `to` the first reading. */
  readonly corrections?: readonly ClockStep[];
  /** Set while no batch has changed an item or the schema since a restore created the database. */
  readonly isUnchanged?: true;
  /** The retention period. */
  readonly days: number;
  /** On the host's clock. The other times are on the database's, which may be virtual. */
  readonly uploadedAt?: number;
}

/** The body is the root, and then the catalog. */
export interface BaseHeader {
  readonly generation: number;
  readonly rootBytes: number;
  readonly segments: readonly string[];
}

export const lastGroup = ({ first, times }: LogHeader): number => first + times.length - 1;

const total = (deltas: readonly number[], count: number): number =>
  deltas.slice(0, count).reduce((sum, delta) => sum + delta, 0);

export const timeAt = (header: LogHeader, group = lastGroup(header)): number => total(header.times, group - header.first + 1);

export const revisionAt = (header: LogHeader, group = lastGroup(header)): number =>
  total(header.revisions, group - header.first + 1);

export const isRestoringAt = ({ restores }: LogHeader, group: number): boolean =>
  restores.filter((toggle) => toggle <= group).length % 2 === 1;

/** The batch before the first one from `start` on that is later than `time`. */
export function groupAt({ first, times }: LogHeader, time: number, start = first): number {
  let count = start - first;
  for (let sum = total(times, count); count < times.length && sum + times[count]! <= time; count += 1) sum += times[count]!;
  return first + count - 1;
}

interface NewLog {
  readonly log: number;
  readonly chain: string;
  readonly first: number;
  readonly changes: readonly Change[];
  readonly days: number;
  readonly gap?: Gap | undefined;
  readonly isUnchanged?: boolean | undefined;
}

export function nextHeader(
  previous: LogHeader | undefined,
  { log, chain, first, changes, days, gap, isUnchanged }: NewLog,
): LogHeader {
  // A base describes the whole state.
  const before = previous?.chain === chain ? previous : undefined;
  const needed = new Map(before?.needs.map(([, shard, revision]) => [shard, revision]));
  const needs = [...needed].map(([shard, revision]): Dependency => [0, shard, revision]);
  const pending = new Map(Object.entries(before?.pending ?? {}));
  const pendingLog = [...pending.values()].reduce((least, other) => Math.min(least, other), log);
  const restores = before !== undefined && isRestoringAt(before, first) ? [0] : [];
  const [times, revisions]: [number[], number[]] = [[], []];
  let [time, revision, rowsFrom] = [0, before === undefined ? 0 : revisionAt(before), previous?.rowsFrom];
  const steps = previous?.steps?.slice(-STEPS_MAX) ?? [];
  const corrections = previous?.corrections?.slice(-STEPS_MAX) ?? [];
  for (const change of changes) {
    const group = first + times.length;
    const last = group === first && previous !== undefined ? timeAt(previous) : time;
    const { from, to } = change.reading ?? { from: last, to: last };
    if (change.time < Math.max(last, from)) steps.push({ log, group, from: Math.max(last, from), to: change.time });
    if (to + OVERLAP_MS < last && to < change.time) corrections.push({ log, group, from: last, to });
    times.push(change.time - time);
    const next = Math.max(change.revision ?? 0, revision);
    revisions.push(group === first ? next : next - revision);
    time = change.time;
    revision = next;
    if (change.hasRows) rowsFrom ??= group;
    if (change.isRestoring === (restores.length % 2 === 0)) restores.push(group);
    for (const name in change.needs) {
      const shard = Number(name);
      if (change.needs[shard]! <= (needed.get(shard) ?? -1)) continue;
      needed.set(shard, change.needs[shard]!);
      needs.push([group, shard, change.needs[shard]!]);
    }
    for (const key in change.pending) {
      if (change.pending[key]) pending.set(key, log);
      else pending.delete(key);
    }
  }
  while (revisions.at(-1) === 0) revisions.pop();
  return {
    ...{ chain, first, times, revisions, needs, restores, rowsFrom, pendingLog, days },
    hasCatalog: changes.some((change) => change.hasCatalog),
    catalogLog: before?.hasCatalog ? log - 1 : before?.catalogLog,
    pending: Object.fromEntries(pending),
    gaps: [...(previous?.gaps ?? []), ...(gap ? [gap] : [])].slice(-GAPS_MAX),
    followsGap: gap !== undefined,
    ...(steps.length > 0 && { steps }),
    ...(corrections.length > 0 && { corrections }),
    ...(isUnchanged && { isUnchanged }),
    uploadedAt: Date.now(),
  };
}
