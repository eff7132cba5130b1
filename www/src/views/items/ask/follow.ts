// Keeps the grid current while applications write to the table.
import { effect, signal, untracked } from '@preact/signals';
import { backend } from '../../../state/connection.js';
import { polls } from '../../../state/follow.js';
import { recall, remember } from '../../../state/memory.js';
import { frame } from '../../../state/region.js';
import { tableNamed } from '../../../state/tables.js';
import type { Answer } from './answer.js';

const KEY = 'snowglobe.auto-refresh';
/** The shortest pause between refreshes. After a slow one, the pause is a multiple of its duration. */
const PAUSE_MS = 500;
const PAUSE_FACTOR = 4;

export const isAutoRefreshing = signal(recall(KEY) !== 'off');
effect(() => remember(KEY, isAutoRefreshing.value ? 'on' : 'off'));

/** A number that changes with every write to a table or its indexes; undefined until the region has reported. */
export function versionOf(name: string): number | undefined {
  // A polled database has no such number. Its size changes with most writes, and each poll refreshes the grid for the others.
  if (backend.value?.features.unmeteredReads && !backend.value.features.cluster) return tableNamed(name)?.TableSizeBytes;
  const partitions = frame.value?.partitions.filter(({ table }) => table === name);
  return partitions?.reduce((sum, { replicas }) => sum + Math.max(0, ...replicas.map(({ committed }) => committed)), 0);
}

/**
 * Refreshes a result whenever its table changes, or else marks it as stale, until the returned function is called. `since` is the table's
 * version when the result was requested.
 */
export function followWrites(answer: Answer, table: string, since: number | undefined): () => void {
  const isBusy = signal(false);
  let seen = since;
  let seenPoll = polls.peek();
  const refresh = async (version: number) => {
    isBusy.value = true;
    seenPoll = polls.peek();
    const started = performance.now();
    const outcome = await answer.refresh();
    if (outcome !== 'overtaken') {
      seen = version;
      answer.isStale.value = outcome === 'failed';
    }
    await new Promise((done) => setTimeout(done, Math.max(PAUSE_MS, (performance.now() - started) * PAUSE_FACTOR)));
    isBusy.value = false;
  };
  return effect(() => {
    const version = versionOf(table);
    const state = answer.reading.state.value;
    const isCurrent = polls.value === seenPoll && version === seen;
    if (version === undefined || isCurrent || isBusy.value || state === 'reading' || state === 'refused') return;
    if (isAutoRefreshing.value && untracked(() => answer.canRefresh)) untracked(() => void refresh(version));
    else if (seen === undefined) seen = version;
    else if (version !== seen) answer.isStale.value = true;
  });
}
