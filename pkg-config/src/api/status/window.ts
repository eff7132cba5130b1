// Combines restorable windows. It uses no wasm, because `connect()` needs it too.

import type { DatabaseStatus, RestorableWindow } from './types.js';

/** Gives a window other ends. Its gaps are clipped, sorted and merged. */
export function within(window: RestorableWindow, from: number, to: number): RestorableWindow {
  const gaps: { from: number; to: number }[] = [];
  for (const gap of window.gaps.filter((one) => one.to > from && one.from <= to).sort((a, b) => a.from - b.from)) {
    const last = gaps.at(-1);
    if (last !== undefined && gap.from <= last.to) last.to = Math.max(last.to, gap.to);
    else gaps.push({ from: Math.max(gap.from, from), to: gap.to });
  }
  return { ...window, from, to, gaps };
}

/** The times that all shards can restore. The root comes first. */
export function commonWindow(statuses: readonly DatabaseStatus[]): RestorableWindow | undefined {
  const root = statuses[0]!.archive;
  if (root === undefined) return undefined;
  const isUnknown = ({ archive, problems }: DatabaseStatus): boolean =>
    archive === undefined
      ? problems.some(({ code }) => /^archive|^unreachable/.test(code))
      : archive.incarnation !== root.incarnation;
  if (statuses.some(isUnknown)) return undefined;
  const windows = statuses.flatMap(({ archive }) => archive ?? []);
  const limits = statuses.flatMap(({ shards }) => shards[0]?.archive?.incompleteFrom ?? []);
  const to = Math.min(Math.max(...windows.map((window) => window.to)), Math.min(...limits) - 1);
  const checkedAt = Math.min(...windows.map((window) => window.checkedAt));
  const gaps = windows.flatMap((window) => window.gaps);
  return to < root.from ? undefined : within({ ...root, checkedAt, gaps }, root.from, to);
}
